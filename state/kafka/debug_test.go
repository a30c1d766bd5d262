package kafka_test

import (
	"context"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state/kafka"
	"ballast/state/kafka/connection"
	"ballast/state/sandbox"
)

// debugLog turns the debug log on for a test, and returns a function that reads it.
func debugLog(t *testing.T) func() string {
	file, err := os.Create(filepath.Join(t.TempDir(), "debug.log"))
	require.NoError(t, err)
	log.SetOutput(file)
	level := slog.SetLogLoggerLevel(slog.LevelDebug)
	t.Cleanup(func() {
		slog.SetLogLoggerLevel(level)
		log.SetOutput(os.Stderr)
		file.Close()
	})
	return func() string {
		text, err := os.ReadFile(file.Name())
		require.NoError(t, err)
		return string(text)
	}
}

func TestTheDebugLogHasEveryRequest(t *testing.T) {
	read := debugLog(t)
	synctest.Test(t, func(t *testing.T) {
		s, options := startInMemory(t, sandbox.Empty(3, 3))
		// This request is sent alone, so no other is lost with its connection.
		s.InjectFault(sandbox.Fault{Key: kmsg.ListPartitionReassignments.Int16(), NoResponse: true, Times: 1})
		c := dial(t, options)
		_, err := c.Snapshot(t.Context())
		require.NoError(t, err)
		l := openLog(t, c)
		take(t, l)
		require.NoError(t, l.Checkpoint(t.Context(), make([]byte, 100_000)))
		synctest.Wait()

		text := read()
		for key := range s.Loads() {
			if key == apiVersionsKey {
				continue // The sandbox does not record a request whose version is too new.
			}
			name := kmsg.NameForKey(key)
			assert.Len(t, s.Requests(key), strings.Count(text, " api="+name+" "), name)
		}
	})
}

func TestTheDebugLogHasNoCredentials(t *testing.T) {
	read := debugLog(t)
	addresses, config := secure(t, connection.Plain)
	token := func(context.Context) (string, error) { return "s3cret", nil }
	for _, credentials := range []*connection.SASL{
		{Mechanism: connection.Plain, Username: "me", Password: "s3cret"},
		{Mechanism: connection.Plain, Username: "me", Password: "wrong s3cret"},
		{Mechanism: connection.OAuthBearer, Token: token},
	} {
		if c, err := kafka.Dial(t.Context(),
			kafka.Options{Bootstrap: addresses, TLS: config, SASL: credentials}); err == nil {
			c.Close()
		}
	}
	text := read()
	assert.NotContains(t, text, "s3cret")
	assert.Contains(t, text, "api=SASLAuthenticate")
}
