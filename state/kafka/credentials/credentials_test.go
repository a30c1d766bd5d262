package credentials

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"ballast/state/kafka"
	"ballast/state/kafka/connection"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func asPEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// stores is a folder with one self-signed certificate and its key, in every format. All
// passwords contain "hunter".
type stores struct {
	t     *testing.T
	dir   string
	files map[string]string
	pair  tls.Certificate
}

func newStores(t *testing.T) *stores {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "me"}, DNSNames: []string{"kafka.test"}, NotAfter: time.Now().Add(24 * time.Hour)}
	der := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	leaf := must(x509.ParseCertificate(der))
	s := &stores{t: t, dir: t.TempDir(), files: map[string]string{}, pair: tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}}

	plainKey := must(x509.MarshalPKCS8PrivateKey(key))
	s.put("cert.pem", asPEM("CERTIFICATE", der))
	s.put("key.pem", asPEM("PRIVATE KEY", plainKey))
	s.put("locked.pem", asPEM("ENCRYPTED PRIVATE KEY", must(pkcs8.MarshalPrivateKey(key, []byte("hunter-key"), nil)))+s.files["cert.pem"])
	s.put("pkcs12.jks", string(must(pkcs12.Modern.Encode(key, leaf, nil, "hunter-store"))))
	s.put("trust.p12", string(must(pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{leaf}, "hunter-store"))))

	var encoded bytes.Buffer
	jks := keystore.New()
	entry := keystore.PrivateKeyEntry{PrivateKey: plainKey, CertificateChain: []keystore.Certificate{{Type: "X.509", Content: der}}}
	must(0, jks.SetPrivateKeyEntry("me", entry, []byte("hunter-key")))
	must(0, jks.Store(&encoded, []byte("hunter-store")))
	s.put("real.jks", encoded.String())
	return s
}

func (s *stores) put(name, content string) {
	s.files[name] = content
	must(0, os.WriteFile(filepath.Join(s.dir, name), []byte(content), 0o600))
}

// read reads lines as a properties file, and checks that an error shows no password.
func (s *stores) read(lines ...string) (kafka.Options, error) {
	s.t.Helper()
	s.put("client.properties", strings.Join(lines, "\n"))
	o, err := ReadProperties("-command-config", filepath.Join(s.dir, "client.properties"))
	if err != nil && strings.Contains(err.Error(), "hunter") {
		s.t.Errorf("a secret is shown: %v", err)
	}
	return o, err
}

// visit connects to a server that presents the certificate, and also asks the client for it.
func (s *stores) visit(c *tls.Config) error {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{s.pair}, ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()
	answer, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: c}}).Get(server.URL)
	if err != nil {
		return err
	}
	return answer.Body.Close()
}

const (
	ssl      = "security.protocol=SSL\nssl.endpoint.identification.algorithm=\n"
	saslOnly = "security.protocol=SASL_PLAINTEXT\n"
	plain    = saslOnly + "sasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
	oauth    = saslOnly + "sasl.mechanism=OAUTHBEARER\nsasl.jaas.config=" + oauthClasses + "OAuthBearerLoginModule required "
)

func TestEveryKindOfStoreConnects(t *testing.T) {
	s := newStores(t)
	inline := func(name string) string {
		return strings.ReplaceAll(strings.TrimSpace(s.files[name]), "\n", " \\\r\n  ")
	}
	kinds := map[string][]string{
		"PEM files": {"ssl.truststore.location=cert.pem", "ssl.keystore.location=locked.pem", "ssl.key.password=hunter-key "},
		"PEM text":  {"ssl.truststore.certificates=" + inline("cert.pem"), "ssl.keystore.certificate.chain=" + inline("cert.pem"), "ssl.keystore.key=" + inline("key.pem")},
		"PKCS12":    {"ssl.truststore.location=trust.p12", "ssl.truststore.password=hunter-store", "ssl.keystore.location=pkcs12.jks", "ssl.keystore.password=hunter-store"},
		"JKS":       {"ssl.truststore.location=real.jks", "ssl.keystore.location=real.jks", "ssl.keystore.password=hunter-store", "ssl.key.password=hunter-key"},
	}
	if _, err := exec.LookPath("openssl"); err == nil {
		old := must(exec.Command("openssl", "pkcs8", "-topk8", "-v1", "PBE-SHA1-3DES", "-passout", "pass:hunter-key", "-in", filepath.Join(s.dir, "key.pem")).Output())
		s.put("old.pem", string(old)+s.files["cert.pem"])
		kinds["triple DES"] = []string{"ssl.truststore.location=cert.pem", "ssl.keystore.location=old.pem", "ssl.key.password=hunter-key"}
	}
	for kind, lines := range kinds {
		o, err := s.read(append(lines, ssl)...)
		if err == nil {
			err = s.visit(o.TLS)
		}
		if err != nil {
			t.Errorf("%s: %v", kind, err)
		}
	}
}

func TestTheChainIsCheckedEvenIfTheNameIsNot(t *testing.T) {
	s := newStores(t)
	ours := Input{Text: s.files["cert.pem"]}
	theirs := Input{Text: newStores(t).files["cert.pem"]}
	for i, c := range []struct {
		TLS
		connects bool
	}{
		{TLS{Authorities: ours}, false},
		{TLS{Authorities: ours, ServerName: "kafka.test"}, true},
		{TLS{Authorities: ours, AnyName: true}, true},
		{TLS{Authorities: theirs, AnyName: true}, false},
		{TLS{AnyName: true}, false},
	} {
		c.Key = Input{Text: s.files["key.pem"] + s.files["cert.pem"]}
		if err := s.visit(must(c.Config())); (err == nil) != c.connects {
			t.Errorf("case %d: %v", i, err)
		}
	}
}

func TestPasswordsArriveUnchanged(t *testing.T) {
	o, err := newStores(t).read("bootstrap.servers = SASL_SSL://a:1, b:2", "acks=all", plain+`\`, `  username='me' password="${a} =;\\"\\\\\u00e4";`)
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(o.Bootstrap, o.SASL.Username, o.SASL.Password); got != `[a:1 b:2]me${a} =;"\ä` {
		t.Errorf("got %+v, want %q", got, `[a:1 b:2]me${a} =;"\ä`)
	}
}

func TestErrorsNameTheSettingAndNoSecret(t *testing.T) {
	s := newStores(t)
	for text, want := range map[string]string{
		saslOnly:                                         "Kerberos",
		saslOnly + "sasl.mechanism=GSSAPI":               jaasConfig,
		"security.protocol=SSL\\\nx=hunter":              "security.protocol",
		"bootstrap.servers=me:hunter@a:1":                "bootstrap.servers",
		"ssl.key.password=hunter\\uXYZ":                  "not a valid properties file",
		saslOnly + "sasl.password=hunter":                "sasl.password",
		"config.providers=v\nbootstrap.servers=${v:a:b}": "config.providers",
		saslOnly + loginHandler + "=com.example.Handler": loginHandler,
		ssl + "ssl.cipher.suites=A":                      "ssl.cipher.suites",
		ssl + "ssl.keystore.type=PKCS11":                 "ssl.keystore.type",
		ssl + "ssl.enabled.protocols=TLSv1":              "ssl.enabled.protocols",
		ssl + "ssl.keystore.location=hunter":             "no such file",
		ssl + "ssl.keystore.key=hunter":                  "ssl.keystore.key",
		ssl + "ssl.keystore.location=cert.pem":           "no private key",

		ssl + "ssl.keystore.location=locked.pem":                                  "Set ssl.key.password",
		ssl + "ssl.keystore.location=locked.pem\nssl.key.password=hunter":         "Check ssl.key.password",
		ssl + "ssl.keystore.location=real.jks\nssl.keystore.password=hunter":      "Check ssl.keystore.password",
		ssl + "ssl.keystore.location=pkcs12.jks\nssl.keystore.password=hunter":    "Check ssl.keystore.password",
		ssl + "ssl.truststore.location=trust.p12\nssl.truststore.password=hunter": "Check ssl.truststore.password",
		plain + `username="me" password="hunter;`:                                 jaasConfig,
		plain + `username="me" password="a"hunter="b";`:                           jaasConfig,
		plain + `username="me" password="hunter" tokenauth=true;`:                 "tokenauth",
		oauth + `clientId="me" clientSecret="hunter";`:                            oauthEndpoint,
	} {
		if _, err := s.read(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\nwant %q, got: %v", text, want, err)
		}
	}
}

func TestStoresThatAreCutOffAreErrors(t *testing.T) {
	s := newStores(t)
	for _, name := range []string{"real.jks", "pkcs12.jks", "locked.pem"} {
		for size := 0; size < len(s.files[name])-30; size += 23 {
			s.put("cut", s.files[name][:size])
			if _, err := s.read(ssl, "ssl.keystore.location=cut", "ssl.keystore.password=hunter-store", "ssl.key.password=hunter-key"); err == nil {
				t.Errorf("%d bytes of %s are accepted", size, name)
			}
		}
	}
}

func TestTokensComeFromClientCredentials(t *testing.T) {
	var issued atomic.Int32
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, secret, _ := r.BasicAuth(); secret != "hunter+/" || r.FormValue("scope") != "kafka" {
			http.Error(w, "wrong secret "+secret, http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": "token-%d", "expires_in": 3600}`, issued.Add(1))
	}))
	defer server.Close()
	s := newStores(t)
	s.put("endpoint.pem", asPEM("CERTIFICATE", server.Certificate().Raw))
	login := func(secret string) *connection.SASL {
		options := `clientId="me" scope=kafka extension_pool="p" ssl.truststore.location="endpoint.pem" clientSecret="` + secret + `";`
		return must(s.read(oauthEndpoint+"="+server.URL, oauth+options)).SASL
	}
	right := login("hunter+/")
	for range 2 {
		if token, err := right.Token(t.Context()); token != "token-1" || right.Extensions["pool"] != "p" {
			t.Errorf("got %+v, %+v, %v, want token = %q and right.Extensions[pool] = %q", token, right.Extensions, err, "token-1", "p")
		}
	}
	strimzi := must(s.read(loginHandler+"="+strimziHandler, oauth+`oauth.token.endpoint.uri="`+server.URL+`" oauth.client.id=me `+
		`oauth.client.secret="hunter+/" oauth.scope=kafka oauth.sasl.extension.pool=q oauth.ssl.truststore.location="endpoint.pem";`)).SASL
	if token, err := strimzi.Token(t.Context()); token != "token-2" || strimzi.Extensions["pool"] != "q" {
		t.Errorf("got %+v, %+v, %v, want token = %q and strimzi.Extensions[pool] = %q", token, strimzi.Extensions, err, "token-2", "q")
	}
	s.put("token", "beside")
	strimzi = must(s.read(loginHandler+"="+strimziHandler, oauth+`oauth.access.token.location="token";`)).SASL
	if token, err := strimzi.Token(t.Context()); token != "beside" {
		t.Errorf("got %q, %v, want the token from the file beside the properties", token, err)
	}
	if _, err := login("hunter").Token(t.Context()); err == nil || !strings.Contains(err.Error(), "401") || strings.Contains(err.Error(), "hunter") {
		t.Errorf("got %v, want an error, %q in the error and no %q in the error", err, "401", "hunter")
	}
}

func TestARelativeTokenURLIsFoundNextToTheProperties(t *testing.T) {
	s := newStores(t)
	s.put("token", "from-file")
	for _, url := range []string{"file:token", "file:" + filepath.ToSlash(filepath.Join(s.dir, "token"))} {
		login := must(s.read(oauthEndpoint+"="+url, oauth+";")).SASL
		if token, err := login.Token(t.Context()); token != "from-file" {
			t.Errorf("%s: got %q, %v, want the token from the file", url, token, err)
		}
	}
}

func TestATokenRequestThatTimesOutSaysSo(t *testing.T) {
	s := newStores(t)
	login := must(s.read(oauthEndpoint+"=http://127.0.0.1:1/hunter", oauth+`clientId="me" clientSecret="hunter";`)).SASL
	expired, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	_, err := login.Token(expired)
	if err == nil || !strings.Contains(err.Error(), "did not answer in time") || strings.Contains(err.Error(), "hunter") {
		t.Errorf("got %v, want an error that names the timeout, and shows neither the URL nor the secret", err)
	}
}

func TestAnAWSRoleOrProfileIsRead(t *testing.T) {
	const iam = "security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM\nsasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required "
	s := newStores(t)
	got := must(s.read(iam + `awsRoleArn="arn:aws:iam::1:role/a" awsRoleSessionName="ci" awsStsRegion="eu-west-1";`)).SASL.AWS
	if got != (connection.AWSIdentity{RoleARN: "arn:aws:iam::1:role/a", SessionName: "ci"}) {
		t.Errorf("got %+v, want role a and session ci", got)
	}
	if got := must(s.read(iam + `awsProfileName="prod";`)).SASL.AWS; got.Profile != "prod" {
		t.Errorf("got %+v, want Profile = %q", got, "prod")
	}
	if _, err := s.read(iam + `awsProfileName="prod" awsRoleArn="a";`); err == nil {
		t.Error("both are accepted")
	}
}

func TestReferencesAreReplaced(t *testing.T) {
	s := newStores(t)
	t.Setenv("SECRET", "hunter")
	t.Setenv("NESTED", "${env:SECRET}")
	s.put("secrets", "password=hünter")
	s.put("mounted", "hunter2\n")
	providers := "config.providers=dir,vault\nconfig.providers.dir.class=" + directoryProvider
	for text, want := range map[string]string{
		"${env:SECRET}":            "hunter",
		"${env:NESTED}":            "${env:SECRET}",
		"${file:secrets:password}": "hünter",
		"${dir:" + filepath.ToSlash(s.dir) + ":mounted}": "hunter2",
		"${other:a}": "${other:a}",
	} {
		o, err := s.read(providers, "group.id=${vault:a:b}", plain+`username=me password="`+text+`";`)
		if err != nil {
			t.Errorf("%s: %v", text, err)
		} else if o.SASL.Password != want {
			t.Errorf("%s = %q, want %q", text, o.SASL.Password, want)
		}
	}
	for text, want := range map[string]string{
		"${env:SECRET}":        "is a value, which ballast does not support",
		"${env:NOT_SET}":       "NOT_SET",
		"${file:secrets}":      "PATH:KEY",
		"${file:secrets:user}": `no value for "user"`,
		"${file:missing:user}": "no such file",
	} {
		if _, err := s.read("security.protocol=" + text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error = %v, want %q", text, err, want)
		}
	}
}

func TestSettingsOfOtherMechanismsAreIgnored(t *testing.T) {
	_, err := newStores(t).read(plain+"username=me password=hunter;",
		kerberosService+"=${env:NOT_SET}", "sasl.oauthbearer.jwks.endpoint.url=x", "ssl.cipher.suites=A")
	if err != nil {
		t.Errorf("error = %v, want none", err)
	}
}

func TestAnAssertionIsReadForEachToken(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": "%s,%s,%s,%s"}`,
			r.FormValue("grant_type"), r.FormValue("assertion"), r.FormValue("client_assertion"), r.Header.Get("Authorization"))
	}))
	defer server.Close()
	s := newStores(t)
	for retriever, format := range map[string]string{
		"":                 "client_credentials,,%s,",
		jwtBearerRetriever: "urn:ietf:params:oauth:grant-type:jwt-bearer,%s,,",
	} {
		login := must(s.read(oauthEndpoint+"="+server.URL, oauthAssertion+"=jwt", oauthRetriever+"="+retriever, oauth+";")).SASL
		for _, assertion := range []string{"first", "second"} {
			s.put("jwt", assertion+"\n")
			if got, err := login.Token(t.Context()); got != fmt.Sprintf(format, assertion) {
				t.Errorf("request = %q (%v), want %q", got, err, fmt.Sprintf(format, assertion))
			}
		}
	}
}

func TestARenewedCertificateIsUsedOnceItsKeyIsThereToo(t *testing.T) {
	s, renewed := newStores(t), newStores(t)
	c := must(TLS{
		Certificate: Input{File: filepath.Join(s.dir, "cert.pem")},
		Key:         Input{File: filepath.Join(s.dir, "key.pem")},
	}.Config())
	request := &tls.CertificateRequestInfo{
		Version: tls.VersionTLS13, SignatureSchemes: []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256},
	}
	for _, step := range []struct {
		file string
		want *stores
	}{{"cert.pem", s}, {"key.pem", renewed}} {
		s.put(step.file, renewed.files[step.file])
		if !must(c.GetClientCertificate(request)).Leaf.Equal(step.want.pair.Leaf) {
			t.Errorf("after a new %s, the wrong certificate is sent", step.file)
		}
	}
}
