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
)

func TestATokenOfIAMIsASignedRequestToConnect(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "AKIDEXAMPLE")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "sesame-open")
	t.Setenv("AWS_SESSION_TOKEN", "")
	m, err := (&SASL{Mechanism: AWSMSKIAM, Region: "eu-west-1"}).mechanism()
	if err != nil || m.Name() != "OAUTHBEARER" {
		t.Fatalf("got %+v, %v, want no error and Name() = %q", m, err, "OAUTHBEARER")
	}
	_, first, err := m.Start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	token := strings.TrimSuffix(strings.TrimPrefix(string(first), "n,,\x01auth=Bearer "), "\x01\x01")
	text, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || strings.Contains(string(text), "sesame-open") {
		t.Fatalf("%q: got %v, want no error and no %q in text", text, err, "sesame-open")
	}
	request, err := url.Parse(string(text))
	if err != nil {
		t.Fatal(err)
	}
	q := request.Query()
	if request.Host != "kafka.eu-west-1.amazonaws.com" || q.Get("Action") != "kafka-cluster:Connect" || q.Get("X-Amz-Signature") == "" ||
		!strings.HasPrefix(q.Get("X-Amz-Credential"), "AKIDEXAMPLE/") || !strings.HasSuffix(q.Get("X-Amz-Credential"), "/eu-west-1/kafka-cluster/aws4_request") {
		t.Errorf("the token is %s", request)
	}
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
	if err := os.WriteFile(file, []byte("[prod]\naws_access_key_id=OFPROFILE\naws_secret_access_key=s\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	t.Setenv("AWS_ENDPOINT_URL_STS", sts.URL)
	t.Setenv("AWS_ACCESS_KEY_ID", "DEFAULT")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "s")
	for key, id := range map[string]AWSIdentity{"OFPROFILE": {Profile: "prod"}, "OFROLE": {RoleARN: "arn:aws:iam::1:role/a"}} {
		token, err := mskToken("eu-west-1", id)(t.Context())
		if request, _ := base64.RawURLEncoding.DecodeString(token); !strings.Contains(string(request), key) {
			t.Errorf("%+v gives %s: %v", id, request, err)
		}
	}
}

func TestMissingAWSCredentialsAreExplained(t *testing.T) {
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_PROFILE", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"} {
		t.Setenv(name, "")
	}
	nothing := filepath.Join(t.TempDir(), "none")
	t.Setenv("AWS_CONFIG_FILE", nothing)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", nothing)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	m, err := (&SASL{Mechanism: AWSMSKIAM, Region: "eu-west-1"}).mechanism()
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := m.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "AWS_PROFILE") {
		t.Errorf("got %v, want an error and %q in the error", err, "AWS_PROFILE")
	}
}

func TestTheRegionIsReadFromMSKAddresses(t *testing.T) {
	for addr, want := range map[string]string{
		"b-1.prod.abc123.c2.kafka.eu-west-1.amazonaws.com:9098":        "eu-west-1",
		"b-1-public.prod.abc123.c2.kafka.us-east-2.amazonaws.com:9198": "us-east-2",
		"boot-abc.c1.kafka-serverless.ap-south-1.amazonaws.com:9098":   "ap-south-1",
		"b-2.prod.abc123.c3.kafka.cn-north-1.amazonaws.com.cn:9098":    "cn-north-1",
		"kafka-1:9098": "", "10.0.0.1:9098": "", "kafka": "", "kafka.eu-west-1.amazonaws.com.example:9098": "",
	} {
		if got := MSKRegion([]string{addr}); got != want {
			t.Errorf("%s: %q, want %q", addr, got, want)
		}
	}
	if got := MSKRegion([]string{"x:1", "b-1.p.a.c2.kafka.sa-east-1.amazonaws.com:9098"}); got != "sa-east-1" {
		t.Errorf("got %+v, want %q", got, "sa-east-1")
	}
	if _, err := (&SASL{Mechanism: AWSMSKIAM}).mechanism(); err == nil {
		t.Error("no error without a region")
	}
}
