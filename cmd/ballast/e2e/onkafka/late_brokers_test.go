package onkafka

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

const (
	fetchers     = "num.replica.fetchers"
	oneDayMs     = "86400000"
	thirtyDaysMs = "2592000000"
)

func TestLateBrokersOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := newStoryOn(t, realkafka.Options{Brokers: 3, Racks: 1, Version: realkafka.DefaultVersion, LateBrokers: true})
	s.run("metadata is held back", blockedMetadataHidesNothing)
	s.run("thread counts", anUnsafeThreadCountIsUndone)
	s.run("a broker is cut off", noWriteWaitsInABrokerThatIsCutOff)
}

// declareVia writes a configuration whose only bootstrap address is that of one broker.
func (s *story) declareVia(id state.BrokerID, hcl string) {
	hcl += localJournalBlock + fmt.Sprintf("cluster \"lab\" { bootstrap = [%q] }\n", s.kafka.Address(id))
	require.NoError(s, os.WriteFile(filepath.Join(s.dir, "main.hcl"), []byte(hcl), 0o600))
}

func blockedMetadataHidesNothing(t *testing.T, s *story) {
	declare := func(retention string) {
		s.declareVia(2, `topic "orders" {
  partitions         = 1
  replication_factor = 3
  config             = { "retention.ms" = "`+retention+`" }
}`)
	}
	client := s.client
	orders := []state.ConfigResource{{Type: state.TopicResource, Name: "orders"}}
	setByHand := func(retention string) {
		changes := []state.ConfigChange{{Name: state.RetentionMs, Value: &retention}}
		errs, err := client.AlterConfigs(t.Context(), []state.AlterConfigs{{Resource: orders[0], Changes: changes}})
		require.NoError(t, err)
		require.NoError(t, errs[0])
	}
	shownBy := func(id state.BrokerID) string {
		values, errs := client.ConfigsFrom(t.Context(), id, orders, []string{state.RetentionMs})
		require.NoError(t, errs[0])
		return values[0][state.RetentionMs].Value
	}
	// A fetch that has already passed the proxy can still bring a change, so hold waits.
	blockMetadata := func(ids ...state.BrokerID) (release func()) {
		release = s.kafka.BlockMetadata(ids...)
		wait.Until(t, "the brokers to fall behind", func() bool { return s.kafka.AreBehind(t.Context(), ids...) })
		return release
	}
	const sixtyDaysMs = "5184000000"
	declare("1d")
	s.ballast(exitDone, "apply", "-auto-approve")
	s.ballast(exitDone, "drift")

	release2 := blockMetadata(2)
	setByHand(thirtyDaysMs)
	for range 8 { // Without a barrier, a third of the runs would ask broker 2.
		assert.NotContains(t, s.ballast(exitChanges, "drift"), "Cannot read", "one late broker causes a warning")
	}
	declare("7d")
	s.ballast(exitError, "apply", "-auto-approve")
	require.Equal(t, oneDayMs, shownBy(2), "broker 2 is late")

	releaseOthers := blockMetadata(1, 3)
	setByHand(sixtyDaysMs)
	client.SetBarrier()
	assert.False(t, client.AwaitBarrier(t.Context(), 3*time.Second), "a broker passes the barrier although all are held")
	snap, err := client.Snapshot(t.Context())
	require.NoError(t, err)
	assert.NotEmpty(t, snap.WhyBehind(), "the snapshot does not say that it is behind")
	s.ballast(exitDone, "status")
	release2()
	defer releaseOthers()
	declare("45d")
	assert.Contains(t, s.ballast(exitError, "apply", "-auto-approve"), "60 days", "apply does not see the raise")
}

func noWriteWaitsInABrokerThatIsCutOff(t *testing.T, s *story) {
	abandonWrite(t, s, s.kafka.CutFromController(2))
}

// The broker still reaches the former leader of the quorum, which responds to reads, but cannot accept writes.
func TestAQuorumWithoutAMajorityOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := newStoryOn(t, realkafka.Options{Brokers: 2, Racks: 1, Controllers: 3, Version: realkafka.DefaultVersion})
	wait.Until(t, "a first write", func() bool { return s.setRate(t.Context(), state.FollowerRate, "1") == nil })
	followers := s.kafka.Followers(t.Context())
	require.Len(t, followers, 2)
	for _, id := range followers {
		require.NoError(t, s.kafka.Pause(id))
	}
	wait.Until(t, "the leader to resign", func() bool {
		impatient, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		return s.kafka.Followers(impatient) == nil
	})
	abandonWrite(t, s, func() {
		for _, id := range followers {
			require.NoError(t, s.kafka.Resume(id))
		}
	})
}

var secondBroker = state.ConfigResource{Type: state.BrokerResource, Name: "2"}

// setRate sets a throttle rate of broker 2, through that broker.
func (s *story) setRate(ctx context.Context, key, rate string) error {
	changes := []state.ConfigChange{{Name: key, Value: &rate}}
	errs, err := s.client.AlterConfigs(ctx, []state.AlterConfigs{{Resource: secondBroker, Changes: changes}})
	return errors.Join(append(errs, err)...)
}

// abandonWrite gives up on a write during a fault, as an interrupted run does. Broker 2 must not deliver that write
// once heal has ended the fault.
func abandonWrite(t *testing.T, s *story, heal func()) {
	set := func(ctx context.Context, key string) error { return s.setRate(ctx, key, "1000") }
	isSet := func(key string) bool {
		values, _ := s.client.ConfigsFrom(t.Context(), 2, []state.ConfigResource{secondBroker}, []string{key})
		return values[0][key].Value == "1000"
	}
	impatient, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	require.Error(t, set(impatient, state.LeaderRate))
	heal()

	// A broker forwards requests in order, so the first write would arrive before this one.
	wait.Until(t, "a later write", func() bool { return set(t.Context(), state.FollowerRate) == nil })
	wait.Until(t, "broker 2 to show it", func() bool { return isSet(state.FollowerRate) })
	assert.False(t, isSet(state.LeaderRate), "the abandoned write has arrived")
}

// anUnsafeThreadCountIsUndone starts from a cluster in which one broker has restarted and ignores all defaults. That
// broker refuses the first step back, and the others refuse to skip it.
func anUnsafeThreadCountIsUndone(t *testing.T, s *story) {
	shownBy := func(id state.BrokerID, key string) string {
		own := []state.ConfigResource{{Type: state.BrokerResource, Name: fmt.Sprint(id)}}
		values, _ := s.client.ConfigsFrom(t.Context(), id, own, []string{key})
		return values[0][key].Value
	}
	await := func(key, value string, ids ...state.BrokerID) {
		for _, id := range ids {
			wait.Until(t, fmt.Sprintf("broker %d has %s = %s", id, key, value), func() bool { return shownBy(id, key) == value })
		}
	}
	declare := func(count int) {
		s.declareVia(1, fmt.Sprintf(`broker_defaults {
  config = { "min.insync.replicas" = 1, "log.retention.ms" = "30d", %q = %d }
}`, fetchers, count))
	}
	declare(2)
	s.ballast(exitDone, "apply", "-auto-approve")
	declare(4)
	out := s.ballast(exitError, "apply", "-auto-approve")
	assert.Contains(t, out, "server.properties", "the refusal does not say where the count belongs")

	for _, count := range []string{"4", "8"} {
		byHand := state.AlterConfigs{
			Resource: state.ConfigResource{Type: state.BrokerResource},
			Changes:  []state.ConfigChange{{Name: fetchers, Value: &count}},
		}
		errs, err := s.client.AlterConfigs(t.Context(), []state.AlterConfigs{byHand})
		require.NoError(t, errors.Join(append(errs, err)...))
		await(fetchers, count, 1, 2, 3)
	}
	s.ballast(exitChanges, "check", "-without-broker", "3")
	require.NoError(t, errors.Join(s.kafka.Kill(3), s.kafka.Restart(3)))
	await(fetchers, "1", 3)
	out = s.ballast(exitDone, "status")
	assert.Contains(t, out, "No broker default is in effect on broker 3", "status does not report broker 3")
	for _, count := range []int{4, 2} {
		declare(count)
		s.ballast(exitDone, "apply", "-auto-approve")
	}
	await("log.retention.ms", thirtyDaysMs, 3)
	s.ballast(exitDone, "check", "-without-broker", "3")
}
