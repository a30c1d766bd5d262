package e2etest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Authority is a certificate authority that signs certificates for 127.0.0.1.
type Authority struct {
	*testing.T
	Cert *x509.Certificate
	Key  *ecdsa.PrivateKey
	PEM  []byte
}

// NewAuthority returns an authority with a new key.
func NewAuthority(t *testing.T) *Authority {
	a := &Authority{T: t}
	a.Cert, a.Key, a.PEM, _ = a.Issue(true)
	return a
}

// Issue creates a certificate and its key. If ca is true, the certificate is a self-signed CA certificate.
// Otherwise the authority signs it.
func (a *Authority) Issue(ca bool) (cert *x509.Certificate, key *ecdsa.PrivateKey, certPEM, keyPEM []byte) {
	a.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(a, err)
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(time.Now().UnixNano()),
		Subject:               pkix.Name{CommonName: map[bool]string{true: "authority", false: "broker"}[ca]},
		NotAfter:              time.Now().Add(time.Hour),
		IPAddresses:           []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA:                  ca,
		BasicConstraintsValid: true,
	}
	parent, signer := template, key
	if !ca {
		parent, signer = a.Cert, a.Key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
	require.NoError(a, err)
	cert, err = x509.ParseCertificate(der)
	require.NoError(a, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(a, err)
	return cert, key, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})
}
