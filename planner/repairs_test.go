package planner_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/config"
	"ballast/planner"
	"ballast/state"
	"ballast/test/given"
)

// before43 makes the brokers' configs look like those of a Kafka without cordons.
func before43(s *state.Snapshot) {
	for _, id := range s.LiveBrokers() {
		s.Broker(id).Config = map[string]state.ConfigValue{state.MinISRConfig: {Value: "1", Source: state.SourceDefault}}
	}
}

// A copy of 30 GB would use the reserve of broker 5, but not that of broker 4.
func TestWhichCopiesOfARepairGetSpace(t *testing.T) {
	type edit = func(*config.Desired, *state.Snapshot)
	writable := func(_ *config.Desired, s *state.Snapshot) { given.WithOverrides(s.Topics[0], state.MinISRConfig, "1") }
	old := func(_ *config.Desired, s *state.Snapshot) { before43(s) }
	refused := func(_ *config.Desired, s *state.Snapshot) {
		s.Broker(1).Unregistered, s.Broker(2).Unregistered = true, true
	}
	full := func(_ *config.Desired, s *state.Snapshot) { withFreeSpace(s, 0, 0, 500, 40, 40) }
	tiny := func(_ *config.Desired, s *state.Snapshot) { withSize(s.Topics[0], 1) }
	noHeadroom := func(d *config.Desired, _ *state.Snapshot) { d.Apply.DiskHeadroom = 1 }
	declared := func(rf int, minISR string, pin map[int32][]state.BrokerID) edit {
		return func(d *config.Desired, _ *state.Snapshot) {
			d.Topics = []config.Topic{declaredTopic("orders", 1, rf, state.MinISRConfig, minISR)}
			d.Topics[0].Replicas.Pin = pin
		}
	}
	pin := map[int32][]state.BrokerID{0: given.On(3, 4, 5)}
	for name, c := range map[string]struct {
		edits  []edit
		copies int
	}{
		"the first stage takes the reserve":   {nil, 2},
		"writes need only one reserve":        {[]edit{full}, 1},
		"the same before 4.3":                 {[]edit{full, old}, 1},
		"redundancy gets a part":              {[]edit{writable}, 1},
		"but not before 4.3":                  {[]edit{writable, old}, 0},
		"redundancy gets no reserve":          {[]edit{writable, full}, 0},
		"unless it is tiny":                   {[]edit{writable, full, tiny}, 2},
		"or has disk_headroom = 1":            {[]edit{writable, full, noHeadroom}, 2},
		"no placeholder, and no writes":       {[]edit{refused, full}, 2},
		"no placeholder, but writes":          {[]edit{refused, writable}, 0},
		"the same plan lowers the min ISR":    {[]edit{full, declared(3, "1", nil)}, 0},
		"a pin that writes need":              {[]edit{full, declared(3, "2", pin)}, 2},
		"a pin that writes do not need":       {[]edit{writable, declared(3, "1", pin)}, 0},
		"a lower factor that restores writes": {[]edit{full, declared(2, "2", nil)}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			d, s := twoDead(1)
			withFreeSpace(s, 0, 0, 500, 100, 60)
			for _, edit := range c.edits {
				edit(d, s)
			}
			p := planOf(d, s)
			noErrors(t, p)
			assert.Equal(t, c.copies, p.Summary.ReplicasAdded)
			assert.Equal(t, p.IsIncomplete(), reports(p, "repair_incomplete"))
		})
	}
}

func TestARepairInPartIsNotShownAsHarm(t *testing.T) {
	d, s := twoDead(1)
	p := planOf(d, withFreeSpace(s, 0, 0, 500, 500, 10))
	mentions(t, diagnostic(t, p, "repair_incomplete"), "1 partition in part", "30 GB")
	assert.Empty(t, codesAmong(p, "at_min_isr", "broker_failure"))
	assert.Empty(t, riskCodes(change(t, p, "orders")))
}

// Every job retries a repair that is incomplete.
func TestManySmallRepairsAreNotTiny(t *testing.T) {
	d, s := twoDead(20)
	given.WithOverrides(withSize(s.Topics[0], 1), state.MinISRConfig, "1")
	p := planOf(d, withFreeSpace(s, 0, 0, 500, 50, 50))
	unchanged(t, p, "orders")
	mentions(t, diagnostic(t, p, "repair_incomplete"), "20 partitions", "40 GB", "disk_headroom = 1")
}

// drawOutage returns a cluster with one or two dead brokers, whose log dirs are 30 to 90 % full.
func drawOutage(t *rapid.T) (*config.Desired, *state.Snapshot) {
	s := given.Cluster(rapid.IntRange(6, 9).Draw(t, "brokers"), rapid.SampledFrom([]int{0, 3}).Draw(t, "racks"))
	dirs, ids := rapid.IntRange(1, 2).Draw(t, "log dirs"), s.LiveBrokers()
	r := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "layout"), 0))
	used := map[state.ReplicaDir]int64{}
	for i := range 80 {
		r.Shuffle(len(ids), func(a, b int) { ids[a], ids[b] = ids[b], ids[a] })
		live := withSize(topic(fmt.Sprintf("t%02d", i), slices.Clone(ids[:3+r.IntN(2)])), 1+r.Int64N(40))
		p := &live.Partitions[0]
		for _, id := range slices.Sorted(slices.Values(p.Replicas)) {
			dir := state.ReplicaDir{Broker: id, Path: fmt.Sprint("/", i%dirs)}
			p.LogDirs = append(p.LogDirs, dir)
			used[dir] += p.Size.Bytes
		}
		s.Topics = append(s.Topics, given.WithOverrides(live, state.MinISRConfig, fmt.Sprint(1+r.IntN(len(p.Replicas)-1))))
	}
	percent := 90 - rapid.Int64Range(0, 60).Draw(t, "points below 90 %")
	for _, id := range ids {
		for i := range dirs {
			path := fmt.Sprint("/", i)
			bytes := max(gigabyte, used[state.ReplicaDir{Broker: id, Path: path}])
			total := bytes / percent * 100
			dir := state.LogDir{Path: path, Total: state.KnownSize(total), Usable: state.KnownSize(total - bytes)}
			s.Broker(id).LogDirs = append(s.Broker(id).LogDirs, dir)
		}
	}
	d := desired()
	for _, id := range ids[:2-rapid.IntRange(0, 1).Draw(t, "one survives")] {
		given.Down(s, id)
		s.Broker(id).LogDirs = nil
		declareBroker(d, config.Broker{ID: id, Dead: true})
	}
	return d, s
}

func TestOutagesGiveScarceSpaceToWritesFirst(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s := drawOutage(t)
		isOld := rapid.Bool().Draw(t, "before 4.3")
		if isOld {
			before43(s)
		}
		p := planOf(d, s)
		noErrors(t, p)
		require.Empty(t, planner.Undeclared(d, p))
		require.Equal(t, p.IsIncomplete(), reports(p, "repair_incomplete"))
		alive := s.LiveBrokers()
		forWrites, ordinary := map[*state.LogDir]int64{}, map[*state.LogDir]int64{}
		var unwritable []*state.Partition
		for tp, live := range s.Partitions {
			minISR, _ := s.Topic(tp.Topic).MinISR()
			needed := minISR - len(live.ISR)
			if p.ChangeOf(tp.Topic) == nil {
				if needed > 0 {
					unwritable = append(unwritable, live)
				}
				continue
			}
			a := p.ChangeOf(tp.Topic).Assignments[0]
			staysOpenWithoutNeed := isOld && needed <= 0 && state.CountWithout(a.After, alive) > 0
			require.Len(t, a.After, len(a.Before), "%s", tp)
			require.Zero(t, state.CountWithout(live.ISR, a.After), "%s", tp)
			require.False(t, staysOpenWithoutNeed, "%s", tp)
			for i, id := range state.Without(state.Union(slices.Clone(a.FirstStage), a.After...), a.Before) {
				dir := s.Broker(id).LogDir(cmp.Or(a.LogDirs.On(id), "/0"))
				if i < needed {
					forWrites[dir] += live.Size.Bytes
				} else {
					ordinary[dir] += live.Size.Bytes
				}
			}
		}
		for dir, bytes := range ordinary {
			if free := dir.Usable.Bytes - forWrites[dir] - bytes; free < dir.Total.Bytes/20 {
				require.LessOrEqual(t, bytes, dir.Total.Bytes/200, "%+v", dir)
			}
		}
		// Without a rack rule, any other broker can take the one copy that such a partition needs.
		for _, live := range unwritable {
			for _, id := range state.Without(alive, live.ISR) {
				b := s.Broker(id)
				if dir := &b.LogDirs[0]; b.Rack == "" && len(b.LogDirs) == 1 {
					require.LessOrEqual(t, dir.Usable.Bytes-forWrites[dir], live.Size.Bytes*12/10,
						"%+v refuses writes, although broker %d has space", live, id)
				}
			}
		}
	})
}

func TestGrowthWhosePartitionZeroWaitsForSpaceSaysSo(t *testing.T) {
	d, s := twoDead(1)
	s.Brokers = append(s.Brokers, given.Cluster(6, 0).Brokers[5])
	d.Topics = []config.Topic{declaredTopic("orders", 2, 4, state.MinISRConfig, "2")}
	p := planOf(d, withFreeSpace(s, 0, 0, 500, 500, 10, 10))
	assert.Contains(t, fmt.Sprint(p.Unmet), "no disk has enough space")
	assert.NotContains(t, editedKeys(p), "partitions")
}
