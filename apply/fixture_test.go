package apply

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// The files *_unit_test.go test one condition per case. Whole runs cannot do that, because
// the checks back each other up: if one is missing, the next one often hides it.

// fixture is a run on brokers 1 to 5 and the topic "orders", whose min ISR is 2.
type fixture struct {
	*run
	t      *testing.T
	stub   *stubCluster
	orders *state.Topic
	events []Event
}

var (
	orders0      = state.TopicPartition{Topic: "orders"}
	ordersMinISR = temporary.MinISRKey("orders")
)

// newFixture takes the partitions of "orders" in the form of parsePartition.
func newFixture(t *testing.T, partitions ...string) *fixture {
	live := &state.Snapshot{Topics: []state.Topic{{Name: "orders", ID: "first", Config: map[string]state.ConfigValue{}}}}
	for _, id := range parseBrokers("1,2,3,4,5") {
		live.Brokers = append(live.Brokers, state.Broker{ID: id, Alive: true,
			LogDirs: []state.LogDir{{Path: "/a", Usable: state.KnownSize(1000)}},
			Config:  map[string]state.ConfigValue{state.MinISRConfig: {Value: "2"}}})
	}
	f := &fixture{t: t, stub: &stubCluster{live: live, now: time.Unix(1e9, 0)}, orders: &live.Topics[0]}
	f.setPartitions(partitions...)
	f.setConfig(state.MinISRConfig, "2")
	s := newSession(t.Context(), Env{Cluster: f.stub, Clock: f.stub, Journal: journal.Open(discardLog{}, "")})
	t.Cleanup(s.end)
	s.Events = func(e Event) { f.events = append(f.events, e) }
	s.view = newView(live, f.stub.now)
	f.run = newRun(s, Options{Plan: &plans.Plan{Apply: config.DefaultApply()}})
	return f
}

func parseBrokers(list string) (ids []state.BrokerID) {
	for id := range strings.FieldsSeq(strings.ReplaceAll(list, ",", " ")) {
		ids = append(ids, state.BrokerID(config.IntValue(id)))
	}
	return ids
}

// parsePartition reads replicas and other lists, such as "1,2,3 isr=1,2 adding=3". By default
// all replicas are in sync. The first one in sync leads. The size is 100 bytes.
func parsePartition(text string) state.Partition {
	fields := strings.Fields(text)
	p := state.Partition{Replicas: parseBrokers(fields[0]), ISR: parseBrokers(fields[0]), Leader: state.NoLeader, Size: state.KnownSize(100)}
	lists := map[string]*[]state.BrokerID{"isr": &p.ISR, "adding": &p.Adding, "removing": &p.Removing, "offline": &p.Offline, "elr": &p.ELR}
	for _, field := range fields[1:] {
		name, list, _ := strings.Cut(field, "=")
		*lists[name] = parseBrokers(list)
	}
	if len(p.ISR) > 0 {
		p.Leader = p.ISR[0]
	}
	return p
}

func (f *fixture) setPartitions(partitions ...string) {
	f.orders.Partitions = mapSlice(partitions, parsePartition)
	for i := range partitions {
		f.orders.Partitions[i].ID = int32(i)
	}
}

func (f *fixture) setConfig(name, value string) {
	f.orders.Config[name] = state.ConfigValue{Value: value, Source: state.SourceTopic}
}

// advance lets time pass, and takes a new view.
func (f *fixture) advance(d time.Duration) {
	f.stub.now = f.stub.now.Add(d)
	f.view = newView(f.stub.live, f.stub.now)
	f.health.update(f.view)
}

// stepTo returns a step that changes the replicas of orders-0.
func stepTo(before, after string) *plans.Step {
	return &plans.Step{Topic: "orders", Address: plans.TopicAddress("orders"),
		Moves: []plans.Move{{Topic: "orders", Before: parseBrokers(before), After: parseBrokers(after)}}}
}

func taskOf(kind stepKind, step *plans.Step) *task {
	t := kind.tasks([]*plans.Step{step})[0]
	t.kind = kind
	return t
}

func (f *fixture) planMove(before, after string) (*reassign, *move) {
	k := &reassign{basicKind: basicKind{f.run}}
	t := taskOf(k, stepTo(before, after))
	return k, k.byTask[t]
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// gateOf returns "open", or the name of a closed gate and whether it is lasting.
func gateOf(h *Hold) string {
	switch {
	case h == nil:
		return "open"
	case h.lasting:
		return h.Gate + ", lasting"
	}
	return h.Gate
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// expectText checks that a value prints with a text in it. For "" it must be empty or nil.
func expectText(t *testing.T, what string, value any, want string) {
	t.Helper()
	got := ""
	if value != nil {
		got = fmt.Sprint(value)
	}
	if !strings.Contains(got, want) || (want == "" && got != "") {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

// said returns the messages of one kind since its last call, one per line.
func (f *fixture) said(kind EventKind) string {
	events := filter(f.events, func(e Event) bool { return e.Kind == kind })
	f.events = filter(f.events, func(e Event) bool { return e.Kind != kind })
	return strings.Join(mapSlice(events, func(e Event) string { return e.Message }), "\n")
}

// admitted returns how many of some ready tasks start.
func (f *fixture) admitted(k stepKind, ready ...*task) int {
	f.t.Helper()
	start, err := k.admit(ready)
	f.must(err)
	return len(start)
}

// addLogDir gives a broker the log dir "/b", and returns "/a" and "/b". Each has 1000 bytes free.
func (f *fixture) addLogDir(id state.BrokerID) (a, b *logDir) {
	broker := f.stub.live.Broker(id)
	broker.LogDirs = append(broker.LogDirs, state.LogDir{Path: "/b", Usable: state.KnownSize(1000)})
	f.disks.store(nil, state.BrokerLogDirs{Broker: id, Dirs: broker.LogDirs})
	return f.disks.dir(id, "/a"), f.disks.dir(id, "/b")
}

// show makes the cluster show a resource's own value.
func (f *fixture) show(key temporary.Key, value string) {
	if id, ofBroker := key.Broker(); ofBroker {
		f.stub.live.Broker(id).Config[key.Name] = state.ConfigValue{Value: value, Source: state.SourceBroker}
		return
	}
	f.setConfig(key.Name, value)
}

// leftBehind sets a temporary value as an earlier run would have.
func (f *fixture) leftBehind(key temporary.Key, value string) {
	f.show(key, value)
	f.journalState.Settings[key] = temporary.Setting{Key: key, Ours: []string{value}}
}

// provide puts the temporary settings of a kind in place.
func (f *fixture) provide(k stepKind) {
	wanted := wantedSettings{}
	k.temporary(wanted)
	f.must(f.settings.reconcile(wanted))
	for key, w := range wanted {
		f.show(key, w.value)
	}
	f.must(f.settings.confirm())
}

// wantedBy returns the value that a kind needs, "keep" or "restore".
func wantedBy(k stepKind, key temporary.Key) string {
	wanted := wantedSettings{}
	k.temporary(wanted)
	if w, needed := wanted[key]; needed {
		return cmp.Or(w.value, "keep")
	}
	return "restore"
}
