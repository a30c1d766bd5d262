package check_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/config/diag"
	"ballast/state"
	"ballast/test/given"
	"ballast/workflow/report/check"
)

// scenario is the input of one check. It starts with brokers 1 and 2 in rack a, and 3 and 4 in rack
// b. Its only partition is on brokers 1, 2 and 3, with a min ISR of 2.
type scenario struct {
	check.Observation
	check.Options
	partition *state.Partition
}

func newScenario() *scenario {
	s := &scenario{}
	orders := given.Topic("orders", given.On(1, 2, 3))
	orders.Config[state.MinISRConfig] = state.ConfigValue{Value: "2"}
	s.Snapshot = given.ClusterInRacks("a a b b", orders)
	s.partition = &s.Snapshot.Topics[0].Partitions[0]
	return s
}

// An edit changes the cluster or the options of a scenario.
type edit func(*scenario)

func stop(list ...state.BrokerID) edit   { return func(s *scenario) { s.WithoutBrokers = list } }
func stopRack(rack string) edit          { return func(s *scenario) { s.WithoutRacks = []string{rack} } }
func accept(glob string) edit            { return func(s *scenario) { s.Accept = []string{glob} } }
func on(list ...state.BrokerID) edit     { return func(s *scenario) { s.partition.Replicas = list } }
func isr(list ...state.BrokerID) edit    { return func(s *scenario) { s.partition.ISR = list } }
func adding(list ...state.BrokerID) edit { return func(s *scenario) { s.partition.Adding = list } }
func down(id state.BrokerID) edit        { return func(s *scenario) { s.Snapshot.Broker(id).Alive = false } }

func dead(id state.BrokerID) edit {
	return func(s *scenario) { s.Config = &config.Desired{Brokers: []config.Broker{{ID: id, Dead: true}}} }
}

func unread(what state.Part, name string) edit {
	return func(s *scenario) { s.Snapshot.Unread = []state.Unread{{What: what, Name: name}} }
}

// unreadBecause adds a part that could not be read for a cause.
func unreadBecause(cause state.Cause, what state.Part, name string) edit {
	return func(s *scenario) {
		s.Snapshot.Unread = append(s.Snapshot.Unread, state.Unread{What: what, Name: name, Cause: cause})
	}
}

// defaults gives each broker its own default of a config, which the topic inherits.
func defaults(key string, values ...string) edit {
	return func(s *scenario) {
		for i, value := range values {
			s.Snapshot.Brokers[i].Config = map[string]state.ConfigValue{key: {Value: value, Source: state.SourceStatic}}
		}
		s.Snapshot.AssumeHighestMinISR()
	}
}

func hosted(s *scenario) { s.Config = &config.Desired{Cluster: config.Cluster{Hosted: true}} }

func votersFail(err error) edit {
	return func(s *scenario) { s.Snapshot.AddUnread(state.NewUnread(state.PartQuorum, "", err)) }
}

func voters(caughtUp bool, list ...state.BrokerID) edit {
	return func(s *scenario) {
		for _, id := range list {
			s.Snapshot.Voters = append(s.Snapshot.Voters, state.Voter{ID: id, CaughtUp: caughtUp})
		}
	}
}

func TestReasons(t *testing.T) {
	claim := func(name, want string, edits ...edit) {
		t.Helper()
		s := newScenario()
		for _, change := range edits {
			change(s)
		}
		r, err := check.Make(s.Observation, s.Options)
		require.NoError(t, err, name)
		var codes []string
		for _, f := range r.Reasons {
			codes = append(codes, string(f.Code))
		}
		assert.Equal(t, want, strings.Join(codes, " "), name)
		assert.Equal(t, want == "", r.OK, "%s: %q", name, want)
	}
	claim("healthy", "")
	claim("one of three stops", "", stop(1))
	claim("two of three stop", "cannot_survive", stopRack("a"))
	claim("a replica lags", "lagging", isr(1, 2))
	claim("a replica lags and another stops", "would_be_under_min_isr lagging", isr(1, 2), stop(1), accept("*"))
	claim("too few in sync", "under_min_isr lagging", isr(1))
	claim("a disk has failed", "lagging", func(s *scenario) { s.partition.Offline = given.On(3) })
	claim("no leader", "offline", func(s *scenario) { s.partition.Leader = state.NoLeader })

	claim("one replica is writable", "", on(1), isr(1), stop(2))
	claim("but not before Kafka 3.7", "too_few_replicas", on(1), isr(1), func(s *scenario) {
		s.Snapshot.MinISRCapped = new(false)
	})
	claim("the only replica stops", "cannot_survive", on(1), isr(1), stop(1), accept("other"))
	claim("that is accepted", "", on(1), isr(1), stop(1), accept("ord*"))
	claim("as many replicas as min ISR", "cannot_survive", on(1, 2), isr(1, 2), stop(2))
	claim("accepting hides no other failure", "would_be_offline", down(3), dead(3), stopRack("a"), accept("*"))
	claim("a copy does not lag", "", on(1, 2, 3, 4), adding(4), stop(1))
	claim("but it counts for min ISR", "under_min_isr", on(1, 4), isr(1), adding(4))

	claim("another broker is down", "broker_down", on(1, 2, 3, 4), down(4), stop(1))
	claim("it is declared dead", "", on(1, 2, 3, 4), down(4), dead(4), stop(1))
	claim("a dead broker is not rebuilt", "broker_not_rebuilt", down(3), dead(3), isr(1, 2))
	claim("it is still listed as alive", "broker_not_rebuilt", unread("log_dirs", "3"), dead(3))
	claim("its rebuild is in progress", "broker_not_rebuilt", on(1, 2, 4, 3), adding(4), isr(1, 2), down(3), dead(3))
	claim("it is rebuilt", "", down(4), dead(4))
	claim("it has no replicas", "", down(4), stop(1))
	claim("but it is a voter", "quorum_lost", voters(true, 1, 2, 4), down(4), stop(1))
	claim("the broker itself is down", "", down(3), isr(1, 2), stop(3))
	claim("a broker is silent", "broker_silent", unread("log_dirs", "3"), stop(1))
	claim("it cannot be reached", "broker_silent", unreadBecause(state.CauseUnreachable, state.PartLogDirs, "3"))
	claim("it is no longer listed", "broker_silent", unreadBecause(state.CauseDown, state.PartLogDirs, "3"))
	claim("it refuses, and so it runs", "unknown", unreadBecause(state.CauseUnauthorized, state.PartLogDirs, "3"))
	claim("the silent broker stops", "", unread("log_dirs", "3"), stop(3))
	claim("the refusing broker stops", "unknown", unreadBecause(state.CauseUnauthorized, state.PartLogDirs, "3"), stop(3))
	claim("a silent broker stops with hidden topics", "unknown", unread("log_dirs", "3"),
		unreadBecause("", state.PartReplicas, "3"), stop(3))
	claim("a silent broker disagrees", "broker_silent unknown", unread("log_dirs", "3"),
		unreadBecause("", state.PartMetadata, "3"))
	claim("a topic is named like a silent broker", "broker_silent unknown", unread("log_dirs", "3"),
		unreadBecause("", state.PartTopic, "3"))
	claim("a broker that responds is not dead", "", dead(3), stop(1))
	claim("a dead broker is still listed in sync", "would_be_under_min_isr", unread("log_dirs", "3"), dead(3), stop(1))

	unsafeThreads := func(s *scenario) {
		s.Snapshot.Broker(1).ThreadPools = map[string]state.ThreadPoolSize{"num.io.threads": {Static: 8, Default: 32, Running: 32}}
		s.Snapshot.Broker(2).ThreadPools = map[string]state.ThreadPoolSize{"num.io.threads": {Static: 16, Default: 32, Running: 32}}
	}
	claim("a thread count is unsafe, and nothing stops", "", unsafeThreads)
	claim("its broker stops", "restart_drops_defaults", unsafeThreads, stop(1))
	claim("a broker with more threads stops", "", unsafeThreads, stop(2))
	claim("a broker with unknown threads stops", "restart_drops_defaults", unsafeThreads, stop(3))

	lacksConfigs := unreadBecause(state.CauseTimeout, state.PartBrokerConfig, "4")
	claim("a broker's configs are unread", "unknown", lacksConfigs)
	claim("they are denied", "unknown", unreadBecause(state.CauseUnauthorized, state.PartBrokerConfig, "4"), stop(1))
	claim("that broker stops", "", lacksConfigs, stop(4))
	claim("that broker is down", "", lacksConfigs, down(4), stop(1))
	claim("the cluster is hosted", "", lacksConfigs, hosted, stop(1))

	short := func(s *scenario) { s.partition.Short = given.On(2) }
	keepsAnHour := defaults(state.RetentionMsDefault, "604800000", "3600000", "604800000", "604800000")
	consent := func(s *scenario) {
		allowed := config.Consent{Values: map[string]*string{state.RetentionMs: new("3600000")}}
		s.Config = &config.Desired{Topics: []config.Topic{{Name: "orders", AllowDataLoss: allowed}}}
	}
	claim("the successor is short", "would_lose_records", short, stop(1))
	claim("the successor may be short", "unknown", func(s *scenario) { s.partition.MaybeShort = given.On(2) }, stop(1))
	claim("only a later replica is short", "", short, on(1, 3, 2), stop(1))
	claim("the short replica stops", "", short, stop(2))
	claim("a glob accepts no loss", "would_lose_records", short, stop(1), accept("ord*"))
	claim("the topic's name does", "", short, stop(1), accept("orders"))
	claim("the successor keeps fewer records", "would_lose_records", keepsAnHour, stop(1))
	claim("it stops too, and leads in between", "would_lose_records", keepsAnHour, on(1, 2, 3, 4), isr(1, 2, 3, 4), stop(1, 2))
	claim("the files consent to that", "", keepsAnHour, consent, stop(1))
	claim("a short replica has no consent", "would_lose_records", keepsAnHour, short, consent, stop(1))

	minISRs := func(values ...string) edit { return defaults(state.MinISRConfig, values...) }
	claim("the leader asks for less than others", "lagging", minISRs("2", "3", "3", "3"), isr(1, 2))
	claim("the leader asks for more", "under_min_isr lagging", minISRs("3", "2", "2", "2"), isr(1, 2))
	claim("the successor asks for less", "", minISRs("3", "2", "3", "3"), stop(1))
	claim("the successor asks for more", "cannot_survive", minISRs("2", "3", "2", "2"), stop(1))
	claim("the leader that stays asks for less", "", minISRs("2", "3", "3", "3"), stop(3))

	claim("configs are unknown", "unknown", func(s *scenario) { s.Snapshot.Topics[0].Config = nil })
	claim("topics are hidden", "unknown", unread("replicas", "1"))
	claim("brokers disagree", "unknown", unread("metadata", "1"))
	claim("the quorum is unknown", "unknown", votersFail(errors.New("no response")))
	claim("the quorum is refused", "unknown", votersFail(state.ErrClosedOnRequest))
	claim("a hosted cluster hides its quorum", "", hosted, votersFail(state.ErrClosedOnRequest))
	claim("a hosted cluster does not respond", "unknown", hosted, votersFail(errors.New("no response")))
	claim("an unknown id can be a controller", "unknown", votersFail(errors.New("no response")), stop(9))
	claim("or a broker that is down", "unknown", unread(state.PartFencedBrokers, ""), stop(9))
	claim("quotas decide nothing", "", unread(state.Quotas.Part(), ""))

	claim("one of three voters stops", "", voters(true, 1, 2, 4), stop(1))
	claim("another voter is dead", "quorum_lost", voters(true, 1, 2, 4), down(4), dead(4), stop(1))
	claim("another controller lags", "quorum_lost", voters(true, 7, 8), voters(false, 9), stop(7))
	claim("an unregistered broker keeps its vote", "voter_down", voters(true, 1, 2), voters(false, 9))
	claim("the quorum survives the stop anyway", "", voters(true, 7, 8), voters(false, 9), stop(1))
	claim("half is not a majority", "quorum_lost", voters(true, 1, 2), stop(1))
}

func TestTheNextReplicaInSyncTakesOver(t *testing.T) {
	s := newScenario()
	s.partition.ISR = given.On(3, 1)
	r, err := check.Make(s.Observation, check.Options{WithoutBrokers: given.On(1)})
	require.NoError(t, err)
	assert.Equal(t, []check.LeaderChange{{Broker: 3, Rack: "b", After: 1}}, r.Leaders)
}

func TestATypoIsNotSafeToStop(t *testing.T) {
	for _, typo := range []edit{stop(9), stopRack("c"), stopRack("")} {
		s := newScenario()
		typo(s)
		_, err := check.Make(s.Observation, s.Options)
		require.Error(t, err)
	}
}

func TestASiteStopsOnlyIfItsBrokersAreKnown(t *testing.T) {
	sites := config.Sites{
		{Name: "east", Racks: []string{"a"}},
		{Name: "north", Racks: []string{"c"}},
		{Name: "west", Racks: []string{"b"}},
	}
	for site, want := range map[string]string{
		"west": "[3 4]", "north": "no broker is known to be in site", "south": `Its sites: "east", "north", "west"`,
	} {
		t.Run(site, func(t *testing.T) {
			r, err := check.Make(newScenario().Observation, check.Options{
				WithoutSites: []string{site}, Config: &config.Desired{Sites: sites},
			})
			got := fmt.Sprint(err)
			if err == nil {
				got = fmt.Sprint(r.Without)
			}
			assert.Contains(t, got, want)
		})
	}
}

func TestABrokerInNoSitePreventsTheCheckOfASiteOnlyWhileItIsUp(t *testing.T) {
	sites := config.Sites{{Name: "east", Racks: []string{"a"}}, {Name: "west", Racks: []string{"b"}}}
	for _, isUp := range []bool{true, false} {
		t.Run(fmt.Sprintf("isUp=%v", isUp), func(t *testing.T) {
			s := newScenario()
			s.Snapshot.Broker(1).Rack = ""
			if !isUp {
				down(1)(s)
			}
			_, err := check.Make(s.Observation, check.Options{
				WithoutSites: []string{"west"}, Config: &config.Desired{Sites: sites},
			})
			assert.Equal(t, err != nil, isUp, "%v", err)
			if isUp {
				require.ErrorContains(t, err, "broker 1 has no known site")
			}
		})
	}
}

func TestWaitingCannotAddReplicas(t *testing.T) {
	s := newScenario()
	s.Snapshot.MinISRCapped = new(false)
	on(1)(s)
	isr(1)(s)
	r, _ := check.Make(s.Observation, s.Options)
	assert.True(t, r.FailsPermanently())
	assert.Contains(t, r.Reasons[0].Detail, "-accept")
	accept("orders")(s)
	r, _ = check.Make(s.Observation, s.Options)
	assert.True(t, r.OK)
}

func TestAStoppedEmptyBrokerCanBeUnregistered(t *testing.T) {
	s := newScenario()
	down(4)(s)
	r, _ := check.Make(s.Observation, s.Options)
	assert.Contains(t, r.Warnings[0].Detail, "kafka-cluster unregister")
	ignoring := &config.Desired{IgnoredWarnings: config.IgnoredWarnings{diag.Code(check.BrokerEmpty): nil}}
	for name, o := range map[string]check.Options{
		"the warning is ignored":    {Config: ignoring},
		"the broker is asked about": {WithoutBrokers: given.On(4)},
	} {
		t.Run(name, func(t *testing.T) {
			r, _ := check.Make(s.Observation, o)
			assert.Empty(t, r.Warnings)
		})
	}
}

func TestWhatDoesNotFailACheckIsAWarning(t *testing.T) {
	for name, test := range map[string]struct {
		edits   []edit
		code    check.Code
		summary string
	}{
		"an empty broker":    {[]edit{down(4)}, check.BrokerEmpty, "Broker 4 is down"},
		"a dead broker":      {[]edit{down(3), dead(3), stop(4)}, check.NotRebuilt, "dead broker 3"},
		"an accepted outage": {[]edit{on(1), isr(1), stop(1), accept("orders")}, check.Accepted, "1 accepted partition"},
		"unread quotas":      {[]edit{unread(state.Quotas.Part(), "")}, check.Unknown, "Cannot read"},
		"a snapshot": {
			[]edit{func(s *scenario) { s.FromFile = true }},
			check.Unknown,
			"does not show the KRaft quorum",
		},
		"racks of controllers": {
			[]edit{voters(true, 7, 8, 9), stopRack("b")},
			check.Unknown,
			"racks of these controllers: 7, 8, 9",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario()
			for _, change := range test.edits {
				change(s)
			}
			r, err := check.Make(s.Observation, s.Options)
			require.NoError(t, err)
			assert.True(t, r.OK)
			require.Len(t, r.Warnings, 1)
			assert.Equal(t, test.code, r.Warnings[0].Code)
			assert.Contains(t, r.Warnings[0].Summary, test.summary)
		})
	}
}

func TestACheckSaysWhyItGotNoResponse(t *testing.T) {
	s := newScenario()
	s.Snapshot.Unread = []state.Unread{{What: state.PartLogDirs, Name: "3", Reason: "no route"}}
	silent, err := check.Make(s.Observation, s.Options)
	require.NoError(t, err)
	unreadable := check.Unreadable("abc", time.Time{}, s.Options, errors.New("no route"))
	for code, r := range map[check.Code]*check.Report{check.BrokerSilent: silent, check.Unknown: unreadable} {
		t.Run(string(code), func(t *testing.T) {
			assert.False(t, r.OK)
			require.Len(t, r.Reasons, 1)
			assert.Equal(t, code, r.Reasons[0].Code)
			assert.Contains(t, r.Reasons[0].Detail, "no route")
		})
	}
}

func TestANodeIsRemovableOnlyIfTheSnapshotHasTheVoters(t *testing.T) {
	for _, hasVoters := range []bool{true, false} {
		t.Run(fmt.Sprintf("hasVoters=%v", hasVoters), func(t *testing.T) {
			s := newScenario()
			s.FromFile = true
			stop(4)(s)
			if hasVoters {
				voters(true, 7, 8, 9)(s)
			}
			r, err := check.Make(s.Observation, s.Options)
			require.NoError(t, err)
			assert.True(t, r.OK)
			assert.Equal(t, hasVoters, r.Removable)
		})
	}
}

func TestANodeIsNotRemovableIfTheClusterMayHideItsQuorum(t *testing.T) {
	lacks := func(api state.API) edit { return func(s *scenario) { s.Snapshot.MarkNotOffered(api) } }
	noQuorum := lacks(state.DescribeQuorumAPI)
	for name, test := range map[string]struct {
		edits     []edit
		removable bool
	}{
		"hosted, and refuses the request": {[]edit{hosted, votersFail(state.ErrClosedOnRequest)}, false},
		"hosted, and lacks the request":   {[]edit{hosted, noQuorum}, false},
		"lacks other requests, too":       {[]edit{noQuorum, lacks(state.DescribeLogDirsAPI)}, false},
		"hosted, and shows its voters":    {[]edit{hosted, voters(true, 7, 8, 9)}, true},
		"uses ZooKeeper":                  {[]edit{noQuorum}, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario()
			stop(4)(s)
			for _, change := range test.edits {
				change(s)
			}
			r, err := check.Make(s.Observation, s.Options)
			require.NoError(t, err)
			assert.True(t, r.OK)
			assert.Equal(t, test.removable, r.Removable)
		})
	}
}
