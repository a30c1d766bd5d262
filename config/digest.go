package config

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
)

// digest returns "sha256:…" over the declared values. Files, lines, comments and secrets do
// not count.
func digest(d Desired) string {
	d.Files = nil
	d.Digest = ""
	h := sha256.New()
	if err := json.NewEncoder(h).Encode(d); err != nil {
		panic(err) // the type has nothing that JSON cannot hold
	}
	return "sha256:" + hex.EncodeToString(h.Sum(nil))
}
