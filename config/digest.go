package config

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
)

// digest returns "sha256:…" over the declared values. Files, lines, comments and credentials do
// not count.
func digest(d Desired) string {
	d.Cluster.TLS = nil
	d.Cluster.SASL = nil
	d.Cluster.PropertiesFile = ""
	d.Files = nil
	d.Digest = ""
	h := sha256.New()
	if err := json.NewEncoder(h).Encode(d); err != nil {
		panic(err) // Desired has no field that JSON cannot encode.
	}
	return "sha256:" + hex.EncodeToString(h.Sum(nil))
}

// DeclaresSameAs reports whether two configurations differ at most in how they connect to the cluster.
func (d *Desired) DeclaresSameAs(other *Desired) bool {
	digestWithoutConnection := func(d Desired) string {
		d.Cluster = Cluster{Hosted: d.Cluster.Hosted}
		return digest(d)
	}
	return digestWithoutConnection(*d) == digestWithoutConnection(*other)
}
