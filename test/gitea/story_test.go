package gitea

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

var (
	ballast = flag.String("gitea.ballast", "", "the absolute path of the program to test")
	runner  = flag.String("gitea.runner", "", "the absolute path of Gitea's runner")
	output  = flag.String("gitea.output", "", "the absolute path of a new directory for Gitea's data and logs")
)

// story is a team's repository with the configuration of a cluster.
type story struct {
	*repository
	cluster *realkafka.Cluster
	client  *kafka.Client
}

func TestTheShortWorkflowOnGitea(t *testing.T) {
	if *ballast == "" {
		t.Skip("make test-gitea runs this test")
	}
	t.Setenv("CI", "true") // Without Java, the test must fail, and not be skipped.
	must(t, os.Mkdir(*output, 0o700))
	server := startServer(t, *output)
	server.publishActions()
	s := &story{repository: server.create("kafka", true, files{"README.md": "Kafka\n"})}
	s.cluster = realkafka.Start(t, realkafka.Options{Brokers: 4, Racks: 1})
	var err error
	s.client, err = kafka.Dial(t.Context(), kafka.Options{Bootstrap: s.cluster.Bootstrap()})
	must(t, err)
	defer s.client.Close()

	s.adoptTheCluster()
	s.mergeABranchThatIsBehind()
	s.refuseAConflict()
	s.findAndUndoDrift()
	s.handOverADrain()
}

// byHand sets segment.ms of the topic orders, as somebody does who bypasses the repository.
func (s *story) byHand(segmentTime string) {
	dir := s.TempDir()
	s.write(dir+"/main.hcl", fmt.Sprintf(`topic "orders" {
  partitions         = 3
  replication_factor = 2
  config             = { "segment.ms" = %q }
}
`, segmentTime))
	s.run(s.command(dir, *ballast, "apply", "-auto-approve", "-bootstrap", s.cluster.Bootstrap()[0]))
}

func (s *story) snapshot() *state.Snapshot {
	snap, err := s.client.Snapshot(s.Context())
	must(s.T, err)
	return snap
}

func (s *story) await(what string, holds func(*state.Snapshot) bool) {
	s.Helper()
	s.poll(what, func() bool { return holds(s.snapshot()) })
}

func newTopic(name string) string {
	return fmt.Sprintf("topic %q {\n  partitions         = 1\n  replication_factor = 2\n}\n", name)
}

func throttle(rate string) string {
	return fmt.Sprintf("apply {\n  throttle    = %q\n  gate_settle = \"1s\"\n}\n", rate)
}

// edited returns the configuration's files that have a text, with that text replaced.
func (s *story) edited(old, replacement string) files {
	edited := files{}
	for _, name := range strings.Fields(s.git("grep", "--files-with-matches", "--fixed-strings", old, "kafka")) {
		edited[name] = strings.ReplaceAll(s.read(s.dir+"/"+name), old, replacement)
	}
	return edited
}

func (s *story) adoptTheCluster() {
	s.byHand("2h")
	s.run(s.command(s.dir, *ballast, "import", "-bootstrap", s.cluster.Bootstrap()[0], "kafka"))
	first := s.propose("Adopt the cluster", files{
		".github/workflows/kafka.yml": withLocalActions(s.read("../../examples/one-file/github.yml")),
		"kafka/apply.hcl":             throttle("100kB/s"), // A drain lasts until a merge raises this.
	})
	s.expectRun("success")
	s.merge(first, "merge")
	s.expectRun("success")
	s.expectComments(first, "adopts 1 topic", `: applied\n.*topic "orders"`)
}

func (s *story) mergeABranchThatIsBehind() {
	s.push("main", "Push without a request", files{"kafka/variables.hcl": `variable "width" { default = 2 }` + "\n"})
	s.expectMatch(s.expectRun("success"), `Commit [0-9a-f]{12} has no pull request`)

	// Only the merge with main has the variable.
	s.checkOut("origin/main~1")
	request := s.propose("Add refunds", files{"kafka/refunds.hcl": strings.Replace(newTopic("refunds"), "1", "var.width", 1)})
	s.expectRun("success")
	s.push("add-refunds", "Add returns", files{"kafka/returns.hcl": newTopic("returns")})
	s.expectRun("success")
	s.merge(request, "squash")
	s.expectRun("success")
	s.expectComments(request, "2 to create.*partitions 2", ": applied and verified.*refunds")
	s.await("the topics exist", func(snap *state.Snapshot) bool { return snap.Topic("refunds") != nil })

	before := s.comments(request)
	s.call("PATCH", fmt.Sprint(s.api, "pulls/", request), fields{"title": "Add refunds and returns"}, nil)
	s.expectRun("success")
	if after := s.comments(request); !slices.Equal(after, before) {
		s.Errorf("a new title has changed the comments to %q", after)
	}
}

func (s *story) refuseAConflict() {
	s.byHand("5h")
	request := s.propose("Roll segments later", s.edited(`"2h"`, `"3h"`))
	s.expectRun("failure")
	s.expectComments(request, "do not merge yet, 1 conflict")
	s.checkOut("origin/main")
}

func (s *story) findAndUndoDrift() {
	const target = "topic.orders:segment.ms"
	s.dispatch("")
	s.expectMatch(s.expectRun("failure"), "-target "+target)
	s.dispatch(target)
	s.expectRun("success")
	s.dispatch("")
	s.expectMatch(s.expectRun("success"), "No drift")
}

func (s *story) handOverADrain() {
	const broker = 3
	partitions := s.snapshot().Topic("orders").Partitions
	slow := partitions[slices.IndexFunc(partitions, func(p state.Partition) bool { return slices.Contains(p.Replicas, broker) })].ID
	must(s.T, s.cluster.Fill(s.Context(), "orders", slow, 100_000_000))
	drain := s.propose("Drain a broker", files{"kafka/drain.hcl": fmt.Sprintf("broker \"%d\" { drain = true }\n", broker)})
	s.expectRun("success")
	s.merge(drain, "merge")
	interrupted := s.nextRun()
	s.await("the drain copies", func(snap *state.Snapshot) bool { return snap.Topic("orders").Partitions[slow].InFlight() })

	later := s.propose("Add audit", files{"kafka/audit.hcl": newTopic("audit"), "kafka/apply.hcl": throttle("50MB/s")})
	s.expectRun("success")
	s.merge(later, "merge")
	s.expectEnd(interrupted, "cancelled")
	s.expectRun("success")
	s.expectComments(drain, "drains broker 3", `: applied\n.*Broker 3 is empty`)
	s.expectComments(later, "1 to create", ": applied and verified.*audit")
	wait.Until(s, "the broker is empty, and no throttle is left", func() bool {
		orders := s.snapshot().Topic("orders")
		return !orders.HasReplicasOn(broker) && orders.Config[state.FollowerList].Value == ""
	})
}
