package credentials

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state/kafka/connection"
	"ballast/test/given"
)

const (
	kcatLogin = "security.protocol=sasl_ssl\nsasl.mechanisms=SCRAM-SHA-512\nsasl.username=me\n"
	kcatTLS   = "security.protocol=ssl\nssl.certificate.location=cert.pem\nssl.key.location=key.pem\n"
	anyName   = "ssl.endpoint.identification.algorithm=none"
)

func TestAFileOfKcatGivesItsLoginHoweverItIsSaved(t *testing.T) {
	s := newStores(t)
	const file = "# Required\nmetadata.broker.list = a:1,b:2 \n" + kcatLogin + "sasl.password=hünter\n" +
		"client.id=C:\\users\\\nacks=1\nacks=all\n"
	for encoding := range given.Encodings {
		for _, lineEnd := range []string{"\n", "\r\n", "\r"} {
			o, err := s.read(given.Encoded(encoding, strings.ReplaceAll(file, "\n", lineEnd)))
			require.NoError(t, err)
			assert.Equal(t, []string{"a:1", "b:2"}, o.Bootstrap)
			assert.Equal(t, &connection.SASL{Mechanism: "SCRAM-SHA-512", Username: "me", Password: "hünter"}, o.SASL)
			assert.NotNil(t, o.TLS)
		}
	}
}

func TestAPasswordOfKcatKeepsItsBackslashes(t *testing.T) {
	s := newStores(t)
	for written, want := range map[string]string{
		`a\nb\u12\\`: `a\nb\u12\\`,
		`a\`:         `a\`,
		`a\:b\=c=d`:  `a:b=c=d`,
		`"a" #b`:     `"a" #b`,
	} {
		assert.Equal(t, want, s.login("sasl.password="+written, kcatLogin).Password)
		beside := s.login("sasl.password="+written, kcatLogin, "ssl.truststore.location=\\\n  cert.pem")
		assert.Equal(t, want, beside.Password, "beside a setting of Java")
	}
}

func TestAPasswordOfJavaIsTheOneThatJavaSends(t *testing.T) {
	s := newStores(t)
	for written, want := range map[string]string{
		`\ud83d\uDE00`:           "😀",
		"\\ud83d\\\n  \\ude00":   "😀",
		`a\ud83d`:                "a?",
		`\\\\ud83d`:              `\ud83d`,
		`\\101\\3771\\401\\7\\8`: "Aÿ1 1\a8",
	} {
		assert.Equal(t, want, s.login(plain+`username="me" password="`+written+`";`).Password, written)
	}
}

func TestLibrdkafkasSettingsDecideWhomToTrust(t *testing.T) {
	s := newStores(t)
	s.put("other.pem", newStores(t).files["cert.pem"])
	for _, dir := range []string{"ours", "theirs"} {
		require.NoError(t, os.Mkdir(filepath.Join(s.dir, dir), 0o700))
	}
	s.put("ours/0a1b2c3d.0", s.files["cert.pem"])
	s.put("theirs/0a1b2c3d.0", s.files["other.pem"])
	s.put("theirs/not-hashed.pem", s.files["cert.pem"])
	for lines, connects := range map[string]bool{
		"ssl.ca.location=cert.pem":                                                          false,
		"ssl.ca.location=cert.pem\n" + anyName:                                              true,
		"ssl.ca.location=other.pem\n" + anyName:                                             false,
		"ssl.ca.location=probe\n" + anyName:                                                 false,
		"ssl.ca.location=ours\n" + anyName:                                                  true,
		"ssl.ca.location=theirs\n" + anyName:                                                false,
		"ssl.ca.pem=" + strings.ReplaceAll(s.files["cert.pem"], "\n", " ") + "\n" + anyName: true,
	} {
		o, err := s.read(kcatTLS, verifiesBrokers+"=true", lines)
		require.NoError(t, err)
		assert.Equal(t, connects, s.visit(o.TLS) == nil, lines)
	}
}

func TestLibrdkafkasOAuthSettingsGetAToken(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": "%s,%s,%s"}`, id, secret, r.FormValue("scope"))
	}))
	defer server.Close()
	login := newStores(t).login(saslOnly, "sasl.mechanisms=OAUTHBEARER", "sasl.oauthbearer.method=oidc",
		oauthEndpoint+"="+server.URL, oidcClientID+"=me", oidcClientSecret+"=hunter", oauthScope+"=kafka",
		oidcExtensions+"=logicalCluster=a,identityPoolId=b")
	token, err := login.Token(t.Context())
	require.NoError(t, err)
	assert.Equal(t, "me,hunter,kafka", token)
	assert.Equal(t, map[string]string{"logicalCluster": "a", "identityPoolId": "b"}, login.Extensions)
}

func TestSettingsThatAgreeAreNoContradiction(t *testing.T) {
	login := newStores(t).login(plain+`username="me" password="hunter";`,
		"sasl.mechanisms=plain", "sasl.username=me", "sasl.password=hunter", "sasl.password=hunter")
	assert.Equal(t, "hunter", login.Password)
}

func TestAMistakeInAFileOfKcatGetsOneError(t *testing.T) {
	s := newStores(t)
	const login = kcatLogin + "sasl.password=hunter\n"
	for text, want := range map[string]string{
		login + "sasl.mechanism=PLAIN":                                       "sasl.mechanism and sasl.mechanisms contradict",
		login + "bootstrap.servers=a:1\nmetadata.broker.list=b:1":            "metadata.broker.list contradict",
		login + "ssl.ca.location=cert.pem\nssl.truststore.location=real.jks": "ssl.ca.location contradict",
		kcatTLS + "ssl.keystore.location=pkcs12.jks":                         "ssl.key.location contradict",
		plain + "username=me password=hunter;\nsasl.password=hunter2":        "sasl.password contradict",
		login + "sasl.password=hunter2":                                      "sasl.password is set twice",
		login + "hunter":                                                     "line 5",
		kcatLogin + "sasl.password=hunter\xe4":                               "invalid UTF-8 in line 4",
		kcatLogin:                                                            "\n  sasl.password=PASSWORD",
		login + verifiesBrokers + "=false":                                   "\n  ssl.ca.location=FILE",
		login + "ssl.crl.location=revoked.pem":                               "ssl.crl.location cannot be used",
		login + "ssl.ca.location=hunter":                                     "ssl.ca.location cannot be read",
		login + "ssl.certificate.location=cert.pem":                          "Set ssl.key.location",
		"KafkaClient {\n  Module required password=\"hunter\";\n};":          "names a JAAS file",
		saslOnly + kerberosKeytab + "=cert.pem":                              kerberosKeytab + " is not a valid keytab",
	} {
		t.Run(want, func(t *testing.T) {
			t.Setenv("KRB5_CONFIG", os.DevNull)
			_, err := s.read(text)
			require.ErrorContains(t, err, want)
		})
	}
}

func TestAFileWithoutALoginGetsALineThatWorks(t *testing.T) {
	s := newStores(t)
	for lines, module := range map[string]string{
		"sasl.mechanism=PLAIN":         "plain.PlainLoginModule",
		"sasl.mechanism=scram-sha-256": "scram.ScramLoginModule",
		"sasl.mechanism=AWS_MSK_IAM":   "iam.IAMLoginModule",
		"sasl.mechanism=OAUTHBEARER\n" + oauthEndpoint + "=https://issuer.test": "OAuthBearerLoginModule",
		"sasl.mechanism=OAUTHBEARER\n" + loginHandler + "=" + mskOAuthHandler:   "OAuthBearerLoginModule",
	} {
		_, err := s.read(saslOnly, lines)
		require.ErrorContains(t, err, "KAFKA_OPTS")
		_, line, _ := strings.Cut(err.Error(), "\n")
		assert.Contains(t, line, module)
		_, err = s.read(saslOnly, lines, line)
		require.NoError(t, err)
	}
	_, err := s.read(saslOnly)
	require.ErrorContains(t, err, "Krb5LoginModule required useKeyTab=true")
}

func TestAnAddressOfKcatHasADefaultPort(t *testing.T) {
	o, err := newStores(t).read("metadata.broker.list=a,b:1, [::1],PLAINTEXT://c")
	require.NoError(t, err)
	assert.Equal(t, []string{"a:9092", "b:1", "[::1]:9092", "c:9092"}, o.Bootstrap)
}

func TestLibrdkafkaNamesTheAuthorityOfTheTokenEndpoint(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"access_token": "granted"}`)
	}))
	defer server.Close()
	s := newStores(t)
	s.put("endpoint.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	tokenWith := func(line string) (string, error) {
		return s.login(saslOnly, "sasl.mechanisms=OAUTHBEARER", oidcGrantType+"=client_credentials",
			oauthEndpoint+"="+server.URL, oidcClientID+"=me", oidcClientSecret+"=hunter", line).Token(t.Context())
	}
	token, err := tokenWith(oidcCALocation + "=endpoint.pem")
	require.NoError(t, err)
	assert.Equal(t, "granted", token)
	for _, line := range []string{"", oidcCALocation + "=cert.pem", oidcCALocation + "=probe"} {
		_, err = tokenWith(line)
		require.ErrorContains(t, err, "Name its authority in https.ca.location", line)
	}
}

func TestAJKSPasswordIsHashedByCharacter(t *testing.T) {
	s := newStores(t)
	jks := keystore.New()
	authority, _ := pem.Decode([]byte(s.files["cert.pem"]))
	entry := keystore.TrustedCertificateEntry{Certificate: keystore.Certificate{Type: "X.509", Content: authority.Bytes}}
	require.NoError(t, jks.SetTrustedCertificateEntry("ca", entry))
	var content bytes.Buffer
	require.NoError(t, jks.Store(&content, []byte("h\xfcnter"))) // The library then hashes the UTF-16 of "hünter".
	opened, err := decodeJKS(content.Bytes(), Password{Text: "hünter"})
	require.NoError(t, err)
	assert.Len(t, opened.certificates, 1)
}
