package render

import (
	"strings"
	"testing"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/workflow/report/topics"
)

func TestTopicsSayWhichPeriodTheirTrafficCovers(t *testing.T) {
	for want, list := range map[string][]topics.Topic{
		"Traffic is averaged over the last 1h.": {{Name: "orders", Load: topics.Load{Writes: new(int64(1))}}},
		"Traffic is unknown.":                   {{Name: "orders"}},
		"0 topics":                              nil,
	} {
		var b strings.Builder
		if err := Topics(&b, &topics.Report{TrafficSeconds: 3600, Topics: list}, layout.Options{}); err != nil {
			t.Fatal(err)
		}
		checkShown(t, b.String(), true, want)
		checkShown(t, b.String(), list != nil, "Traffic", "orders")
	}
}

func TestTopicsHaveAColumnForTheirManagerOnlyIfOneHasIt(t *testing.T) {
	for _, manager := range []string{"", "Kafka Streams"} {
		var b strings.Builder
		if err := Topics(&b, &topics.Report{Topics: []topics.Topic{{Name: "a"}, {Name: "b", ManagedBy: manager}}}, layout.Options{}); err != nil {
			t.Fatal(err)
		}
		checkShown(t, b.String(), manager != "", "managed by", "Kafka Streams")
	}
}

func TestANarrowTableOfTopicsDropsTheRatesFirst(t *testing.T) {
	topic := topics.Topic{Name: strings.Repeat("x", 65), Load: topics.Load{Writes: new(int64(1e6)), Reads: new(int64(1e6))}}
	var b strings.Builder
	if err := Topics(&b, &topics.Report{Topics: []topics.Topic{topic}}, layout.Options{Width: 100}); err != nil {
		t.Fatal(err)
	}
	checkShown(t, b.String(), true, "hidden columns: writes, reads;")
}
