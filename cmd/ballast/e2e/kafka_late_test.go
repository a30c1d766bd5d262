package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

func TestLateBrokersOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := newStoryOn(t, realkafka.Options{Brokers: 3, Racks: 1, Version: realkafka.DefaultVersion, LateBrokers: true})
	s.run("metadata is held back", heldMetadataHidesNothing)
	s.run("thread counts", anUnsafeThreadCountIsUndone)
}

// declareVia writes a configuration whose only bootstrap address is that of one broker.
func (s *story) declareVia(id state.BrokerID, hcl string) {
	hcl += fmt.Sprintf("\ncluster \"lab\" { bootstrap = [%q] }\n", s.kafka.Address(id))
	if err := os.WriteFile(filepath.Join(s.dir, "main.hcl"), []byte(hcl), 0o600); err != nil {
		s.Fatal(err)
	}
}

func heldMetadataHidesNothing(t *testing.T, s *story) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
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
		check(err)
		check(errs[0])
	}
	shownBy := func(id state.BrokerID) string {
		values, errs := client.ConfigsFrom(t.Context(), id, orders, []string{state.RetentionMs})
		check(errs[0])
		return values[0][state.RetentionMs].Value
	}
	// A fetch that has already passed the proxy can still bring a change, so hold waits.
	hold := func(ids ...state.BrokerID) (release func()) {
		release = s.kafka.HoldMetadata(ids...)
		wait.Until(t, "the brokers to fall behind", func() bool { return s.kafka.AreBehind(t.Context(), ids...) })
		return release
	}
	const sixtyDaysMs = "5184000000"
	declare("1d")
	s.ballast(exitDone, "apply", "-auto-approve")
	s.ballast(exitDone, "drift")

	release2 := hold(2)
	setByHand(thirtyDaysMs)
	for range 8 { // Without a barrier, a third of the runs would ask broker 2.
		if out := s.ballast(exitChanges, "drift"); strings.Contains(out, "Cannot read") {
			t.Errorf("one late broker causes a warning:\n%s", out)
		}
	}
	declare("7d")
	s.ballast(exitError, "apply", "-auto-approve")
	if got := shownBy(2); got != oneDayMs {
		t.Fatalf("broker 2 shows %s, so it was not late", got)
	}

	releaseOthers := hold(1, 3)
	setByHand(sixtyDaysMs)
	client.SetBarrier()
	if client.AwaitBarrier(t.Context(), 3*time.Second) {
		t.Error("a broker passes the barrier although all are held")
	}
	snap, err := client.Snapshot(t.Context())
	if check(err); snap.WhyBehind() == "" {
		t.Errorf("the snapshot does not say that it is behind: %+v", snap.Unread)
	}
	s.ballast(exitDone, "status")
	release2()
	defer releaseOthers()
	declare("45d")
	if out := s.ballast(exitError, "apply", "-auto-approve"); !strings.Contains(out, "60 days") {
		t.Errorf("apply does not see the raise:\n%s", out)
	}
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
	if out := s.ballast(exitError, "apply", "-auto-approve"); !strings.Contains(out, "server.properties") {
		t.Errorf("the refusal does not say where the count belongs:\n%s", out)
	}

	for _, count := range []string{"4", "8"} {
		byHand := state.AlterConfigs{
			Resource: state.ConfigResource{Type: state.BrokerResource},
			Changes:  []state.ConfigChange{{Name: fetchers, Value: &count}},
		}
		errs, err := s.client.AlterConfigs(t.Context(), []state.AlterConfigs{byHand})
		if err := errors.Join(append(errs, err)...); err != nil {
			t.Fatal(err)
		}
		await(fetchers, count, 1, 2, 3)
	}
	s.ballast(exitChanges, "check", "-without-broker", "3")
	if err := errors.Join(s.kafka.Kill(3), s.kafka.Restart(3)); err != nil {
		t.Fatal(err)
	}
	await(fetchers, "1", 3)
	if out := s.ballast(exitDone, "status"); !strings.Contains(out, "No broker default is in effect on broker 3") {
		t.Errorf("status does not report broker 3:\n%s", out)
	}
	for _, count := range []int{4, 2} {
		declare(count)
		s.ballast(exitDone, "apply", "-auto-approve")
	}
	await("log.retention.ms", thirtyDaysMs, 3)
	s.ballast(exitDone, "check", "-without-broker", "3")
}
