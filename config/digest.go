package config

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
)

// digest returns "sha256:…" over the declared values. The settings for TLS and for logging in do not count.
// Neither do positions in the files: their fields have the tag json:"-".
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
		// Hosted comes from place_replicas. It is the only setting of the cluster block that says what to plan.
		d.Cluster = Cluster{Hosted: d.Cluster.Hosted}
		return digest(d)
	}
	return digestWithoutConnection(*d) == digestWithoutConnection(*other)
}
