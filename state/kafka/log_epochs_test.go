package kafka

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// latestOf returns the records that result from messages such as "KEY=VALUE" and
// "KEY=VALUE<PREVIOUS_EPOCH". A key alone is a tombstone.
func latestOf(messages string) string {
	var r logContents
	for offset, text := range strings.Fields(messages) {
		text, follows, _ := strings.Cut(text, "<")
		key, value, hasValue := strings.Cut(text, "=")
		m := message{key: key, offset: int64(offset), follows: parseEpochID(follows)}
		if hasValue {
			m.value = []byte(value)
		}
		r.add(m)
	}
	_, records := r.latest()
	return fmt.Sprintf("%s", records)
}

func TestRecordsAreThoseThatTheHighestRunFollows(t *testing.T) {
	for name, c := range map[string]struct{ messages, want string }{
		"nothing":                            {"", "[]"},
		"one epoch":                          {"1/a/1/0/1=x 1/a/2/0/1=y", "[x y]"},
		"in parts":                           {"1/a/1/0/2=x 1/a/1/1/2=y 1/a/2/0/1=z", "[xy z]"},
		"a checkpoint that was cut off":      {"1/a/1/0/1=x 2/b/1/0/2=y", "[x]"},
		"a record that was cut off":          {"1/a/1/0/1=x 1/a/2/1/2=y 1/a/3/0/1=z", "[x]"},
		"an epoch that follows another":      {"1/a/1/0/1=x 2/b/2/0/1=y<1/a 2/b/3/0/1=z", "[x y z]"},
		"a late record":                      {"1/a/1/0/1=x 2/b/1/0/1=y 1/a/2/0/1=z", "[y]"},
		"late records before the next epoch": {"1/a/1/0/1=x 1/a/2/0/1=? 1/a/3/0/1=? 2/b/2/0/1=y<1/a", "[x y]"},
		"a late checkpoint before it":        {"1/a/1/0/1=x 2/a/1/0/1=? 3/b/2/0/1=y<1/a", "[x y]"},
		"a late checkpoint after it":         {"1/a/1/0/1=x 3/b/2/0/1=y<1/a 2/a/1/0/1=?", "[x y]"},
		"a copy that version 3 cut off":      {"1/a/1/0/1=x 1/a/2/0/1=y 2/b/3/0/1=z 2/b/2/0/1=y", "[x y]"},
		"two epochs with one number":         {"1/a/1/0/1=x 2/c/1/0/1=y 2/b/2/0/1=?<1/a", "[y]"},
		"two that take turns": {
			"2/c/1/0/1=x 2/b/1/0/1=? 2/c/2/0/1=y 2/c/3/0/1=z 2/c/4/0/3=u 2/c/4/1/3=v 2/c/4/2/3=w", "[x y z uvw]",
		},
		"twice the same":              {"1/a/1/0/1=x 1/a/2/0/1=y 1/a/2/0/1=z", "[x y]"},
		"an older epoch was deleted":  {"1/a/1/0/1=x 2/b/1/0/1=y 1/a/1/0/1", "[y]"},
		"the only record was deleted": {"1/a/1/0/1=x 1/a/1/0/1", "[]"},
		"another's messages":          {"=? 1/a/1=? 1/a/1/5/2=? 1/a/1/0/1=x -1/a/1/0/1=? 1/a/x/0/1=?", "[x]"},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, c.want, latestOf(c.messages))
		})
	}
}

func FuzzLog(f *testing.F) {
	f.Add("1/a/1/0/1=x 2/b/2/0/1=y<1/a")
	f.Add("2/b/1/0/70000=x 2/b/1/0/70000")
	f.Fuzz(func(t *testing.T, messages string) { latestOf(messages) })
}
