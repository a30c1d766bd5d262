package chaos

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/test/realkafka"
)

// settings is the part of the configuration that no edit changes. The throttle makes copies last long enough
// for faults to hit them, and the timeouts keep a blocked run within commandTimeout.
const settings = `cluster "chaos" {
  bootstrap = ["%s"]
}

journal { backend = %q }

apply {
  throttle      = "1MB/s"
  gate_timeout  = "5m"
  stall_timeout = "5m"
  elections     = { count = 200, every = "5s" }
}
`

// experiment is one seed: a cluster, its traffic, and a git repository with its configuration.
type experiment struct {
	t      *testing.T
	setup  setup
	tally  *tally
	stalls *stallMeter
	deck   *deck

	cluster    *realkafka.Cluster
	observer   *observer
	traffic    *traffic
	outages    *outages
	copies     *copyWatch
	writeTimes *writeTimes

	// dir has the repository and the transcript. It is kept if the seed fails.
	dir        string
	transcript *os.File
	commands   int

	request request
	// isSettled is true if the cluster matches the request, and no work is left.
	isSettled bool
	// settledAt is when the cluster was last found to be settled.
	settledAt time.Time
	// steppedIn is true if the test has changed a move or a config since then.
	steppedIn bool
	// hasOldLists is true from leaveOldLists until the test removes them.
	hasOldLists bool
	// lateThrottles have appeared while a cut was healed. Drift must report them. See healCut.
	lateThrottles []throttle
	// thawed has the brokers that the last incident froze, if the cluster has ZooKeeper. See brokenBroker.
	thawed []int32
}

func (tr *experiment) repository() string { return filepath.Join(tr.dir, "repository") }

// cutsBrokers reports whether the seed is one of those that draw only cutBroker.
func (tr *experiment) cutsBrokers() bool { return slices.Contains(tr.deck.kinds, cutBroker) }

// startCluster starts Kafka and the checker's client. If the seed fails, the logs of all nodes are kept.
func (tr *experiment) startCluster() {
	options := realkafka.Options{Controllers: 3, KafkaDefaults: true, Heap: "768m"}
	if tr.cutsBrokers() {
		options.Controllers, options.LateBrokers = 1, true
	}
	if !options.SurvivesFailedLogDir() {
		tr.deck.exclude(failLogDir)
		require.NotEmpty(tr, tr.deck.kinds, "%s needs ZooKeeper, or Kafka 3.7 or later", failLogDir)
	}
	if tr.deck.stillDeals(failLogDir) { // The other seeds test brokers with one log dir.
		options.LogDirs = 2
	}
	tr.cluster = realkafka.Start(tr.t, options)
	tr.t.Cleanup(func() {
		if !tr.t.Failed() {
			return
		}
		for _, id := range append(tr.cluster.Brokers(), tr.cluster.Controllers()...) {
			log, _ := os.ReadFile(tr.cluster.LogFile(id))
			require.NoError(tr, os.WriteFile(filepath.Join(tr.dir, fmt.Sprintf("node-%d.log", id)), log, 0o644))
		}
	})
	var err error
	tr.observer, err = newObserver(tr.cluster.Bootstrap())
	require.NoError(tr, err)
	tr.t.Cleanup(tr.observer.client.Close)
	tr.t.Cleanup(tr.observer.watcher.Close)
}

// watch shows the cluster to tr.outages, tr.writeTimes and tr.copies, until the function that it returns is called.
func (tr *experiment) watch() (stop func()) {
	const interval = 500 * time.Millisecond
	ctx, cancel := context.WithCancel(tr.t.Context())
	var watchers sync.WaitGroup
	watchers.Go(func() {
		stalled := tr.stalls.total()
		every(ctx, interval, func() {
			if total := tr.stalls.total(); total > stalled {
				tr.outages.noteStall(span{time.Now().Add(stalled - total), time.Now()})
				tr.writeTimes.noteFault(time.Now().Add(stalled - total))
				stalled = total
			}
			for _, id := range tr.outages.runningBrokers() {
				if seen, err := tr.observer.askBroker(ctx, id); err == nil {
					tr.outages.observe(time.Now(), seen)
					tr.writeTimes.observe(time.Now(), seen)
					return
				}
			}
		})
	})
	watchers.Go(func() { every(ctx, interval, func() { tr.copies.check(ctx) }) })
	return func() {
		cancel()
		watchers.Wait()
	}
}

// createTopics creates some topics as an application would, and lets ballast create the others.
func (tr *experiment) createTopics() {
	topics := maps.Clone(undeclaredTopics)
	topics[single.topic] = tr.setup.firstRequest().topics[single.topic]
	for name, topic := range topics {
		configs := map[string]*string{minISRConfig: new(strconv.Itoa(topic.minISR))}
		_, err := tr.observer.admin.CreateTopic(tr.t.Context(), int32(topic.partitions), int16(topic.factor), configs, name)
		require.NoError(tr, err)
	}
	tr.placeSingleReplica()
	backend := "local"
	if tr.setup.kafkaJournal {
		backend = "kafka"
	}
	require.NoError(tr, os.Mkdir(tr.repository(), 0o755))
	tr.git("init", "--quiet")
	tr.writeFile(".gitignore", ".ballast\n")
	tr.writeFile("settings.hcl", fmt.Sprintf(settings, strings.Join(tr.cluster.Bootstrap(), `", "`), backend))
	tr.declare(tr.setup.firstRequest())

	firstRuns := []string{"apply"}
	if tr.setup.byMerge {
		firstRuns = append(firstRuns, "apply -changed -since HEAD")
	}
	for _, arguments := range firstRuns {
		if run := tr.run(unattended(arguments)); run.exitCode != 0 {
			tr.fail("`ballast %s` exited with %d on a new cluster", arguments, run.exitCode)
		}
	}
	tr.requireMatch("ballast exited with 0", expectation{})
	tr.followAdvice(nil)
}

// placeSingleReplica moves the empty partition single to the broker that the seed has drawn.
func (tr *experiment) placeSingleReplica() {
	tr.copies.exempt(replica{single, tr.setup.singleBroker})
	replicas := []int32{tr.setup.singleBroker}
	require.NoError(tr, tr.await(metadataLag, func() error {
		return tr.observer.reassign(tr.t.Context(), single, replicas)
	}))
	require.NoError(tr, tr.await(metadataLag, func() error {
		if !slices.Equal(tr.observe().partition(single).replicas, replicas) {
			return fmt.Errorf("%s is not on broker %v", single, replicas)
		}
		return nil
	}))
}

// hasTraffic reports whether the test writes to a partition. It leaves out the internal topics, and the bulk
// of a large cluster.
func hasTraffic(p partitionID) bool {
	if strings.HasPrefix(p.topic, bulkPrefix) {
		return p == partitionID{bulkPrefix + "0", 0}
	}
	return !strings.HasPrefix(p.topic, "__") && p.topic != "ballast-journal"
}

// declare writes a request into the files, and commits them.
func (tr *experiment) declare(r request) {
	tr.request = r
	tr.outages.noteRequest(r, false)
	tr.writeFile("main.hcl", r.hcl())
	tr.git("add", "--all")
	tr.git("commit", "--quiet", "--allow-empty", "--message", "Edit")
}

func (tr *experiment) writeFile(name, text string) {
	require.NoError(tr, os.WriteFile(filepath.Join(tr.repository(), name), []byte(text), 0o644))
}

func (tr *experiment) git(arguments ...string) {
	git := exec.Command("git", "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false")
	git.Args = append(git.Args, arguments...)
	git.Dir = tr.repository()
	if output, err := git.CombinedOutput(); err != nil {
		tr.fail("git %s: %v\n%s", arguments[0], err, output)
	}
}

// start runs ballast in the background. Call finish for the command that it returns.
func (tr *experiment) start(arguments string) *command {
	tr.commands++
	c := &command{number: tr.commands, arguments: arguments, transcript: tr.transcript, stalls: tr.stalls}
	tr.note("command %d: ballast %s", c.number, arguments)
	require.NoError(tr, c.start(tr.t.Context(), tr.repository()))
	if strings.HasPrefix(arguments, "apply") {
		tr.tally.runs++
		tr.writeTimes.noteApply(c.ended)
	}
	return c
}

// run runs ballast to its end.
func (tr *experiment) run(arguments string) *command {
	c := tr.start(arguments)
	tr.finish(c)
	return c
}

// observe reads the cluster, with some patience for brokers that have just failed.
func (tr *experiment) observe() (seen *observation) {
	require.NoError(tr, tr.await(metadataLag, func() (err error) {
		seen, err = tr.observer.observe(tr.t.Context())
		return err
	}))
	return seen
}

func (tr *experiment) throttles() (all []throttle) {
	require.NoError(tr, tr.await(metadataLag, func() error {
		seen, err := tr.observer.observeConfigs(tr.t.Context())
		if err == nil {
			all = seen.throttles
		}
		return err
	}))
	return all
}

// onBrokers calls a method of the cluster, such as Kill, for each broker.
func (tr *experiment) onBrokers(brokers []int32, action func(state.BrokerID) error) {
	for _, id := range brokers {
		require.NoError(tr, action(state.BrokerID(id)))
	}
}

// note adds a line to the transcript and to the test's log.
func (tr *experiment) note(format string, arguments ...any) {
	line := timeOfDay() + " " + fmt.Sprintf(format, arguments...)
	fmt.Fprintln(tr.transcript, line)
	fmt.Fprintln(tr.t.Output(), line)
}

// report fails the seed, but lets it continue.
func (tr *experiment) report(format string, arguments ...any) {
	tr.note("FOUND: "+format, arguments...)
	tr.t.Fail()
}

// fail ends the seed.
func (tr *experiment) fail(format string, arguments ...any) {
	tr.report(format, arguments...)
	tr.t.FailNow()
}

// Errorf and FailNow let assertions fail through [experiment.report].
func (tr *experiment) Errorf(format string, arguments ...any) { tr.report(format, arguments...) }

func (tr *experiment) FailNow() { tr.t.FailNow() }
