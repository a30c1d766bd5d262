package render

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/workflow/report/topics"
)

func TestTopicsSayWhichPeriodTheirTrafficCovers(t *testing.T) {
	for want, list := range map[string][]topics.Topic{
		"Traffic is averaged over the last 1h.": {{Name: "orders", Load: topics.Load{Writes: new(int64(1))}}},
		"Traffic is unknown.":                   {{Name: "orders"}},
		"0 topics":                              nil,
	} {
		t.Run(want, func(t *testing.T) {
			var b strings.Builder
			require.NoError(t, Topics(&b, &topics.Report{TrafficSeconds: 3600, Topics: list}, layout.Options{}))
			assert.Contains(t, unwrapped(b.String()), want)
			checkShownIf(t, list != nil, b.String(), "Traffic", "orders")
		})
	}
}

func TestTopicsHaveAColumnForTheirManagerOnlyIfOneHasIt(t *testing.T) {
	for _, manager := range []string{"", "Kafka Streams"} {
		t.Run("manager="+manager, func(t *testing.T) {
			var b strings.Builder
			err := Topics(&b, &topics.Report{Topics: []topics.Topic{{Name: "a"}, {Name: "b", ManagedBy: manager}}},
				layout.Options{})
			require.NoError(t, err)
			checkShownIf(t, manager != "", b.String(), "managed by", "Kafka Streams")
		})
	}
}

func TestANarrowTableOfTopicsDropsTheRatesFirst(t *testing.T) {
	topic := topics.Topic{
		Name: strings.Repeat("x", 65), Load: topics.Load{Writes: new(int64(1e6)), Reads: new(int64(1e6))},
	}
	var b strings.Builder
	require.NoError(t, Topics(&b, &topics.Report{Topics: []topics.Topic{topic}}, layout.Options{Width: 100}))
	assert.Contains(t, unwrapped(b.String()), "hidden columns: writes, reads;")
}
