package state

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

// FuzzDecode checks that Decode never panics. A document that it accepts must also be valid JSON
// for the standard library, and must survive a round trip.
func FuzzDecode(f *testing.F) {
	f.Add([]byte(small))
	f.Add([]byte(
		`{"format":"ballast-snapshot","version":1,"brokers":[],"topics":[],"unread":[{"what":"a","name":"\u00e9\ud83d\ude00","reason":"c"}]}`))
	f.Add([]byte(
		`{"version":1,"x":[-0.5e+3,{"a":null}],"format":"ballast-snapshot","topics":[],"brokers":[{"id":0,"alive":true,"log_dirs":[]}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, _, err := Decode(bytes.NewReader(data), "s.json")
		if err != nil {
			return
		}
		require.True(t, json.Valid(data), "accepted, but no JSON: %q", data)
		var first, second bytes.Buffer
		require.NoError(t, Encode(&first, s), "decoded but not encoded")
		again, warnings, err := Decode(bytes.NewReader(first.Bytes()), "s.json")
		require.NoError(t, err, "%v", warnings)
		require.NoError(t, Encode(&second, again))
		require.Equal(t, first.String(), second.String())
	})
}
