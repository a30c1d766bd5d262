package state

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestACopyNeedsItsHeadroomAndAtLeastItsSize(t *testing.T) {
	for headroom, needed := range map[float64]int64{0: 1000, 1: 1000, 1.25: 1250} {
		t.Run(fmt.Sprintf("headroom=%v", headroom), func(t *testing.T) {
			assert.Equal(t, needed, DiskNeeded(int64(1000), headroom))
			assert.Equal(t, int64(1000), LargestCopy(needed, headroom))
		})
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
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, c.want, c.dir.NearlyFull())
		})
	}
}
