package credentials

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"

	"ballast/internal/textfile"
)

// SettingError says what is wrong with a property, or with an attribute of a block.
type SettingError struct {
	// Setting is a name such as "ssl.keystore.location" or "ca_file".
	Setting string
	// Problem continues a sentence that begins with Setting, such as "cannot be read: …".
	Problem string
}

func (e *SettingError) Error() string { return e.Setting + " " + e.Problem }

func invalid(setting, problem string, args ...any) error {
	return &SettingError{Setting: setting, Problem: fmt.Sprintf(problem, args...)}
}

// Input is a file or a text with certificates or keys, as PEM, PKCS12 or JKS. The format is
// detected from the content, because keytool also writes PKCS12 into files that end in .jks.
type Input struct {
	// Setting is the name that errors use for the input.
	Setting string
	File    string
	// Text is used if File is "".
	Text string
	// Password opens a PKCS12 or JKS store.
	Password Password
}

func (in Input) isSet() bool { return in.File != "" || in.Text != "" }

// Password is a password with the name of its setting.
type Password struct {
	Setting string
	Text    string
}

// TLS says whom a connection trusts, and how it identifies itself.
type TLS struct {
	// Authorities has the trusted certificate authorities. If it is not set, this machine's
	// authorities are trusted.
	Authorities Input
	// Key has the client's private key. If it is not set, the client sends no certificate.
	Key Input
	// Certificate has the client's certificate. If it is not set, Key must contain the certificate.
	Certificate Input
	// KeyPassword decrypts the private key itself. Key.Password opens the store that holds the key.
	KeyPassword Password
	// ServerName is the name that the brokers' certificates must have. If it is "", each must have
	// the host of the broker's address.
	ServerName string
	// AnyName turns off the check of the names in the brokers' certificates. Their chains are still
	// checked.
	AnyName bool
}

// Config reads the inputs, and returns the configuration for crypto/tls. Its errors are of type
// *SettingError. If the files of the client certificate change later, new connections use their new content.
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
		// crypto/tls cannot skip only the check of the name. So its verification is turned off, and
		// verifyChain takes its place.
		c.InsecureSkipVerify = true
		c.VerifyConnection = func(s tls.ConnectionState) error { return verifyChain(s.PeerCertificates, c.RootCAs) }
	}
	if !t.Key.isSet() {
		return c, nil
	}
	renewing := &renewingIdentities{inputs: t, files: t.identityFiles()}
	var err error
	renewing.current, err = t.identities()
	c.Certificates, c.GetClientCertificate = renewing.current, renewing.choose
	return c, err
}

// renewingIdentities follows the files of a client certificate, which can be renewed during a long run.
type renewingIdentities struct {
	inputs TLS

	mu sync.Mutex
	// files is the content that current was decoded from. Decoding is slow, so it is repeated only after a change.
	files   []byte
	current []tls.Certificate
}

// choose returns the first identity that the broker supports, or an empty one, as crypto/tls does by default.
func (r *renewingIdentities) choose(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if files := r.inputs.identityFiles(); files != nil && !bytes.Equal(files, r.files) {
		// In the middle of a renewal, the key and the certificate do not match. The previous pair then stays in use.
		if renewed, err := r.inputs.identities(); err == nil {
			r.files, r.current = files, renewed
		}
	}
	for _, identity := range r.current {
		if request.SupportsCertificate(&identity) == nil {
			return &identity, nil
		}
	}
	return &tls.Certificate{}, nil
}

// identityFiles returns the joined content of the key's and the certificate's files. It returns nil if one of them is
// missing or is not a regular file: a pipe can be read only once.
func (t TLS) identityFiles() (joined []byte) {
	for _, path := range []string{t.Key.File, t.Certificate.File} {
		if path == "" {
			continue
		}
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			return nil
		}
		content, _ := readFile("", path) // Decoding the file fails in the same way.
		joined = append(joined, content...)
	}
	return joined
}

// verifyChain checks that a server's certificates, the leaf first, lead to an authority.
func verifyChain(chain []*x509.Certificate, authorities *x509.CertPool) error {
	intermediates := x509.NewCertPool()
	leaf, issuers := chain[0], chain[1:]
	for _, certificate := range issuers {
		intermediates.AddCert(certificate)
	}
	_, err := leaf.Verify(x509.VerifyOptions{Roots: authorities, Intermediates: intermediates})
	return err
}

// identities returns each private key with its certificate chain.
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
			return nil, invalid(t.Key.Setting, "is not the key of a certificate in %s. "+
				"Use a key and a certificate that belong together", source.Setting)
		}
		leaf := certificates[i]
		chain := chainOf(leaf, certificates)
		identities = append(identities, tls.Certificate{PrivateKey: key, Leaf: leaf, Certificate: chain})
	}
	return identities, nil
}

// certifies reports whether a certificate is for a key.
func certifies(c *x509.Certificate, key crypto.PrivateKey) bool {
	signer, canSign := key.(crypto.Signer)
	public, canCompare := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
	return canSign && canCompare && public.Equal(signer.Public())
}

// chainOf returns a certificate and its issuers in DER. It leaves out the unrelated certificates
// that a store can also hold.
func chainOf(leaf *x509.Certificate, all []*x509.Certificate) [][]byte {
	var chain [][]byte
	unused := slices.Clone(all)
	last := leaf
	for {
		chain = append(chain, last.Raw)
		unused = slices.DeleteFunc(unused, last.Equal) // Otherwise a self-signed certificate would repeat forever.
		isIssuer := func(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, last.RawIssuer) }
		i := slices.IndexFunc(unused, isIssuer)
		if i < 0 {
			return chain
		}
		last = unused[i]
	}
}

// maxFileBytes is far above the size of the largest bundles of certificate authorities.
const maxFileBytes = 16 << 20

// readFile reads the file that a setting names. Its errors do not quote the path, because a user
// may have put the secret itself into the setting by mistake.
func readFile(setting, path string) (content []byte, err error) {
	f, err := os.Open(path)
	if err == nil {
		defer f.Close()
		content, err = textfile.ReadBytes(f, maxFileBytes)
	}
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err
	}
	if err != nil {
		return nil, invalid(setting, "cannot be read: %v. Check the path", err)
	}
	return content, nil
}

// readText is readFile for a text, which it decodes.
func readText(setting, path string) ([]byte, error) {
	content, err := readFile(setting, path)
	if err != nil {
		return nil, err
	}
	return decodeText(setting, content)
}

func decodeText(setting string, content []byte) ([]byte, error) {
	text, err := textfile.Decode(content)
	if err != nil {
		return nil, invalid(setting, "cannot be read: %v", err)
	}
	return text, nil
}
