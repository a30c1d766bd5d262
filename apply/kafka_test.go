package apply_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/internal/wait"
	"ballast/planner"
	"ballast/plans"
	"ballast/state"
	"ballast/state/clustertest/realkafka"
	"ballast/state/kafka"
)

// real is a test's access to Apache Kafka with six brokers in three racks. All tests of this package share
// that cluster. Each test uses its own topics, and must leave no throttle and no dead broker behind.
type real struct {
	*testing.T
	cluster *realkafka.Cluster
	client  *kafka.Client
	dir     string // This is the journal's directory.
	events  []event.Event
	on      func(event.Event) // Unless it is nil, it is called for each event.
	stop    chan struct{}     // Closing it interrupts the next run. It can be nil.
}

// everyRun lists the tests on real Kafka that `make test` runs. `make test-stories` sets
// BALLAST_TEST_STORIES=all and runs all of them, which takes ten minutes.
var everyRun = []string{"TestKafkaCopiesThenPartitions", "TestKafkaMinISRTogetherWithCopies", "TestKafkaKilledAndRunAgain", "TestKafkaTheControllerRestarts"}

func newReal(t *testing.T) *real {
	name, _, _ := strings.Cut(t.Name(), "/")
	if !slices.Contains(everyRun, name) {
		realkafka.RequireAll(t)
	}
	c := realkafka.Shared(t)
	client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: c.Bootstrap(), Timeout: 10 * time.Second})
	r := &real{T: t, cluster: c, client: client, dir: t.TempDir()}
	r.must(err)
	t.Cleanup(func() { client.Close() })
	return r
}

func (r *real) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// all checks that a request and each of its items were accepted.
func (r *real) all(errs []error, err error) {
	r.Helper()
	r.must(err)
	for _, e := range errs {
		r.must(e)
	}
}

// topic creates a topic, fills every partition, and deletes the topic when the test ends.
func (r *real) topic(name string, bytes int64, lists ...[]state.BrokerID) {
	r.Helper()
	wait.Until(r, "the controller knows that the last test has removed its cordon", func() bool {
		errs, err := r.client.CreateTopics(r.Context(), []state.NewTopic{{Name: name, Assignments: lists}})
		if err == nil && state.IsCordonRefusal(errs[0]) {
			return false
		}
		r.all(errs, err)
		return true
	})
	r.Cleanup(func() { r.client.DeleteTopics(context.Background(), []string{name}) })
	r.must(r.cluster.AwaitTopics(r.Context(), name))
	for p := range lists {
		if bytes > 0 {
			r.must(r.cluster.Fill(r.Context(), name, int32(p), bytes))
		}
	}
	r.await("the log dirs to show "+name, func(s *state.Snapshot) bool {
		for _, p := range s.Topic(name).Partitions {
			if p.Size.Bytes < bytes {
				return false
			}
		}
		return true
	})
}

// await waits for a condition on the cluster.
func (r *real) await(what string, holds func(*state.Snapshot) bool) *state.Snapshot {
	r.Helper()
	var s *state.Snapshot
	wait.UntilNil(r, "the cluster shows "+what, func() (err error) {
		s, err = r.client.Snapshot(r.Context())
		if err == nil && !holds(s) {
			return fmt.Errorf("it does not\n%s", r.story())
		}
		return err
	})
	return s
}

// seen waits until the cluster shows a broker as alive or as dead.
func (r *real) seen(id state.BrokerID, alive bool) {
	r.Helper()
	r.await(fmt.Sprintf("broker %d as alive: %t", id, alive), func(s *state.Snapshot) bool {
		b := s.Broker(id)
		return (b != nil && b.Alive) == alive
	})
}

// kill kills a broker, and waits until the cluster shows it as dead. The broker is restarted when the test
// ends, if not before.
func (r *real) kill(id state.BrokerID) (restart func()) {
	r.Helper()
	r.must(r.cluster.Kill(id))
	restart = sync.OnceFunc(func() {
		if err := r.cluster.Restart(id); err != nil {
			r.Error(err)
		}
	})
	r.Cleanup(restart)
	r.seen(id, false)
	return restart
}

// set changes a config as another tool would, and undoes that when the test ends.
func (r *real) set(kind state.ResourceType, of, name, value string) {
	r.Helper()
	resource := state.ConfigResource{Type: kind, Name: of}
	alter := func(ctx context.Context, value *string) ([]error, error) {
		return r.client.AlterConfigs(ctx, []state.AlterConfigs{{Resource: resource, Changes: []state.ConfigChange{{Name: name, Value: value}}}})
	}
	var before *string
	if of == "" { // Kafka does not delete the cluster's own min.insync.replicas
		values, errs, err := r.client.Configs(r.Context(), []state.ConfigResource{resource}, []string{name})
		r.all(errs, err)
		if v, ok := values[0][name]; ok {
			before = &v.Value
		}
	}
	r.all(alter(r.Context(), &value))
	r.Cleanup(func() { alter(context.Background(), before) })
}

func (r *real) plan(d *config.Desired) *plans.Plan {
	r.Helper()
	snap, err := r.client.Snapshot(r.Context())
	r.must(err)
	p := planner.Make(d, snap, planner.Options{Tool: "test"})
	if p.Errored {
		r.Fatalf("%+v", p.Diagnostics)
	}
	return p
}

func (r *real) journal() *journal.Journal {
	r.Helper()
	log, err := journal.OpenFile(r.dir, r.client.ClusterID())
	r.must(err)
	return journal.Open(log, r.client.ClusterID())
}

// apply applies a plan, or resumes the journal's plan if p is nil.
func (r *real) apply(p *plans.Plan) apply.Result {
	r.Helper()
	j := r.journal()
	defer j.Close()
	res, err := apply.Run(r.Context(), apply.Options{Plan: p, Resume: p == nil, Env: apply.Env{Cluster: r.client, Journal: j, Stop: r.stop, Events: func(e event.Event) {
		r.events = append(r.events, e)
		if r.on != nil {
			r.on(e)
		}
	}}})
	if err != nil {
		r.Fatalf("%v\n%s", err, r.story())
	}
	return res
}

func (r *real) done(p *plans.Plan) apply.Result {
	r.Helper()
	res := r.apply(p)
	if res.Exit != apply.ExitDone {
		r.Fatalf("exit %d: %s\n%s", res.Exit, res.Reason, r.story())
	}
	return res
}

// once does something at the first event that matches.
func (r *real) once(match func(event.Event) bool, do func()) {
	var o sync.Once
	r.on = func(e event.Event) {
		if match(e) {
			o.Do(do)
		}
	}
}

func (r *real) story() string { return (&lab{events: r.events}).story() }

func (r *real) says(text string) {
	r.Helper()
	if !strings.Contains(r.story(), text) {
		r.Errorf("not said: %q\n%s", text, r.story())
	}
}

// submitted returns how many requests have started moves.
func (r *real) submitted() (n int) {
	for _, e := range r.events {
		if e.Kind == event.Submitted {
			n++
		}
	}
	return n
}

// expectConverged checks that a second plan is empty, and that the throttles are as given.
func (r *real) expectConverged(d *config.Desired, throttles string) {
	r.Helper()
	expectConverged(r, r.plan(d), r.throttles(), throttles, r.story)
}

// throttles returns the replication throttles as Kafka's own tool shows them.
func (r *real) throttles() string {
	r.Helper()
	var out []string
	for _, kind := range []string{"brokers", "topics"} {
		text, err := r.cluster.Tool(realkafka.ConfigCommand, "--bootstrap-server", r.cluster.Address(1), "--describe", "--entity-type", kind)
		if err != nil {
			r.Fatal(err, text)
		}
		for line := range strings.Lines(text) {
			if strings.Contains(line, "replication.throttled") {
				out = append(out, strings.TrimSpace(line))
			}
		}
	}
	return strings.Join(out, "\n")
}
