package layout

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestControlCharactersInDocumentsAreEscaped(t *testing.T) {
	for _, text := range []string{"plain", "größe 日本", "a\x1b[31mb", "a\u202eb", "a\x7f\u0085b", "a\U000e0001b", ""} {
		src, err := json.Marshal(text)
		if err != nil {
			t.Fatal(err)
		}
		for _, size := range []int{1, 2, 3, 1000} {
			var b strings.Builder
			w := Visible(&b)
			for rest := src; len(rest) > 0; {
				n := min(size, len(rest))
				if _, err := w.Write(rest[:n]); err != nil {
					t.Fatal(err)
				}
				rest = rest[n:]
			}
			if strings.ContainsAny(b.String(), "\x1b\u202e\x7f\u0085\U000e0001") {
				t.Errorf("%q in pieces of %d is raw: %q", text, size, b.String())
			}
			var back string
			if err := json.Unmarshal([]byte(b.String()), &back); err != nil || back != text {
				t.Errorf("%q in pieces of %d comes back as %q, %v", text, size, back, err)
			}
		}
	}
}
