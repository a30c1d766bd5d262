package e2e

import (
	"cmp"
	"context"
	"fmt"
	"html"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
	"ballast/test/realkafka"
	"ballast/test/slow"
	"ballast/test/wait"
)

// day plays a working day of the example repository: teams open and merge pull requests on a fake forge, and
// runner runs the CI jobs. client is connected to the cluster prod.
type day struct {
	*forge
	runner runner
	client *kafka.Client
	// printed collects all job output and comments, which the tests compare with the documentation.
	printed string

	// cancel interrupts the running apply job, and outcome receives its result. Both are nil if no job was
	// started.
	cancel  context.CancelFunc
	outcome chan jobOutcome
}

type jobOutcome struct {
	output string
	code   int
}

const stagingID = "staging-000000000000B"

// labCluster returns a replacement for the example's clusters.hcl. The addresses come from a variable that
// only jobs with secrets have.
func (d *day) labCluster(throttle string) string {
	return fmt.Sprintf(`cluster "staging" {
  cluster_id = %q
  bootstrap  = split(",", env("KAFKA_USER"))
}

cluster "prod" {
  cluster_id = %q
  bootstrap  = split(",", env("KAFKA_USER"))
}

journal {
  backend = "kafka"
}

apply {
  throttle    = %q
  gate_settle = "1s"
  elections   = { count = 50, every = "1s" }
}
`, stagingID, d.client.ClusterID(), throttle)
}

// newDay commits the example repository and creates its topics. The throttle is so low that copies hardly
// advance until a merge raises it.
func newDay(t *testing.T, bootstrap []string, r runner) *day {
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(exampleRepository), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[name] = read(exampleRepository+name) + "\n"
		}
		return err
	})
	require.NoError(t, err)
	d := &day{runner: r}
	d.client, err = kafka.Dial(t.Context(), kafka.Options{Bootstrap: bootstrap})
	require.NoError(t, err)
	t.Cleanup(func() { d.client.Close() })
	files["kafka/clusters.hcl"] = d.labCluster("10kB/s")
	d.forge = newForge(t, bootstrap, files)
	assert.Contains(d, d.expectJob(exitError, job{name: "apply"}), "-since")
	d.expectJob(exitDone, job{name: "manual", targets: "team.orders, team.payments, team.search", since: "HEAD"})
	return d
}

// expectJob runs a job, checks its exit code and returns its output. The job's cluster defaults to prod.
func (d *day) expectJob(want int, j job) string {
	d.Helper()
	j.cluster = cmp.Or(j.cluster, "prod")
	ctx, cancel := context.WithTimeout(d.Context(), 5*time.Minute)
	defer cancel()
	out, code := d.runner(d.forge, ctx, j)
	require.Equal(d, want, code, "job %+v\n%s", j, out)
	d.printed += out
	return out
}

// review opens a pull request that writes one file of the configuration, and runs its review job. It returns
// the number of the pull request.
func (d *day) review(want int, file, text string) int {
	d.Helper()
	return d.reviewRequest(want, d.propose("Change "+file, map[string]string{"kafka/" + file: text}))
}

func (d *day) reviewRequest(want, n int) int {
	d.Helper()
	d.expectJob(want, job{name: "review", request: n})
	d.printed += d.comment(n)
	return n
}

// comment returns the comment on a pull request, which must have exactly one.
func (d *day) comment(request int) string {
	d.Helper()
	comments := d.api.Comments(request)
	require.Len(d, comments, 1, "request %d", request)
	return html.UnescapeString(comments[0])
}

// edited returns a file of the configuration with one text replaced.
func (d *day) edited(file, old, new string) string {
	return strings.Replace(read(filepath.Join(d.repo, "kafka", file)), old, new, 1) + "\n"
}

func (d *day) drainingBroker6() string {
	return d.edited("brokers.hcl", `"6" { clusters = ["prod"] }`, `"6" {
  clusters = ["prod"]
  drain    = true
}`)
}

// mergeAndApply merges pull requests and starts their apply job in the background. It interrupts the previous
// job first.
func (d *day) mergeAndApply(requests ...int) {
	for _, n := range requests {
		d.merge(n)
	}
	d.interrupt()
	ctx, cancel := context.WithCancel(d.Context())
	d.cancel = cancel
	d.outcome = make(chan jobOutcome, 1)
	go func(outcome chan<- jobOutcome) {
		defer close(outcome)
		out, code := d.runner(d.forge, ctx, job{name: "apply", cluster: "prod"})
		outcome <- jobOutcome{out, code}
	}(d.outcome)
}

// interrupt cancels the apply job that runs, and returns its output.
func (d *day) interrupt() string {
	if d.cancel == nil {
		return ""
	}
	d.cancel()
	out := (<-d.outcome).output
	d.cancel, d.outcome = nil, nil
	d.printed += out
	return out
}

func (d *day) snapshot() *state.Snapshot {
	d.Helper()
	s, err := d.client.Snapshot(d.Context())
	require.NoError(d, err)
	return s
}

// await waits for a state of the cluster while the apply job runs.
func (d *day) await(what string, holds func(s *state.Snapshot) bool) {
	d.Helper()
	began := time.Now()
	wait.Until(d, what, func() bool {
		if holds(d.snapshot()) {
			return true
		}
		select {
		case ended := <-d.outcome:
			d.Fatalf("the job ended with %d before %s:\n%s", ended.code, what, ended.output)
		default:
		}
		return false
	})
	d.Logf("%s after %s", what, time.Since(began).Round(100*time.Millisecond))
}

func (d *day) awaitTopics(names ...string) {
	d.Helper()
	for _, name := range names {
		d.await(name+" exists", func(s *state.Snapshot) bool { return s.Topic(name) != nil })
	}
}

// byHand sends a request as another tool does.
func (d *day) byHand(request kmsg.Request) {
	d.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(d.kafka, ",")...))
	require.NoError(d, err)
	defer client.Close()
	_, err = client.Request(d.Context(), request)
	require.NoError(d, err)
}

func (d *day) createByHand(topic string) {
	d.Helper()
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 3, 5}}}}}
	d.byHand(request)
	d.awaitTopics(topic)
}

func (d *day) setByHand(topic, key, value string) {
	d.Helper()
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}}},
	}
	d.byHand(request)
	d.awaitConfig(topic, key, value)
}

func (d *day) awaitConfig(topic, key, value string) {
	d.Helper()
	d.await(topic+" has its "+key, func(s *state.Snapshot) bool { return s.Topic(topic).Config[key].Value == value })
}

const thirtyDays = "2592000000"

// controls has the operations on a cluster that differ between the embedded cluster and real Kafka.
type controls struct {
	fill          func(topic string, partition int32, bytes int64) error
	stop, restart func(state.BrokerID) error
}

func controlsOf(box *sandbox.Sandbox) controls {
	return controls{fill: box.Fill, stop: box.StopBroker, restart: box.RestartBroker}
}

// play follows the example in docs/explanations/merges.md.
func (d *day) play(cluster controls) {
	// A job is still running here only if the test has failed.
	defer func() { d.Log(d.interrupt()) }()
	// slow is a partition on broker 6. It gets so much data that the drain lasts for the whole test.
	var slow int32
	for _, p := range d.snapshot().Topic("orders.events").Partitions {
		if slices.Contains(p.Replicas, 6) {
			slow = p.ID
		}
	}
	require.NoError(d, cluster.fill("orders.events", slow, 100_000_000))
	draining := func(s *state.Snapshot) bool { return s.Topic("orders.events").Partitions[slow].InFlight() }
	d.expectJob(exitDone, job{name: "drift"})
	drain := d.review(exitDone, "brokers.hcl", d.drainingBroker6())
	assert.Contains(d, d.comment(drain), "### prod: drains broker 6; ")
	d.mergeAndApply(drain)
	d.await("the drain copies", draining)
	assert.Contains(d, d.expectJob(exitDone, job{name: "drift"}), "No drift")

	larger := d.mergeTen()
	require.True(d, draining(d.snapshot()), "the drain did not go on")
	faster := d.review(exitDone, "clusters.hcl", d.labCluster("200MB/s"))
	out := d.comment(faster)
	assert.Contains(d, out, "### prod: changes the apply block")
	assert.Contains(d, out, `+  throttle = "200MB/s"`)
	d.merge(faster)
	// This job succeeds, because a conflict fails only the first run that meets it.
	d.expectJob(exitDone, job{name: "apply"})
	d.revert(larger)
	d.checkFinalState()
	d.mergeDuringARestart(cluster)
}

// revert reverts the pull request that set max.message.bytes. The latest snapshot is older than that change.
func (d *day) revert(request int) {
	revert := d.reviewRequest(exitDone, d.proposeRevert(request))
	assert.Contains(d, d.comment(revert), "max.message.bytes  2.0 MB -> ")
	d.merge(revert)
	d.expectJob(exitDone, job{name: "apply"})
	d.await("the config is reset", func(s *state.Snapshot) bool {
		return s.Topic("orders.events").Config["max.message.bytes"].Source != state.SourceTopic
	})
}

// mergeDuringARestart merges a topic that needs a broker which is down.
func (d *day) mergeDuringARestart(cluster controls) {
	broker := state.BrokerID(5)
	for offsets := d.snapshot().Topic("__consumer_offsets"); offsets != nil && broker > 1 &&
		offsets.HasReplicasOn(broker); {
		// The lock needs its group coordinator, and __consumer_offsets has only one replica in the test
		// cluster.
		broker--
	}
	onePerRack := []any{1, 3, 5}
	onePerRack[(broker-1)/2] = broker
	audit := d.review(exitDone, "teams/orders/audit.hcl",
		fmt.Sprintf(`topic "orders.audit" {
  replicas {
    brokers = [%d, %d, %d]
  }
}
`, onePerRack...))
	turn := func(control func(state.BrokerID) error, alive bool) {
		require.NoError(d, control(broker))
		wait.Until(d, "all partitions know of the broker", func() bool {
			s, err := d.client.Snapshot(d.Context())
			if err != nil {
				return false
			}
			for _, p := range s.Partitions {
				if slices.Contains(p.Replicas, broker) && slices.Contains(p.ISR, broker) != alive && len(p.Replicas) > 1 {
					return false
				}
			}
			return (s.Broker(broker) != nil && s.Broker(broker).Alive) == alive
		})
	}
	turn(cluster.stop, false)
	d.merge(audit)
	assert.Contains(d, d.expectJob(exitPartWay, job{name: "apply"}), `Pending: topic "orders.audit"`)
	turn(cluster.restart, true)
	assert.Contains(d, d.expectJob(exitDone, job{name: "apply", schedule: "apply"}), "1 topic created")
}

// mergeTen merges ten pull requests of three teams, all of which were reviewed before the first merge. It
// returns the number of the one that sets max.message.bytes.
func (d *day) mergeTen() (larger int) {
	add := func(topic string) int {
		team, _, _ := strings.Cut(topic, ".")
		return d.review(exitDone, "teams/"+team+"/"+topic+".hcl", fmt.Sprintf("topic %q {}\n", topic))
	}
	edit := func(file, old, new string) int { return d.review(exitDone, file, d.edited(file, old, new)) }
	refunds := add("payments.refunds")
	longer := edit("teams/payments/events.hcl", `"7d"`, `"14d"`)
	several := []int{add("orders.dlq"), add("search.clicks"), add("payments.dlq"), add("orders.returns")}
	larger = edit("teams/orders/events.hcl", "{\n", "{\n  config     = { \"max.message.bytes\" = 2000000 }\n")
	spread := edit("teams/orders/events.hcl", "true\n", "true\n\n  min_insync_replicas = 1\n")
	ranking := add("search.ranking")
	tenth := edit("teams/search/queries.hcl", `config = { "retention.ms" = "1d" }`,
		"partitions = 6\n  config     = { \"retention.ms\" = \"3d\" }")

	d.mergeAndApply(refunds, longer)
	d.awaitTopics("payments.refunds")
	d.awaitConfig("payments.events", "retention.ms", "1209600000")
	// An operator changes the retention during an incident. Later merges must not revert it.
	d.setByHand("payments.events", "retention.ms", thirtyDays)
	d.createByHand("search.indexer-changelog")

	d.mergeAndApply(several...)
	d.awaitTopics("orders.dlq", "search.clicks", "payments.dlq", "orders.returns")

	d.setByHand("search.queries", "retention.ms", thirtyDays)
	d.mergeAndApply(larger, spread, ranking, tenth)
	d.awaitTopics("search.ranking")
	d.awaitConfig("orders.events", "max.message.bytes", "2000000")
	assert.Contains(d, d.interrupt(), `Conflict: topic "search.queries"`)
	return larger
}

// checkFinalState checks the cluster after the drain.
func (d *day) checkFinalState() {
	s := d.snapshot()
	for i := range s.Topics {
		t := &s.Topics[i]
		assert.False(d, t.HasReplicasOn(6), t.Name)
		assert.Empty(d, t.Config[state.FollowerList].Value, t.Name)
	}
	assert.Equal(d, "1", s.Topic("orders.events").Config[state.MinISRConfig].Value)
	assert.Len(d, s.Topic("search.queries").Partitions, 6, "the topic with a conflict")
	for _, topic := range []string{"payments.events", "search.queries"} {
		assert.Equal(d, thirtyDays, s.Topic(topic).Config["retention.ms"].Value, "the fix of %s was reverted", topic)
	}
	out := d.expectJob(exitChanges, job{name: "drift"})
	assert.Contains(d, out, "team payments")
	assert.Contains(d, out, "2 differences")
	assert.Contains(d, d.pushedMetrics("prod"), `kind="config",team="payments",topic="payments.events"} 1`)
}

func startDay(t *testing.T, r runner) (*day, *sandbox.Sandbox) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	box := startChecked(t, sandbox.Options{Snapshot: sandbox.Empty(6, 3), Speed: 1})
	return newDay(t, box.Bootstrap(), r), box
}

func TestADayOnGitHub(t *testing.T) {
	d, box := startDay(t, (*forge).github)
	d.play(controlsOf(box))
	d.expectJob(exitDone, job{name: "apply", schedule: "balance"})
	words := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	for _, block := range regexp.MustCompile("(?s)```(?:text|diff)\n"+
		"(.*?)```").FindAllStringSubmatch(read("../../../docs/explanations/merges.md"), -1) {
		assert.Contains(t, words(d.printed), words(block[1]),
			"docs/explanations/merges.md shows what nobody sees:\n%s", block[1])
	}
	if t.Failed() {
		t.Log(d.printed)
	}
}

func TestADayOnGitLab(t *testing.T) {
	d, box := startDay(t, (*forge).gitlab)
	d.play(controlsOf(box))
	d.expectJob(exitDone, job{name: "apply", schedule: "balance"})
	d.review(exitError, "teams/payments/events.hcl", d.edited("teams/payments/events.hcl", "14d", "1d"))
}

func TestADayOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	cluster := realkafka.Start(t, realkafka.Options{})
	newDay(t, cluster.Bootstrap(), (*forge).github).play(controls{
		fill: func(topic string, partition int32, bytes int64) error {
			return cluster.Fill(t.Context(), topic, partition, bytes)
		},
		stop:    cluster.Stop,
		restart: cluster.Restart,
	})
}

func TestTheReviewOnGitHubIsTheGate(t *testing.T) {
	d, _ := startDay(t, (*forge).github)
	d.expectJob(exitDone, job{name: "drift"})
	// An untrusted pull request changes the workflow and uploads a fake snapshot, which reviews must ignore.
	run := d.begin("drift.yml", "main")
	run.event = "pull_request"
	d.keep(run, "ballast-snapshot-kafka.prod", "ci_merges_test.go")
	d.end(run, true)
	// So does a run for a tag with the name of the default branch.
	run = d.begin("drift.yml", "main")
	run.commit = d.git("commit-tree", "-p", "main", "-m", "Not merged", "main^{tree}")
	d.keep(run, "ballast-snapshot-kafka.prod", "ci_merges_test.go")
	d.end(run, true)

	shorter := d.review(exitError, "teams/payments/events.hcl", d.edited("teams/payments/events.hcl", "7d", "1d"))
	// A second review replaces the comment of the first.
	d.expectJob(exitError, job{name: "review", request: shorter})
	out := d.comment(shorter)
	assert.Contains(t, out, "allow_data_loss")
	assert.Contains(t, out, fmt.Sprintf("/team/kafka/actions/runs/%d)", len(d.runs)))
	out = read(d.runs[len(d.runs)-1].artifacts["ballast-plan-kafka.prod"] + "/plan.html")
	assert.Contains(t, out, "<html")
	assert.Contains(t, out, "payments.events")
	assert.Contains(t, d.expectJob(exitError, job{name: "review", request: shorter, queued: true}), "allow_data_loss")

	mistyped := d.review(exitDone, "teams/ordres/new.hcl", `topic "orders.new" {}`)
	assert.Contains(t, d.comment(mistyped), "### prod: has a file that is not read")
	d.merge(mistyped)
	assert.Contains(t, d.expectJob(exitError, job{name: "review", request: shorter, onMain: true}),
		"lacks the pull request's last commit")
	assert.Contains(t, read(exampleWorkflows+"review.yml"), "reopened, edited]")

	d.refusesUploads = true
	assert.Contains(t, d.expectJob(exitError, job{name: "drift"}), "No drift")
}

func TestAReviewOnGitHubFindsItsSnapshotFromACheckoutWithAPath(t *testing.T) {
	d, _ := startDay(t, (*forge).github)
	d.expectJob(exitDone, job{name: "drift"})
	d.expectJob(exitDone, job{name: "drift", checkoutPath: "infra"})
	longer := d.review(exitDone, "teams/payments/events.hcl", d.edited("teams/payments/events.hcl", "7d", "8d"))
	out := d.expectJob(exitDone, job{name: "review", request: longer, checkoutPath: "infra"})
	assert.NotContains(t, out, "No snapshot")
}

func TestTheManualJobsPauseAndCancelARunningDrain(t *testing.T) {
	for name, r := range map[string]runner{"GitHub": (*forge).github, "GitLab": (*forge).gitlab} {
		t.Run(name, func(t *testing.T) {
			d, box := startDay(t, r)
			partitions := box.Snapshot().Topic("orders.events").Partitions
			slow := partitions[slices.IndexFunc(partitions, func(p state.Partition) bool {
				return slices.Contains(p.Replicas, 6)
			})].ID
			box.StallMove("orders.events", slow)
			d.mergeAndApply(d.propose("Drain", map[string]string{"kafka/brokers.hcl": d.drainingBroker6()}))
			d.await("the drain copies", func(s *state.Snapshot) bool {
				return s.Topic("orders.events").Partitions[slow].InFlight()
			})
			defer d.interrupt()
			d.expectJob(exitDone, job{name: "pause", reason: "consumers lag"})
			ended := <-d.outcome
			assert.Equal(t, exitPartWay, ended.code, ended.output)
			assert.Contains(t, d.expectJob(exitDone, job{name: "drift"}), "consumers lag")
			d.expectJob(exitDone, job{name: "unpause"})

			d.mergeAndApply(d.propose("Add", map[string]string{"kafka/teams/search/new.hcl": topicWith("search.new")}))
			d.awaitTopics("search.new")
			assert.Contains(t, d.expectJob(exitDone, job{name: "cancel"}), "broker 6: drain")
			assert.Contains(t, d.expectJob(exitDone, job{name: "apply"}), "Nothing to do")
			p := box.Snapshot().Topic("orders.events").Partitions[slow]
			assert.False(t, p.InFlight(), "%+v", p)
			assert.Contains(t, p.Replicas, state.BrokerID(6))
		})
	}
}

func TestOnlyANewClusterIsReviewedWithoutASnapshot(t *testing.T) {
	slow.Test(t, "runs many jobs")
	for name, r := range map[string]runner{"GitHub": (*forge).github, "GitLab": (*forge).gitlab} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := &day{forge: newForge(t, nil, map[string]string{"README.md": ""}), runner: r}
			first := d.review(exitDone, "main.hcl", "cluster \"prod\" {}\n"+topicA)
			out := d.comment(first)
			assert.Contains(t, out, `+ topic "a"`)
			assert.Contains(t, out, "no snapshot")
			d.merge(first)
			assert.Contains(t, d.comment(d.review(exitError, "more.hcl", topicB)), "run the drift job")
		})
	}
}

func TestAReviewOnGitLabNamesATokenThatDoesNotWork(t *testing.T) {
	t.Parallel()
	d := &day{forge: newForge(t, nil, map[string]string{"README.md": ""})}
	request := d.propose("Start", map[string]string{"kafka/main.hcl": `cluster "prod" {}`})
	review := job{name: "review", cluster: "prod", request: request}
	for _, test := range []struct {
		name          string
		runner        runner
		token, advice string
	}{
		{name: "no token", runner: (*forge).gitlab, advice: "do not protect it"},
		{name: "an expired token", runner: (*forge).gitlab, token: "expired", advice: "has not expired"},
		{name: "no token in the short workflow", runner: (*forge).oneFileOnGitLab, advice: "do not protect it"},
	} {
		d.gitlabVariables = map[string]string{"GITLAB_TOKEN": test.token}
		out, code := test.runner(d.forge, t.Context(), review)
		assert.Contains(t, out, "Cannot comment", test.name)
		assert.Contains(t, out, test.advice, test.name)
		assert.NotEqual(t, exitDone, code, "%s\n%s", test.name, out)
	}
}

func TestAMergeOnGitHubRefreshesTheSnapshots(t *testing.T) {
	t.Parallel()
	d := &day{forge: newForge(t, nil, map[string]string{"README.md": ""}), runner: (*forge).github}
	d.expectJob(exitDone, job{name: "refresh"})
	assert.Equal(t, []string{"drift.yml"}, d.dispatched)
}

func TestJobsOnGitLabIgnoreATagWithTheNameOfTheBranch(t *testing.T) {
	d, _ := startDay(t, (*forge).gitlab)
	draft := d.propose("Break it", map[string]string{"kafka/draft.hcl": "not HCL"})
	d.git("tag", "main", d.requests[draft-1].head)
	d.expectJob(exitDone, job{name: "drift"})
}

func TestJobsOnGitLabNeedNoHomeDirectory(t *testing.T) {
	t.Parallel()
	d := &day{forge: newForge(t, nil, map[string]string{"README.md": ""}), runner: (*forge).gitlab}
	d.gitlabVariables = map[string]string{"HOME": os.DevNull}
	d.review(exitDone, "main.hcl", `cluster "prod" {}`)
}

func TestEachClusterHasItsOwnJobsAndComments(t *testing.T) {
	for name, r := range map[string]runner{"GitHub": (*forge).github, "GitLab": (*forge).gitlab} {
		t.Run(name, func(t *testing.T) {
			d, prod := startDay(t, r)
			empty := sandbox.Empty(3, 3)
			empty.ClusterID = stagingID
			staging := startChecked(t, sandbox.Options{Snapshot: empty, Speed: 1})
			d.staging = strings.Join(staging.Bootstrap(), ",")
			d.expectJob(exitDone, job{name: "manual", cluster: "staging", targets: "team.search", since: "HEAD"})
			// Staging has drift, because only one team's topics are applied there.
			d.expectJob(exitChanges, job{name: "drift", cluster: "staging"})
			d.expectJob(exitDone, job{name: "drift"})
			assert.Contains(t, d.pushedMetrics("staging"), `ballast_drift{cluster="staging"} 1`)
			titles := func(topic, text string) (request int, all string) {
				request = d.propose("Add "+topic, map[string]string{"kafka/teams/search/" + topic + ".hcl": topicWith(topic, text)})
				d.expectJob(exitDone, job{name: "review", cluster: "staging", request: request})
				d.expectJob(exitDone, job{name: "review", request: request})
				return request, strings.Join(
					regexp.MustCompile(`### \w+`).FindAllString(strings.Join(d.api.Comments(request), "\n"), -1), ", ")
			}
			both, commented := titles("search.both", "")
			later, commentedLater := titles("search.later", `clusters = ["prod"]`)
			assert.Equal(t, "### staging, ### prod", commented)
			assert.Equal(t, "### prod", commentedLater)
			d.comment(d.review(exitDone, "policy.hcl", `
				policy "p" {
					condition = true
					error_message = "no"
				}
			`))

			d.merge(both)
			d.checkResults(both, exitDone, "staging: applied and verified, prod: applied and verified")
			d.merge(later)
			d.checkResults(later, exitDone, "prod: applied and verified")
			// An outage of staging does not stop prod.
			d.staging = "127.0.0.1:1"
			last, _ := titles("search.last", "")
			d.merge(last)
			d.checkResults(last, exitError, "staging: not applied, prod: applied and verified")
			partitions := func(box *sandbox.Sandbox, name string) int {
				return len(cmp.Or(box.Snapshot().Topic(name), &state.Topic{}).Partitions)
			}
			assert.Equal(t, 1, partitions(staging, "search.both"))
			assert.Equal(t, 3, partitions(prod, "search.both"))
			assert.Equal(t, 3, partitions(prod, "search.last"))
		})
	}
}

// checkResults runs the jobs of a merged pull request for both clusters, and checks the titles of their comments.
func (d *day) checkResults(request, stagingExit int, want string) {
	d.Helper()
	d.expectJob(stagingExit, job{name: "apply", cluster: "staging"})
	d.expectJob(exitDone, job{name: "apply"})
	var titles []string
	for _, comment := range d.api.Comments(request) {
		if strings.HasPrefix(comment, "<!-- ballast-apply ") {
			title, _, _ := strings.Cut(strings.Split(comment, "\n")[1], " in ")
			titles = append(titles, strings.TrimPrefix(title, "### "))
		}
	}
	assert.Equal(d, want, strings.Join(titles, ", "))
}

func TestTheExampleRepositoryIsValid(t *testing.T) {
	t.Parallel()
	for _, command := range [][]string{{"validate"}, {"fmt", "-check"}} {
		code, out, errOut := ballast(append(command, exampleRepository+"kafka")...)
		assert.Equal(t, exitDone, code, "%s\n%s", command, out)
		assert.Empty(t, errOut, "%s", command)
	}
}
