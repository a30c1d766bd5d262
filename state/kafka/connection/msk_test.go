package connection

import (
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestATokenOfIAMIsASignedRequestToConnect(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "AKIDEXAMPLE")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "sesame-open")
	t.Setenv("AWS_SESSION_TOKEN", "")
	m, err := (&SASL{Mechanism: AWSMSKIAM, Region: "eu-west-1"}).mechanism()
	require.NoError(t, err)
	require.Equal(t, "OAUTHBEARER", m.Name())
	_, first, err := m.Start(t.Context())
	require.NoError(t, err)
	token := strings.TrimSuffix(strings.TrimPrefix(string(first), "n,,\x01auth=Bearer "), "\x01\x01")
	text, err := base64.RawURLEncoding.DecodeString(token)
	require.NoError(t, err)
	require.NotContains(t, string(text), "sesame-open")
	request, err := url.Parse(string(text))
	require.NoError(t, err)
	q := request.Query()
	assert.Equal(t, "kafka.eu-west-1.amazonaws.com", request.Host)
	assert.Equal(t, "kafka-cluster:Connect", q.Get("Action"))
	assert.NotEmpty(t, q.Get("X-Amz-Signature"))
	assert.Regexp(t, "^AKIDEXAMPLE/", q.Get("X-Amz-Credential"))
	assert.Regexp(t, "/eu-west-1/kafka-cluster/aws4_request$", q.Get("X-Amz-Credential"))
}

func TestAProfileOrARoleSignsTheToken(t *testing.T) {
	sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("RoleArn") == "arn:aws:iam::1:role/a" {
			io.WriteString(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>OFROLE</AccessKeyId>
<SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken></Credentials></AssumeRoleResult></AssumeRoleResponse>`)
		}
	}))
	defer sts.Close()
	file := filepath.Join(t.TempDir(), "credentials")
	err := os.WriteFile(file, []byte("[prod]\naws_access_key_id=OFPROFILE\naws_secret_access_key=s\n"), 0o600)
	require.NoError(t, err)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	t.Setenv("AWS_ENDPOINT_URL_STS", sts.URL)
	t.Setenv("AWS_ACCESS_KEY_ID", "DEFAULT")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "s")
	for key, id := range map[string]AWSIdentity{
		"OFPROFILE": {Profile: "prod"}, "OFROLE": {RoleARN: "arn:aws:iam::1:role/a"},
	} {
		t.Run(key, func(t *testing.T) {
			token, err := mskToken("eu-west-1", id)(t.Context())
			request, _ := base64.RawURLEncoding.DecodeString(token)
			assert.Contains(t, string(request), key, "%v", err)
		})
	}
}

func TestMissingAWSCredentialsAreExplained(t *testing.T) {
	for _, name := range []string{
		"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_PROFILE", "AWS_WEB_IDENTITY_TOKEN_FILE",
		"AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
	} {
		t.Setenv(name, "")
	}
	nothing := filepath.Join(t.TempDir(), "none")
	t.Setenv("AWS_CONFIG_FILE", nothing)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", nothing)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	m, err := (&SASL{Mechanism: AWSMSKIAM, Region: "eu-west-1"}).mechanism()
	require.NoError(t, err)
	_, _, err = m.Start(t.Context())
	require.ErrorContains(t, err, "AWS_PROFILE")
}

func TestTheRegionIsReadFromMSKAddresses(t *testing.T) {
	for addr, want := range map[string]string{
		"b-1.prod.abc123.c2.kafka.eu-west-1.amazonaws.com:9098":        "eu-west-1",
		"b-1-public.prod.abc123.c2.kafka.us-east-2.amazonaws.com:9198": "us-east-2",
		"boot-abc.c1.kafka-serverless.ap-south-1.amazonaws.com:9098":   "ap-south-1",
		"b-2.prod.abc123.c3.kafka.cn-north-1.amazonaws.com.cn:9098":    "cn-north-1",
		"kafka-1:9098": "", "10.0.0.1:9098": "", "kafka": "", "kafka.eu-west-1.amazonaws.com.example:9098": "",
	} {
		t.Run(addr, func(t *testing.T) {
			assert.Equal(t, want, MSKRegion([]string{addr}))
		})
	}
	assert.Equal(t, "sa-east-1", MSKRegion([]string{"x:1", "b-1.p.a.c2.kafka.sa-east-1.amazonaws.com:9098"}))
	_, err := (&SASL{Mechanism: AWSMSKIAM}).mechanism()
	require.Error(t, err, "no error without a region")
}
