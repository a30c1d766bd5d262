package state

import "testing"

func TestACopyNeedsItsHeadroomAndAtLeastItsSize(t *testing.T) {
	for headroom, needed := range map[float64]int64{0: 1000, 1: 1000, 1.25: 1250} {
		if got := DiskNeeded(int64(1000), headroom); got != needed {
			t.Errorf("with a headroom of %g, 1000 bytes need %d, want %d", headroom, got, needed)
		}
		if got := LargestCopy(needed, headroom); got != 1000 {
			t.Errorf("with a headroom of %g, %d bytes fit into %d, want 1000", headroom, got, needed)
		}
	}
}

func TestALogDirIsNearlyFullOnlyIfItsSizesAreKnown(t *testing.T) {
	for name, c := range map[string]struct {
		dir  LogDir
		want bool
	}{
		"full":               {LogDir{Total: KnownSize(1e12), Usable: KnownSize(1000)}, true},
		"below its reserve":  {LogDir{Total: KnownSize(1000), Usable: KnownSize(99)}, true},
		"at its reserve":     {LogDir{Total: KnownSize(1000), Usable: KnownSize(100)}, false},
		"half full":          {LogDir{Total: KnownSize(1e12), Usable: KnownSize(5e11)}, false},
		"unknown free space": {LogDir{Total: KnownSize(1e12)}, false},
		"unknown total":      {LogDir{Usable: KnownSize(0)}, false},
	} {
		if got := c.dir.NearlyFull(); got != c.want {
			t.Errorf("%s: got %t, want %v", name, got, c.want)
		}
	}
}
