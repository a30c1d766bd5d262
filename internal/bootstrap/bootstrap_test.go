package bootstrap

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestParseAcceptsWhatKafkasToolsDo(t *testing.T) {
	list, err := Parse("PLAINTEXT://a:1, b:2,", "INTERNAL://[::1]:3")
	require.NoError(t, err)
	assert.Equal(t, List{
		Entries: []string{"PLAINTEXT://a:1", "b:2", "INTERNAL://[::1]:3"}, Addresses: []string{"a:1", "b:2", "[::1]:3"},
	}, list)
}

func TestOneSecureSchemeAsksForTLS(t *testing.T) {
	for text, want := range map[string]bool{
		"SSL://a:1,b:2": true, "a:1,sasl_ssl://b:2": true, "SASL_PLAINTEXT://a:1": false, "ssl:1": false,
	} {
		list, err := Parse(text)
		require.NoError(t, err)
		assert.Equal(t, want, list.NeedsTLS, text)
	}
}

func TestAnErrorDoesNotQuoteItsEntry(t *testing.T) {
	for _, text := range []string{"secret", "secret:0", "secret:65536", ":1", "secret:1/", "SSL://me:secret@a:1", "://a:1"} {
		_, err := Parse("a:1", text)
		require.ErrorContains(t, err, "address 2 is not HOST:PORT", text)
		assert.NotContains(t, err.Error(), "secret")
	}
}
