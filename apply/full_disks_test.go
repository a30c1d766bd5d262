package apply_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/test/given"
)

func TestTheResultNamesADiskThatIsAboutToFill(t *testing.T) {
	for name, test := range map[string]struct {
		free int64
		want string
	}{
		"little space": {700 * mb, `of broker 2 has only .* fills up in \d+ minutes. Growing topics: "orders" \(1.0 MB/s\)`},
		"much space":   {500_000 * mb, "^$"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, given.SizedTopic("orders", 300*mb, given.On(1)))
			require.NoError(l, l.SetDisk(2, test.free))
			require.NoError(l, l.Traffic("orders", 0, mb))
			res := l.expectDone(l.plan(desiredState(5*mb, pinnedTopic("orders", given.On(2)))))
			assert.Regexp(t, test.want, strings.Join(res.FullDisks, "\n"))
		})
	}
}

func TestDisksThatFillShareOneWarning(t *testing.T) {
	l := newLab(t, given.SizedTopic("orders", 300*mb, given.On(1)))
	require.NoError(l, l.SetDisk(2, 900*mb))
	require.NoError(l, l.SetDisk(3, 700*mb))
	require.NoError(l, l.Traffic("orders", 0, mb))
	got := l.expectDone(l.plan(desiredState(20*mb, pinnedTopic("orders", given.On(2, 3))))).FullDisks
	want := regexp.MustCompile(`of broker 3 has only .* within an hour: log dir .* of broker 2\.`)
	require.Len(t, got, 1)
	assert.Regexp(t, want, got[0])
}
