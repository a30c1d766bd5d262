package specialtopics

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestANameTellsWhoKeepsItsStateInATopic(t *testing.T) {
	for _, c := range []struct {
		name               string
		ofKafka, ofStreams bool
		mirrorAlias        string
	}{
		{name: "orders"},
		{name: "_schemas"},
		{name: "__consumer_offsets", ofKafka: true},
		{name: "app-store-changelog", ofStreams: true},
		{name: "app-join-repartition", ofStreams: true},
		{name: "east.checkpoints.internal", mirrorAlias: "east"},
		{name: "mm2-offsets.east.internal", mirrorAlias: "east"},
		{name: "mm2-offsets.east"},
		{name: "orders.internal"},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.ofKafka, IsKafkasOwn(c.name))
			assert.Equal(t, c.ofStreams, IsOfStreams(c.name))
			assert.Equal(t, c.mirrorAlias, MirrorAlias(c.name))
		})
	}
}
