package layout

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestControlCharactersInDocumentsAreEscaped(t *testing.T) {
	for _, text := range []string{"plain", "größe 日本", "a\x1b[31mb", "a\u202eb", "a\x7f\u0085b", "a\U000e0001b", ""} {
		t.Run(text, func(t *testing.T) {
			src, err := json.Marshal(text)
			require.NoError(t, err)
			for _, size := range []int{1, 2, 3, 1000} {
				var b strings.Builder
				w := Visible(&b)
				for rest := src; len(rest) > 0; {
					n := min(size, len(rest))
					_, err := w.Write(rest[:n])
					require.NoError(t, err)
					rest = rest[n:]
				}
				assert.False(t, strings.ContainsAny(b.String(), "\x1b\u202e\x7f\u0085\U000e0001"),
					"%q in pieces of %d is raw", text, size)
				var back string
				require.NoError(t, json.Unmarshal([]byte(b.String()), &back), "size %d", size)
				assert.Equal(t, text, back, "size %d", size)
			}
		})
	}
}
