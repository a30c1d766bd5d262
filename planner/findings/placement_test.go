package findings_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/findings"
	"ballast/planner/placement"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

func TestBalanceNamesSeveralBrokersInThePlural(t *testing.T) {
	one, two := []state.BrokerID{1}, []state.BrokerID{1, 2}
	for want, balance := range map[string]*findings.Balance{
		"Balance is paused while broker 1 is down":                {Down: one},
		"Balance is paused while brokers 1, 2 are down":           {Down: two},
		"Balance is paused while broker 1 refills its disks":      {Refilling: one},
		"Balance is paused while brokers 1, 2 refill their disks": {Refilling: two},
		"The disk capacity is unknown for brokers 1, 2":           {UnknownCapacity: two},
	} {
		t.Run(want, func(t *testing.T) {
			found := findings.DiagnoseBalance(&config.ClusterBalance{}, balance)
			require.Len(t, found, 1)
			assert.Equal(t, want, found[0].Summary)
		})
	}
}

func TestMeasuresWithTheSameObstacleShareAFinding(t *testing.T) {
	block := &config.ClusterBalance{MaxCopy: new(int64(1_000_000_000)), Source: line(7)}
	found := findings.DiagnoseBalance(block, &findings.Balance{
		BrokersByRack: `rack "a": 2, rack "b": 1`,
		Imbalances: []findings.Imbalance{
			{Measure: plans.DiskUse, Broker: 1, Percent: 12.5, Obstacle: placement.CopyLimit},
			{Measure: plans.ReplicaCount, Broker: 3, Percent: 40, Obstacle: placement.UnequalRacks},
			{Measure: plans.NetworkIn, Broker: 2, Percent: -20, Obstacle: placement.CopyLimit},
		},
	})
	require.Len(t, found, 2)
	require.EqualValues(t, "balance_limited", found[0].Code)
	require.EqualValues(t, "balance_out_of_reach", found[1].Code)
	assert.Contains(t, found[0].Detail,
		"Broker 1 remains 12.5 % above its share of disk. Broker 2 remains 20 % below its share of network in.")
	assert.Contains(t, found[1].Detail, "Broker 3 remains 40 % above")
	assert.Contains(t, found[1].Detail, `rack "a": 2, rack "b": 1`)
	expectLocation(t, found[0], diag.Limitation, plans.BalanceAddress, line(7))
}

func TestCopiesThatNeedSeparateFileSystemsAreNamed(t *testing.T) {
	dir := func(path string, free int64) state.LogDir {
		return state.LogDir{Path: path, Total: state.KnownSize(1000), Usable: state.KnownSize(free)}
	}
	for name, c := range map[string]struct {
		second state.LogDir
		growth int64
		want   int
	}{
		"the copies fit only on two disks": {second: dir("/b", 100), growth: 51, want: 1},
		"the copies fit on one disk":       {second: dir("/b", 100), growth: 50},
		"the log dirs differ":              {second: dir("/b", 101), growth: 51},
		"their capacities differ": {
			second: state.LogDir{Path: "/b", Total: state.KnownSize(2000), Usable: state.KnownSize(100)}, growth: 51,
		},
		"one log dir is too small": {second: dir("/b", 500), growth: 101},
	} {
		t.Run(name, func(t *testing.T) {
			live := &state.Snapshot{
				Brokers: []state.Broker{{ID: 1, Alive: true, LogDirs: []state.LogDir{dir("/a", 100), c.second}}},
			}
			facts := findings.Placement{
				Brokers: []findings.PlacedBroker{{LogDirs: findings.PlacedLogDirs{PeakGrowth: []int64{c.growth, c.growth}}}},
			}
			found := findings.DiagnosePlacement(&config.Desired{}, live, &plans.Plan{Brokers: []plans.Broker{{ID: 1}}}, facts)
			require.Len(t, found, c.want)
			if c.want > 0 {
				assert.EqualValues(t, "log_dirs_may_share", found[0].Code)
			}
		})
	}
}

func TestLogDirsOfUnknownSizeDoNotSeemToShareAFileSystem(t *testing.T) {
	p := newPlaced()
	p.live.Brokers[0].LogDirs = []state.LogDir{{Path: "/a"}, {Path: "/b"}}
	p.Brokers[0].LogDirs.PeakGrowth = []int64{gb, gb}
	assert.Empty(t, p.diagnose())
}

func TestWhatAnUnmeasuredLoadMeansForTheBalance(t *testing.T) {
	for _, test := range []struct {
		measure    plans.Measure
		isBalanced bool
		want, fix  string
	}{
		{
			measure: plans.DiskUse,
			want:    "The size of 1 partition is unknown. This plan does not balance the disk load.",
			fix:     "DescribeLogDirs",
		},
		{
			measure:    plans.DiskUse,
			isBalanced: true,
			want:       "Balance neither counts their size nor moves them: a-0.",
			fix:        "DescribeLogDirs",
		},
		{
			measure: plans.NetworkIn,
			want:    "The traffic of 1 partition is unknown. This plan does not balance the network load.",
			fix:     "Describe permission on the topics",
		},
		{
			measure: plans.NetworkOut,
			want:    "The consumer traffic of 1 partition is unknown. This plan does not balance the network out load.",
			fix:     "all consumer groups",
		},
	} {
		t.Run(fmt.Sprintf("measure=%v,isBalanced=%v", test.measure, test.isBalanced), func(t *testing.T) {
			load := findings.UnmeasuredLoad{
				Measure: test.measure, Partitions: []state.TopicPartition{{Topic: "a"}}, BalancesAnyway: test.isBalanced,
			}
			found := findings.DiagnoseBalance(&config.ClusterBalance{},
				&findings.Balance{Unmeasured: []findings.UnmeasuredLoad{load}})
			got := message(only(t, "balance_unknown", found))
			assert.Contains(t, got, test.want)
			assert.Contains(t, got, test.fix)
		})
	}
}

// placed is the input of DiagnosePlacement.
type placed struct {
	findings.Placement
	config config.Desired
	live   *state.Snapshot
	plan   plans.Plan
}

// newPlaced returns a plan that changes nothing on the eligible brokers 1 to 4. The block of each broker is on the
// line with its id.
func newPlaced(topics ...state.Topic) *placed {
	p := &placed{live: cluster(topics...)}
	for _, b := range p.live.Brokers {
		p.config.Brokers = append(p.config.Brokers, config.Broker{ID: b.ID, Source: line(int(b.ID))})
		p.plan.Brokers = append(p.plan.Brokers, plans.Broker{ID: b.ID})
		p.Brokers = append(p.Brokers, findings.PlacedBroker{Eligible: true, Weight: 1, Capacity: 1000 * gb, Free: 400 * gb})
	}
	return p
}

func (p *placed) diagnose() []findings.Finding {
	return findings.DiagnosePlacement(&p.config, p.live, &p.plan, p.Placement)
}

func TestTheAdviceForAnIncompleteDrain(t *testing.T) {
	a := []string{"a"}
	for name, test := range map[string]struct {
		remaining findings.RemainingTopics
		byKeys    bool
		advice    string
	}{
		"undeclared": {
			findings.RemainingTopics{HasUndeclared: true},
			false,
			`To move undeclared topics to other brokers, too, declare: unmanaged { replicas = "drain" }`,
		},
		"with errors": {findings.RemainingTopics{WithErrors: a}, true, `Topics with errors cannot move: "a".`},
		"outside of the target": {
			findings.RemainingTopics{OutOfScope: a},
			false,
			`A plan that also covers "a" may move more: add -target topic.a.`,
		},
		"outside of a merge": {
			findings.RemainingTopics{OutOfScope: a},
			true,
			`The change is pending until the rules of "a" let them move.`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPlaced()
			test.remaining.All = a
			p.Brokers[1].Remaining, p.plan.Scope.IsMerge = test.remaining, test.byKeys
			f := only(t, "drain_incomplete", p.diagnose())
			expectLocation(t, f, diag.Limitation, "broker.2", line(2))
			assert.Equal(t, `These topics will still have replicas on the broker: "a". `+test.advice,
				strings.ReplaceAll(f.Warning().FullDetail(), "\n", " "))
		})
	}
}

func TestWhyLogDirsDoNotEndAsDeclared(t *testing.T) {
	for name, test := range map[string]struct {
		want string
		dirs findings.PlacedLogDirs
	}{
		"they end as declared": {"", findings.PlacedLogDirs{}},
		"replicas remain": {"log dir of broker 2 will not be empty. These replicas stay: a-0.", findings.PlacedLogDirs{
			Remaining: []state.TopicPartition{{Topic: "a"}},
		}},
		"unknown replicas": {
			"log dir of broker 2 will not be empty. The snapshot does not have",
			findings.PlacedLogDirs{DrainsUnknownReplicas: true},
		},
		"uneven": {"Log dirs stay uneven on broker 2. ", findings.PlacedLogDirs{Uneven: true}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPlaced()
			p.config.Balance, p.Brokers[1].LogDirs = &config.ClusterBalance{}, test.dirs
			if got := each(p.diagnose(), message); test.want == "" {
				assert.Empty(t, got)
			} else {
				assert.Contains(t, got, test.want)
			}
		})
	}
}

func TestWhenTheBalanceBlockIsSuggested(t *testing.T) {
	for name, test := range map[string]struct {
		edit func(*placed)
		want string
	}{
		"uneven bytes":        {func(*placed) {}, "Brokers will hold between 79 GB and 100 GB"},
		"a gap of a fifth":    {func(p *placed) { p.plan.Brokers[0].After.Bytes = 80 * gb }, ""},
		"as the weights ask":  {func(p *placed) { p.plan.Brokers[0].After.Bytes, p.Brokers[0].Weight = 200*gb, 2 }, ""},
		"it is not eligible":  {func(p *placed) { p.Brokers[0].Eligible = false }, ""},
		"none is eligible":    {func(p *placed) { p.Brokers = make([]findings.PlacedBroker, 4) }, ""},
		"counts stay uneven":  {func(p *placed) { p.EvensReplicaCounts = false }, ""},
		"no replica is added": {func(p *placed) { p.plan.Summary.ReplicasAdded = 0 }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPlaced()
			p.EvensReplicaCounts, p.plan.Summary.ReplicasAdded = true, 1
			for i, size := range []int64{79, 100, 100, 100} {
				p.plan.Brokers[i].After.Bytes = size * gb
			}
			test.edit(p)
			assert.Equal(t, test.want, each(p.diagnose(), summary))
		})
	}
}

func TestALackOfSpacePointsToItsBroker(t *testing.T) {
	p := newPlaced()
	p.Brokers[2].LacksSpaceFor = []string{"a", "b"}
	f := only(t, "balance_out_of_reach", p.diagnose())
	expectLocation(t, f, diag.Limitation, "", line(3))
	got := message(f)
	assert.Contains(t, got, "Broker 3 has too little disk space for its share of 2 topics")
	assert.Contains(t, got, `"a", "b"`)
}

func TestWhichRacksAndSitesAreTooSmall(t *testing.T) {
	domain := func(kind string, replicas int, brokers ...state.BrokerID) findings.Domain {
		return findings.Domain{Kind: kind, Name: "x", Brokers: brokers, RequiredReplicas: replicas}
	}
	type domains = []findings.Domain
	const twice = "Broker 1 will hold 2.0 times as many replicas as a broker in other "
	for name, test := range map[string]struct {
		domains domains
		want    string
	}{
		"a small rack":            {domains{domain("rack", 20, 1)}, twice + "racks"},
		"half as many more":       {domains{domain("rack", 15, 1)}, ""},
		"its broker gets nothing": {domains{domain("rack", 40, 2)}, ""},
		"one of its two grows":    {domains{domain("rack", 40, 1, 2)}, twice + "racks"},
		"the only rack of a site": {domains{domain("site", 20, 1), domain("rack", 20, 1)}, twice + "sites"},
		"the only rack":           {domains{domain("rack", 50, 1, 2, 3, 4)}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPlaced()
			for i := range p.plan.Brokers {
				p.plan.Brokers[i].Before.Replicas, p.plan.Brokers[i].After.Replicas = 10, 10
			}
			p.Domains, p.plan.Brokers[0].After.Replicas, p.plan.Summary.ReplicasAdded = test.domains, 20, 10
			assert.Equal(t, test.want, each(p.diagnose(), summary))
		})
	}
}

func TestMisplacedLeadersPointToTheirPreference(t *testing.T) {
	lines := map[string]diag.Source{"leaders.brokers": line(1), "leaders.racks": line(2), "leaders.sites": line(3)}
	for name, test := range map[string]struct {
		at      int
		leaders config.Leaders
	}{
		"brokers": {1, config.Leaders{Brokers: given.On(1)}},
		"racks":   {2, config.Leaders{Racks: []string{"a"}}},
		"sites":   {3, config.Leaders{Sites: []string{"east"}}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPlaced()
			rules := &config.Topic{Leaders: test.leaders, Lines: lines}
			p.Topics = []findings.PlacedTopic{
				{Name: "a", Rules: rules, WithoutLeaderPlace: []state.TopicPartition{{Topic: "a"}}},
			}
			expectLocation(t, only(t, "leaders_no_replica", p.diagnose()), diag.Limitation, "topic.a", line(test.at))
		})
	}
}

func TestALaggingReplicaCanBeAMoveOnlyIfMovesAreUnread(t *testing.T) {
	p := newPlaced(topicWith("", state.Partition{Replicas: given.On(1, 2), ISR: given.On(1), Leader: 1}),
		topicOfSize("b", 1))
	p.Topics = []findings.PlacedTopic{{Name: "a"}, {Name: "b"}, {Name: "new"}}
	assert.Empty(t, p.diagnose())
	p.live.Unread = []state.Unread{{What: state.PartReassignments}}
	assert.Equal(t, `Moves can be in progress for topic "a"`, each(p.diagnose(), summary))
}

func TestOnlyCopiesCountAsUnknownSizes(t *testing.T) {
	p := newPlaced()
	p.plan.Changes = []plans.Change{{Topic: "a", Assignments: []plans.Assignment{
		{Before: given.On(1), After: given.On(2), Bytes: new(int64(gb))},
		{Before: given.On(1, 2), After: given.On(2, 1)},
		{After: given.On(1)},
	}}}
	assert.Empty(t, p.diagnose())
	p.plan.Changes[0].Assignments[0].Bytes = nil
	assert.Equal(t, "The size of 1 partition to copy is unknown", each(p.diagnose(), summary))
}

func TestSlowCopiesPointToTheBusiestTopic(t *testing.T) {
	p := newPlaced(given.WithWriteRate(topicOfSize("a", 1), 1e6), given.WithWriteRate(topicOfSize("b", 1), 50e6))
	p.SlowCopies = []state.TopicPartition{{Topic: "a"}, {Topic: "b"}}
	f := only(t, "copy_too_slow", p.diagnose())
	assert.Equal(t, plans.Address("topic.b"), f.Address)
	got := message(f)
	assert.Contains(t, got, "a-0, b-0")
	assert.Contains(t, got, "up to 50 MB/s")

	p.config.Apply.BytesPerSecond = 900e6
	got = only(t, "copy_too_slow", p.diagnose()).Detail
	assert.Contains(t, got, "needs 950 MB/s")
	assert.Contains(t, got, "at least 900 MB/s")
}

func TestOnlyThrottlesThatLimitACopyAreNamed(t *testing.T) {
	p := newPlaced()
	for i := range p.live.Brokers {
		p.live.Brokers[i].Config = map[string]state.ConfigValue{
			state.LeaderRate: {Value: "1000000"}, state.FollowerRate: {Value: "2000000"},
		}
	}
	assert.Empty(t, p.diagnose())

	// Broker 3 has no throttle, and broker 9 is not registered.
	p.live.Brokers[2].Config = nil
	p.plan.Brokers = []plans.Broker{
		{ID: 1, BytesOut: gb}, {ID: 2, BytesIn: gb}, {ID: 3, BytesIn: gb}, {ID: 9, BytesOut: gb},
	}
	assert.Equal(t, "1.0 MB/s on broker 1 ("+state.LeaderRate+"), 2.0 MB/s on broker 2 ("+state.FollowerRate+")",
		strings.Split(only(t, "throttles_present", p.diagnose()).Detail, ". ")[0])

	// The throttles of ballast's own moves are no news, and `throttle clear` would leave them.
	p.plan.InFlight = []plans.InFlight{{Target: []state.BrokerID{2}, Removing: []state.BrokerID{1}, Ours: true}}
	assert.Empty(t, withCode("throttles_present", p.diagnose()))
}

func TestWhenTheSpaceForCopiesIsLowOrUnknown(t *testing.T) {
	for name, test := range map[string]struct {
		// The broker has a disk of 1 TB, and so a reserve of 100 GB.
		free, gets int64
		waits      bool
		want       string
	}{
		"the reserve stays free": {free: 400 * gb, gets: 300 * gb},
		"it uses the reserve": {
			free: 400 * gb,
			gets: 301 * gb,
			want: `Topic "a": Low disk space: broker 2 has 400 GB free and gets up to 301 GB more`,
		},
		"it waits for space": {
			free:  400 * gb,
			gets:  gb,
			waits: true,
			want:  `Topic "a": Low disk space: broker 2 has 400 GB free and gets up to 1.0 GB more`,
		},
		"it is full": {
			gets: gb, want: `Topic "a": Low disk space: broker 2 has 0 B free and gets up to 1.0 GB more`,
		},
		"full, but gets no bytes":   {},
		"unknown":                   {free: -1, gets: gb, want: "Unknown free disk space on broker 2"},
		"unknown, but gets nothing": {free: -1},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPlaced()
			p.Brokers[1].Free, p.Brokers[1].WaitsForSpace = test.free, test.waits
			row := &p.plan.Brokers[1]
			row.BytesIn, row.Before.Bytes, row.Peak.Bytes = test.gets, 600*gb, 600*gb+test.gets
			p.plan.Changes = []plans.Change{
				{Topic: "a", Assignments: []plans.Assignment{{Before: given.On(1), After: given.On(2), Bytes: &test.gets}}},
				{Topic: "b", Assignments: []plans.Assignment{{Before: given.On(2), After: given.On(2, 3), Bytes: new(int64)}}},
			}
			assert.Equal(t, test.want, each(p.diagnose(), summary))
		})
	}
}

func TestFixedLogDirsMatterOnlyIfAPlanWouldChooseOne(t *testing.T) {
	for name, test := range map[string]struct {
		added   int
		balance *config.ClusterBalance
		scope   plans.Scope
		matters bool
	}{
		"nothing is copied":      {},
		"a copy":                 {added: 1, matters: true},
		"a balance of disks":     {balance: &config.ClusterBalance{}, matters: true},
		"a balance of traffic":   {balance: &config.ClusterBalance{By: []config.Measure{config.ByNetwork}}},
		"a balance out of scope": {balance: &config.ClusterBalance{}, scope: plans.Only("topic.a")},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPlaced()
			p.plan.Summary.ReplicasAdded, p.config.Balance, p.plan.Scope = test.added, test.balance, test.scope
			assert.Empty(t, p.diagnose())
			p.live.FixedLogDirs = true
			assert.Equal(t, test.matters, each(p.diagnose(), code) == "log_dirs_fixed")
		})
	}
}

func TestOnlyALogDirThatAPlanFillsIsNamed(t *testing.T) {
	p := newPlaced()
	p.plan.Brokers[1].LogDirs = []plans.LogDir{
		{Path: "/filled", TotalBytes: 1000, UsedBefore: 500, UsedAfter: 901},
		{Path: "/roomy", TotalBytes: 1000, UsedBefore: 500, UsedAfter: 900},
		{Path: "/unchanged", TotalBytes: 1000, UsedBefore: 950, UsedAfter: 950},
		{Path: "/relieved", TotalBytes: 1000, UsedBefore: 990, UsedAfter: 950},
		{Path: "/unknown", UsedAfter: 950},
	}
	got := message(only(t, "log_dir_nearly_full", p.diagnose()))
	assert.Contains(t, got, `1 log dir will be nearly full`)
	assert.Contains(t, got, `"/filled" of broker 2 (99 B free)`)
}

func TestOneWarningNamesAllFilledLogDirsFullestFirst(t *testing.T) {
	p := newPlaced()
	p.plan.Brokers, p.Brokers = nil, make([]findings.PlacedBroker, 30)
	for id := state.BrokerID(1); id <= 30; id++ {
		dir := plans.LogDir{Path: "/data", TotalBytes: 1000, UsedBefore: 500, UsedAfter: 900 + int64(id)}
		p.plan.Brokers = append(p.plan.Brokers, plans.Broker{ID: id, LogDirs: []plans.LogDir{dir}})
	}
	got := only(t, "log_dir_nearly_full", p.diagnose())
	assert.Equal(t, "30 log dirs will be nearly full", got.Summary)
	assert.Regexp(t, `^"/data" of broker 30 \(70 B free\), "/data" of broker 29 `, got.Detail)
	assert.Equal(t, 30, strings.Count(got.Detail, `"/data"`))
}

func TestLowDiskSpaceIsAConsequenceOfTheTopicsThatAreCopiedThere(t *testing.T) {
	p := newPlaced(topic("a", "", given.On(1)), topic("b", "", given.On(1)))
	p.plan.Changes = []plans.Change{
		{
			Topic:       "a",
			Action:      plans.Update,
			Assignments: []plans.Assignment{{Before: given.On(1), After: given.On(2), Bytes: new(int64(400 * gb))}},
		},
		{
			Topic:       "b",
			Action:      plans.Update,
			Assignments: []plans.Assignment{{Before: given.On(1), After: given.On(3), Bytes: new(int64(gb))}},
		},
	}
	p.plan.Brokers[1].BytesIn, p.plan.Brokers[1].Peak.Bytes = 400*gb, 400*gb
	p.plan.Brokers[2].BytesIn, p.plan.Brokers[2].Peak.Bytes = gb, gb
	expectLocation(t, only(t, "disk_headroom", p.diagnose()), diag.Risky, "topic.a", diag.Source{})
}

func TestTopicsThatFillADiskShareOneWarningAndEachHasTheRisk(t *testing.T) {
	p := newPlaced()
	for _, name := range []string{"a", "b", "c"} {
		copies := []plans.Assignment{{Before: given.On(1), After: given.On(2), Bytes: new(int64(120 * gb))}}
		p.plan.Changes = append(p.plan.Changes, plans.Change{Topic: name, Assignments: copies})
	}
	p.plan.Brokers[1].BytesIn, p.plan.Brokers[1].Peak.Bytes = 360*gb, 360*gb
	f := only(t, "disk_headroom", p.diagnose())
	got := message(f)
	assert.Contains(t, got, "Low disk space: broker 2")
	assert.Contains(t, got, `topics "a", "b", "c"`)
	p.plan.AddFindings([]diag.Diagnostic{f.Warning()}, p.config.IgnoredWarnings)
	for _, change := range p.plan.Changes {
		assert.Len(t, change.Risks, 1)
	}
}
