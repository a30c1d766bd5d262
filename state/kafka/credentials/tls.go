package credentials

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
)

// SettingError says what is wrong with a property, or with an attribute of a block.
type SettingError struct {
	Setting string // such as "ssl.keystore.location" or "ca_file"
	Problem string // continues the sentence: "cannot be read: …"
}

func (e *SettingError) Error() string { return e.Setting + " " + e.Problem }

func invalid(setting, problem string, args ...any) error {
	return &SettingError{Setting: setting, Problem: fmt.Sprintf(problem, args...)}
}

// Input is a file or a text with certificates or keys, as PEM, PKCS12 or JKS. The content
// decides which: keytool writes PKCS12 into files that end in .jks.
type Input struct {
	Setting  string // names it in errors
	File     string
	Text     string   // used if there is no File
	Password Password // opens a PKCS12 or JKS store
}

func (in Input) isSet() bool { return in.File != "" || in.Text != "" }

// Password is a password with the name of its setting.
type Password struct {
	Setting string
	Text    string
}

// TLS says whom a connection trusts, and how it identifies itself.
type TLS struct {
	Authorities Input // not set: those of this machine
	Key         Input // not set: no client certificate
	Certificate Input // not set: it is beside the Key
	KeyPassword Password
	ServerName  string // expected in the brokers' certificates; "": the host of each address
	AnyName     bool   // check the chain of the brokers' certificates, but not their names
}

// Config reads the inputs. Its errors are of type *SettingError.
func (t TLS) Config() (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: t.ServerName}
	if t.Authorities.isSet() {
		authorities, err := t.Authorities.certificates()
		if err != nil {
			return nil, err
		}
		c.RootCAs = x509.NewCertPool()
		for _, authority := range authorities {
			c.RootCAs.AddCert(authority)
		}
	}
	if t.AnyName {
		c.InsecureSkipVerify = true // crypto/tls cannot skip the name alone
		c.VerifyConnection = func(s tls.ConnectionState) error { return verifyChain(s.PeerCertificates, c.RootCAs) }
	}
	if !t.Key.isSet() {
		return c, nil
	}
	var err error
	c.Certificates, err = t.identities()
	return c, err
}

// verifyChain checks that a server's certificates, the leaf first, lead to an authority.
func verifyChain(chain []*x509.Certificate, authorities *x509.CertPool) error {
	intermediates := x509.NewCertPool()
	for _, certificate := range chain[1:] {
		intermediates.AddCert(certificate)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: authorities, Intermediates: intermediates})
	return err
}

// identities returns each key with its chain. The broker's authorities choose among them.
func (t TLS) identities() ([]tls.Certificate, error) {
	source := t.Certificate
	if !source.isSet() {
		source = t.Key
	}
	certificates, err := source.certificates()
	if err != nil {
		return nil, err
	}
	keys, err := t.Key.keys(t.KeyPassword)
	if err != nil {
		return nil, err
	}
	var identities []tls.Certificate
	for _, key := range keys {
		i := slices.IndexFunc(certificates, func(c *x509.Certificate) bool { return certifies(c, key) })
		if i < 0 {
			return nil, invalid(t.Key.Setting, "is not the key of a certificate in %s. Use a key and a certificate that belong together",
				source.Setting)
		}
		leaf := certificates[i]
		identities = append(identities, tls.Certificate{PrivateKey: key, Leaf: leaf, Certificate: chainOf(leaf, certificates)})
	}
	return identities, nil
}

// certifies reports whether a certificate is for a key.
func certifies(c *x509.Certificate, key crypto.PrivateKey) bool {
	signer, canSign := key.(crypto.Signer)
	public, canCompare := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
	return canSign && canCompare && public.Equal(signer.Public())
}

// chainOf returns a certificate and its issuers in DER. Stores also hold unrelated ones.
func chainOf(leaf *x509.Certificate, all []*x509.Certificate) [][]byte {
	var chain [][]byte
	unused := slices.Clone(all)
	for last := leaf; ; {
		chain = append(chain, last.Raw)
		unused = slices.DeleteFunc(unused, last.Equal)
		i := slices.IndexFunc(unused, func(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, last.RawIssuer) })
		if i < 0 {
			return chain
		}
		last = unused[i]
	}
}

// maxFileBytes is far more than the largest bundles of authorities have.
const maxFileBytes = 16 << 20

// readFile reads the file that a setting names. Its error does not have the path: if no
// such file exists, the setting can hold the secret itself.
func readFile(setting, path string) ([]byte, error) {
	var content []byte
	f, err := os.Open(path)
	if err == nil {
		defer f.Close()
		content, err = io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	}
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, invalid(setting, "cannot be read: %v. Check the path", pathErr.Err)
	}
	if len(content) > maxFileBytes {
		return nil, invalid(setting, "is too large. Check the path")
	}
	return content, err
}
