package logdirs

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// add gives the broker a log dir with replicas of these sizes.
func (b *Broker) add(total int64, sizes ...int64) *Dir {
	d := &Dir{Total: total}
	for _, size := range sizes {
		d.Used += size
		b.Replicas = append(b.Replicas, &Replica{Size: size, From: d, To: d, Movable: true})
	}
	b.Dirs = append(b.Dirs, d)
	return d
}

// balance places the broker's replicas and balances its log dirs. It returns the bytes that this
// copies.
func (b *Broker) balance(budget int64) (copied int64) {
	b.Place()
	Balance([]*Broker{b}, 0.1, budget)
	for _, r := range b.Replicas {
		if r.Moves() {
			copied += r.Size
		}
	}
	return copied
}

func TestANewDiskGetsItsShareWithTheFewestBytes(t *testing.T) {
	b := &Broker{Headroom: 1.2}
	b.add(1000, 100, 100, 100, 100, 100, 100)
	b.add(1000, 300, 200, 100)
	twiceAsLarge := b.add(2000)
	assert.Equal(t, int64(600), b.balance(math.MaxInt64))
	assert.Equal(t, int64(600), twiceAsLarge.Used)
}

func TestOneUnevenLogDirIsEvenedOutWithThoseThatAreEven(t *testing.T) {
	for name, replicas := range map[string]struct{ uneven, others int }{"too full": {60, 49}, "too empty": {40, 51}} {
		t.Run(name, func(t *testing.T) {
			b := &Broker{Headroom: 1.2}
			uneven := b.add(1000, slices.Repeat([]int64{10}, replicas.uneven)...)
			for range 10 {
				b.add(1000, slices.Repeat([]int64{10}, replicas.others)...)
			}
			// The share is 500, and half of the tolerance is 25.
			assert.Equal(t, int64(80), b.balance(math.MaxInt64), "the uneven log dir ends at %d", uneven.Used)
			assert.True(t, b.IsEven(0.05))
		})
	}
}

// Place chooses the log dir with the most free bytes, and Balance then prefers the emptier one.
func TestAReplicaThatGetsAnotherTargetCountsOnceAtThePeak(t *testing.T) {
	b := &Broker{Headroom: 1.2}
	drains := b.add(1000, 100, 100)
	drains.Closed, drains.Drains = true, true
	large, small := b.add(10_000, 5000), b.add(1000)
	b.balance(math.MaxInt64)
	assert.Equal(t, int64(200), drains.Peak())
	assert.Equal(t, int64(5000), large.Peak())
	assert.Equal(t, int64(200), small.Peak())
}

func TestEmptyReplicasAreSpread(t *testing.T) {
	b := &Broker{Headroom: 1.2, Replicas: []*Replica{{}, {}}}
	b.add(1e9)
	b.add(1e9)
	b.Place()
	assert.NotSame(t, b.Replicas[1].To, b.Replicas[0].To)
}

func TestACopyPrefersALogDirThatHasTheSpaceNow(t *testing.T) {
	for name, test := range map[string]struct {
		dirs []*Dir
		want string
	}{
		"less space, but now": {
			[]*Dir{{Path: "/later", Total: 1000, Leaving: 950}, {Path: "/now", Total: 1000, Used: 800}},
			"/now",
		},
		"once a replica has left": {
			[]*Dir{{Path: "/full", Total: 1000, Used: 950}, {Path: "/later", Total: 1000, Leaving: 950}},
			"/later",
		},
		"just enough space now": {
			[]*Dir{{Path: "/later", Total: 1000, Leaving: 950}, {Path: "/now", Total: 1000, Used: 880}},
			"/now",
		},
		"just enough space later":   {[]*Dir{{Path: "/later", Total: 1000, Used: 880, Leaving: 50}}, "/later"},
		"an unknown capacity":       {[]*Dir{{Path: "/full", Total: 1000, Used: 950}, {Path: "/unknown"}}, "/unknown"},
		"no space for the headroom": {[]*Dir{{Path: "/full", Total: 1000, Used: 890}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := &Replica{Size: 100}
			b := &Broker{Headroom: 1.2, Dirs: test.dirs, Replicas: []*Replica{r}}
			got := ""
			if unplaced := b.Place(); len(unplaced) == 0 {
				got = r.To.Path
			}
			assert.Equal(t, test.want, got)
		})
	}
}

// In the emptiest log dir, the first copy would leave too little space for the other two.
func TestCopiesArePackedIfSpreadingOverfills(t *testing.T) {
	b := &Broker{Headroom: 1.2}
	b.add(10_000, 8_700)
	b.add(10_000, 9_000)
	for _, size := range []int64{500, 400, 400} {
		b.Replicas = append(b.Replicas, &Replica{Size: size})
	}
	assert.Empty(t, b.Place())
	assert.False(t, slices.ContainsFunc(b.Dirs, b.Overfills))
}

func drawBroker(t *rapid.T, leastFree int64) *Broker {
	b := &Broker{Headroom: 1.2, ByShare: true}
	for range rapid.IntRange(1, 8).Draw(t, "dirs") {
		d := b.add(0, rapid.SliceOfN(rapid.Int64Range(0, 500), 0, 12).Draw(t, "sizes")...)
		d.Total = d.Used + leastFree + rapid.Int64Range(0, 5000).Draw(t, "free")
		d.Closed = rapid.IntRange(0, 4).Draw(t, "closed") == 4
	}
	for _, size := range rapid.SliceOfN(rapid.Int64Range(0, 500), 0, 4).Draw(t, "arriving") {
		b.Replicas = append(b.Replicas, &Replica{Size: size, Movable: true})
	}
	return b
}

func TestCopiesFitTheirDisksAndTheBudget(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := drawBroker(t, 1)
		budget := rapid.Int64Range(0, 5000).Draw(t, "budget")
		require.LessOrEqual(t, b.balance(budget), budget)
		peak := map[*Dir]int64{}
		for _, r := range b.Replicas {
			peak[r.From] += r.Size
			if r.To == r.From {
				continue
			}
			peak[r.To] += r.Size
			require.False(t, r.To.Closed, "a closed log dir gets a replica")
		}
		for _, d := range b.Dirs {
			require.LessOrEqual(t, peak[d], d.Total)
		}
	})
}

func TestASecondBalanceMovesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := drawBroker(t, 15_000)
		b.balance(math.MaxInt64)
		for _, r := range b.Replicas {
			r.From = r.To
		}
		for _, d := range b.Dirs {
			d.movedToOtherDirs = 0
		}
		require.Zero(t, b.balance(math.MaxInt64))
	})
}

// Both log dirs have 1000 bytes, so a difference of 10 from the share is negligible.
func TestABalanceStartsOnlyBeyondTheToleranceAndANegligibleDifference(t *testing.T) {
	for used, want := range map[[2]int]bool{{540, 460}: false, {560, 440}: true, {18, 0}: false, {22, 0}: true} {
		t.Run(fmt.Sprintf("%+v", used), func(t *testing.T) {
			b := &Broker{Headroom: 1.2}
			for _, n := range used {
				b.add(1000, slices.Repeat([]int64{1}, n)...)
			}
			copied := b.balance(math.MaxInt64)
			assert.Equal(t, want, copied > 0)
		})
	}
}

// The share is 500. Moving a replica of 150 would bring two log dirs closer, but take one past its share.
func TestAMoveTakesNeitherLogDirPastItsShare(t *testing.T) {
	for name, dirs := range map[string][][]int64{
		"two give": {{100, 150, 350}, {100, 150, 350}, {300}},
		"two get":  {{100, 100, 150, 350}, {400}, {400}},
	} {
		t.Run(name, func(t *testing.T) {
			b := &Broker{Headroom: 1.2}
			for _, sizes := range dirs {
				b.add(1000, sizes...)
			}
			assert.Equal(t, int64(200), b.balance(math.MaxInt64))
			assert.True(t, b.IsEven(0))
		})
	}
}

func TestAReplicaThatLeavesTheBrokerCountsAtThePeak(t *testing.T) {
	d := &Dir{Total: 1000, Used: 300, Leaving: 200}
	b := &Broker{Headroom: 1.2, Dirs: []*Dir{d}, Replicas: []*Replica{{Size: 100}}}
	b.Place()
	assert.Equal(t, int64(400), d.Used)
	assert.Equal(t, int64(600), d.Peak())
}

// The first log dir has 200 free bytes, and gives 400 to the second.
func TestACopyCannotUseTheSpaceThatAMoveBetweenLogDirsFrees(t *testing.T) {
	for size, wantUnplaced := range map[int64]int{150: 0, 300: 1} {
		t.Run(fmt.Sprintf("size=%v", size), func(t *testing.T) {
			b := &Broker{Headroom: 1.2}
			b.add(1000, 400, 400)
			second := b.add(1000)
			b.balance(math.MaxInt64)
			second.Closed = true
			b.Replicas = append(b.Replicas, &Replica{Size: size})
			unplaced := b.Place()
			assert.Equal(t, int64(400), second.Used)
			assert.Len(t, unplaced, wantUnplaced)
		})
	}
}

func TestACopyGoesToTheLogDirThatIsLeastFullAfterwards(t *testing.T) {
	for size, want := range map[int64]string{10: "/small", 100: "/large"} {
		t.Run(fmt.Sprintf("size=%v", size), func(t *testing.T) {
			r := &Replica{Size: size}
			dirs := []*Dir{{Path: "/small", Total: 200}, {Path: "/large", Total: 10_000, Used: 1000}}
			b := &Broker{Headroom: 1.2, ByShare: true, Dirs: dirs, Replicas: []*Replica{r}}
			b.Place()
			assert.Equal(t, want, r.To.Path)
		})
	}
}

// A replica counts as at least a thousandth of its log dir. The second log dir has 500 bytes more
// than the first copy.
func TestOnlyASmallReplicaIsExpectedToGrow(t *testing.T) {
	for size, wantTogether := range map[int64]bool{5000: true, 200: false} {
		t.Run(fmt.Sprintf("size=%v", size), func(t *testing.T) {
			first, second := &Replica{Size: size}, &Replica{Size: 100}
			b := &Broker{
				Headroom: 1.2, Dirs: []*Dir{{Total: 1e6}, {Total: 1e6, Used: size + 500}}, Replicas: []*Replica{first, second},
			}
			b.Place()
			assert.Equal(t, wantTogether, first.To == second.To)
		})
	}
}
