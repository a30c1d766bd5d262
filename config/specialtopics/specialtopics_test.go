package specialtopics

import "testing"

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
		kafka, streams, alias := IsKafkasOwn(c.name), IsOfStreams(c.name), MirrorAlias(c.name)
		if kafka != c.ofKafka || streams != c.ofStreams || alias != c.mirrorAlias {
			t.Errorf("%+v: got %t, %t and %q, want kafka = %v, streams = %v and alias = %v",
				c, kafka, streams, alias, c.ofKafka, c.ofStreams, c.mirrorAlias)
		}
	}
}
