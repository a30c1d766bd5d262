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
		panic(err) // the type has nothing that JSON cannot hold
	}
	return "sha256:" + hex.EncodeToString(h.Sum(nil))
}
