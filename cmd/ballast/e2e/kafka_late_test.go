package e2e

import (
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
	realkafka.RequireAll(t)
	s := newStoryOn(t, realkafka.Options{Brokers: 3, Racks: 1, Version: realkafka.DefaultVersion, LateBrokers: true})
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	declare := func(retention string) {
		check(os.WriteFile(filepath.Join(s.dir, "main.hcl"), []byte(`
cluster "lab" { bootstrap = ["`+s.kafka.Address(2)+`"] }
topic "orders" {
  partitions         = 1
  replication_factor = 3
  config             = { "retention.ms" = "`+retention+`" }
}`), 0o600))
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
