package credentials

import (
	"bytes"
	"crypto"
	"crypto/cipher"
	"crypto/des"
	"crypto/sha1"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/youmark/pkcs8"

	"ballast/internal/textfile"
)

// This file decodes certificates and private keys in the PEM format, including encrypted keys.

// pemBlock matches the type and the body of a PEM block. Package encoding/pem cannot be used,
// because it needs line breaks, and a value in a properties file has lost them.
var pemBlock = regexp.MustCompile(`(?s)-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END `)

var errOldEncryption = errors.New("has a key with an encryption that ballast cannot read. " +
	"Convert it: openssl pkcs8 -topk8 -v2 aes256")

// decodePEM collects the certificates and private keys of a PEM text. A key is only decrypted and parsed when the
// caller loads it from the store.
func decodePEM(content []byte) (store, error) {
	var s store
	text, err := textfile.Decode(content)
	if err != nil {
		return s, errDamaged
	}
	for _, block := range pemBlock.FindAllStringSubmatch(string(text), -1) {
		kind := block[1]
		body := strings.Join(strings.Fields(block[2]), "")
		if strings.Contains(body, "DEK-Info") { // This header marks OpenSSL's old encryption, and is not base64.
			return s, errOldEncryption
		}
		der, err := base64.StdEncoding.DecodeString(body)
		if err != nil {
			return s, errDamaged
		}
		switch {
		case kind == "CERTIFICATE":
			s.addCertificate(der)
		case kind == "ENCRYPTED PRIVATE KEY":
			s.keys = append(s.keys, func(p Password) (crypto.PrivateKey, error) { return decryptKey(der, p) })
		case strings.HasSuffix(kind, "PRIVATE KEY"):
			s.keys = append(s.keys, func(Password) (crypto.PrivateKey, error) { return parseKey(der) })
		}
	}
	return s, nil
}

// These object ids name the supported encryptions of private keys. Current tools write PBES2. Kafka
// on older Java versions cannot read PBES2, so keys that were made for Kafka often use Triple DES.
const (
	oidPBES2         = "1.2.840.113549.1.5.13"
	oidSHA1TripleDES = "1.2.840.113549.1.12.1.3"
)

// decryptKey decrypts an EncryptedPrivateKeyInfo (RFC 5208).
func decryptKey(der []byte, password Password) (crypto.PrivateKey, error) {
	if password.Text == "" {
		return nil, password.decryptionError()
	}
	var info struct {
		Encryption pkix.AlgorithmIdentifier
		Data       []byte
	}
	_, err := asn1.Unmarshal(der, &info)
	if err != nil {
		return nil, errDamaged
	}
	var key crypto.PrivateKey
	switch info.Encryption.Algorithm.String() {
	case oidPBES2:
		key, err = pkcs8.ParsePKCS8PrivateKey(der, []byte(password.Text))
	case oidSHA1TripleDES:
		key, err = decryptTripleDES(info.Data, info.Encryption.Parameters.FullBytes, password.Text)
	default:
		return nil, errOldEncryption
	}
	if err != nil {
		return nil, password.decryptionError()
	}
	return key, nil
}

// decryptTripleDES decrypts a private key as in RFC 7292, appendix C. The available libraries
// implement this only for whole PKCS12 stores.
//
// It panics if damaged data is not a multiple of the cipher's block size. Input.wrapError turns that into errDamaged.
func decryptTripleDES(data, parameters []byte, password string) (crypto.PrivateKey, error) {
	const (
		forKey  = 1
		forIV   = 2
		keySize = 24
	)
	var d derivation
	if _, err := asn1.Unmarshal(parameters, &d); err != nil {
		return nil, err
	}
	block, err := des.NewTripleDESCipher(d.derive(password, forKey, keySize))
	if err != nil {
		return nil, err
	}
	plain := make([]byte, len(data))
	cipher.NewCBCDecrypter(block, d.derive(password, forIV, des.BlockSize)).CryptBlocks(plain, data)
	return parseKey(plain) // parseKey ignores the padding after the key.
}

// derivation has the parameters of RFC 7292's key derivation.
type derivation struct {
	Salt       []byte
	Iterations int
}

// derive derives the given number of bytes from a password, as in RFC 7292, appendix B.2, with
// SHA-1. The argument purpose says whether the bytes are for the key or for the initialization
// vector.
func (d derivation) derive(password string, purpose byte, size int) []byte {
	var utf16Password []byte
	for _, unit := range utf16.Encode([]rune(password + "\x00")) {
		utf16Password = binary.BigEndian.AppendUint16(utf16Password, unit)
	}
	input := slices.Concat(fillBlocks(d.Salt), fillBlocks(utf16Password))
	purposeBlock := bytes.Repeat([]byte{purpose}, sha1.BlockSize)
	var derived []byte
	for len(derived) < size {
		sum := sha1.Sum(slices.Concat(purposeBlock, input))
		for range d.Iterations - 1 {
			sum = sha1.Sum(sum[:])
		}
		derived = append(derived, sum[:]...)
		// Change input in place, so that the next round yields other bytes.
		for block := range slices.Chunk(input, sha1.BlockSize) {
			addPlusOne(block, fillBlocks(sum[:]))
		}
	}
	return derived[:size]
}

// addPlusOne sets a to a + b + 1, and drops any overflow. Both are big-endian numbers of the same length.
func addPlusOne(a, b []byte) {
	carry := 1
	for i := len(a) - 1; i >= 0; i-- {
		carry += int(a[i]) + int(b[i])
		a[i] = byte(carry)
		carry >>= 8
	}
}

// fillBlocks repeats bytes up to the next multiple of SHA-1's block size.
func fillBlocks(b []byte) []byte {
	blocks := (len(b) + sha1.BlockSize - 1) / sha1.BlockSize
	filled := make([]byte, blocks*sha1.BlockSize)
	for i := range filled {
		filled[i] = b[i%len(b)]
	}
	return filled
}
