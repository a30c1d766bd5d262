package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
)

// newHosted starts 4 brokers with the given behaviors of hosted services, and with the topic "orders". If the
// cluster moves replicas by itself, its move of partition 1 never ends. The repository is still empty.
func newHosted(t *testing.T, behaviors ...sandbox.Behavior) *branch {
	t.Parallel()
	snap := sandbox.Empty(4, 0)
	snap.Access = &state.Access{Authorizer: true}
	orders := state.Topic{Name: "orders", Config: map[string]state.ConfigValue{}}
	for id := range int32(2) {
		list := []state.BrokerID{1, 2, 3}
		orders.Partitions = append(orders.Partitions, state.Partition{ID: id, Replicas: list, ISR: list, Leader: 1, Size: state.KnownSize(1_000_000)})
	}
	snap.Topics = []state.Topic{orders}
	o := sandbox.Options{Snapshot: snap, Speed: 100, Behaviors: behaviors, Stalled: []state.TopicPartition{{Topic: "orders", Partition: 1}}}
	if !slices.Contains(behaviors, sandbox.MoveReplicas) {
		o.Stalled = nil
	}
	b := newRepository(t)
	b.box = startChecked(t, o)
	return b
}

// newRepository returns a branch with an empty git repository and no cluster.
func newRepository(t *testing.T) *branch {
	b := &branch{T: t, root: t.TempDir()}
	b.dir = filepath.Join(b.root, "prod")
	b.git("init", "--quiet", "--template=", "--initial-branch=main")
	return b
}

func (b *branch) read(name string) string {
	b.Helper()
	text, err := os.ReadFile(filepath.Join(b.dir, name))
	b.must(err)
	return string(text)
}

// importCluster imports the embedded cluster, and reports whether import wrote place_replicas = false.
func (b *branch) importCluster() bool {
	b.Helper()
	b.ballast(exitDone, "Imported 1 topic", "import", "-bootstrap", b.box.Bootstrap()[0])
	return strings.Contains(b.read("cluster.hcl"), "place_replicas = false")
}

func (b *branch) leavePlacementToCluster() {
	b.write("cluster.hcl", strings.Replace(b.read("cluster.hcl"), "{\n", "{\nplace_replicas = false\n", 1))
}

// followTheREADME performs the everyday tasks from the README on an imported cluster. The cluster must have
// the topic "orders", with two partitions and some records. If grants is true, the tasks include ACLs.
func (b *branch) followTheREADME(grants bool) {
	b.Helper()
	applies := func(says string) {
		b.Helper()
		if out := b.ballast(exitDone, says, "apply", "-auto-approve"); strings.Contains(out, "is down") {
			b.Errorf("got %v, want no %q in it", out, "is down")
		}
		b.ballast(exitDone, "No changes", "plan", "-detailed-exitcode")
	}
	b.ballast(exitDone, "No changes", "plan", "-detailed-exitcode")

	b.write("main.hcl", topicWith("payments", "partitions = 2", "replication_factor = 3"))
	b.ballast(exitChanges, "the topic does not exist", "drift")
	applies("1 topic created")

	b.write("topics.hcl", strings.Replace(b.read("topics.hcl"), "= 2", "= 4", 1))
	b.write("main.hcl", topicWith("payments", "partitions = 2", "replication_factor = 3", segmentOf(anHour)))
	applies("2 partitions added")

	if grants {
		b.write("access.hcl", `principal "User:sa-1" { writes = ["orders"] }`)
		applies("Granted")
		b.write("access.hcl", `principal "User:sa-1" {}`)
		applies("Revoked")
	}

	b.commit(b.read("main.hcl"))
	b.job(exitDone, "", "-since", "HEAD")
	b.merge(exitDone, "1 topic created", topicWith("payments", "partitions = 3", "replication_factor = 3")+
		topicWith("audit", "partitions = 1", "replication_factor = 3"))
	b.merge(exitDone, "2 topics deleted", "absent_topic \"payments\" {}\nabsent_topic \"audit\" {}\n")

	b.ballast(exitDone, "No drift", "drift")
	b.ballast(exitDone, "", "check")
	b.ballast(exitDone, "", "status")
}

func TestEverydayTasksPassOnHostedClusters(t *testing.T) {
	t.Parallel()
	clusters := [][]sandbox.Behavior{
		{sandbox.MoveReplicas, sandbox.ListTargets},
		{sandbox.MoveReplicas, sandbox.ListTargets, sandbox.DenyReassignments},
		{sandbox.MoveReplicas, sandbox.LackReassignments},
		sandbox.Behaviors,
	}
	for _, behavior := range sandbox.Behaviors {
		clusters = append(clusters, []sandbox.Behavior{behavior})
	}
	for _, behaviors := range slow.Size(clusters[2:4], clusters) {
		t.Run(fmt.Sprint(behaviors[:min(len(behaviors), 3)]), func(t *testing.T) {
			b := newHosted(t, behaviors...)
			has := func(some ...sandbox.Behavior) bool {
				return slices.ContainsFunc(some, func(one sandbox.Behavior) bool { return slices.Contains(behaviors, one) })
			}
			isSet := b.importCluster()
			if want := has(sandbox.LackReassignments, sandbox.DenyReassignments, sandbox.HideReplicas); isSet != want {
				t.Fatalf("import writes place_replicas = false: %t, want %t:\n%s", isSet, want, b.read("cluster.hcl"))
			}
			if !isSet && has(sandbox.RefuseAssignments, sandbox.IgnoreAssignments, sandbox.MoveReplicas, sandbox.DenyLogDirs) {
				b.leavePlacementToCluster()
			}
			b.followTheREADME(true)
		})
	}
}

func TestWhatAHostedClusterCannotDoIsOneClearError(t *testing.T) {
	t.Parallel()
	const setIt = "place_replicas = false"
	plan, apply := []string{"plan"}, []string{"apply", "-auto-approve"}
	newTopic := func(lines ...string) string {
		return topicWith("orders") + topicWith("new", append(lines, "partitions = 2")...)
	}
	const two, three, moves = "replication_factor = 2", "replication_factor = 3", "replicas { brokers = [2, 3, 4] }"
	for name, c := range map[string]struct {
		behavior sandbox.Behavior
		hosted   bool
		hcl      string
		command  []string
		exit     int
		says     string
	}{
		"refused creation":       {sandbox.RefuseAssignments, false, newTopic(three), plan, exitError, setIt},
		"refused growth":         {sandbox.RefuseAssignments, false, topicWith("orders", "partitions = 3"), plan, exitError, setIt},
		"other brokers":          {sandbox.IgnoreAssignments, false, newTopic(three, moves), apply, exitPartWay, setIt},
		"refused factor":         {sandbox.RefuseFactor, true, newTopic(two), plan, exitError, "factor must be 3"},
		"replaced factor":        {sandbox.ReplaceFactor, true, newTopic(two), plan, exitError, "would use replication_factor = 3"},
		"another factor":         {sandbox.RefuseFactor, true, topicWith("orders", two), plan, exitError, "its block: replication_factor = 3"},
		"another factor drifts":  {sandbox.RefuseFactor, true, topicWith("orders", two), []string{"drift"}, exitChanges, "so declare 3"},
		"a rule":                 {sandbox.LackReassignments, true, topicWith("orders", moves), []string{"validate"}, exitError, "replicas.brokers needs"},
		"a drain":                {sandbox.LackReassignments, true, drain1, plan, exitError, "broker block needs"},
		"an election":            {sandbox.LackReassignments, true, "", []string{"elect"}, exitError, "chooses its leaders itself"},
		"no reassignments":       {sandbox.LackReassignments, false, topicWith("orders", moves), plan, exitError, setIt},
		"denied reassignments":   {sandbox.DenyReassignments, false, topicWith("orders", moves), apply, exitError, "denies the list of its moves"},
		"no replicas":            {sandbox.HideReplicas, false, topicWith("orders"), plan, exitError, setIt},
		"no replicas to check":   {sandbox.HideReplicas, true, "", []string{"check", "-without-broker", "2"}, exitChanges, "effect of a stop is unknown"},
		"no sizes":               {sandbox.DenyLogDirs, true, `absent_topic "orders" { max_bytes = "1TB" }`, plan, exitError, "allow_unknown_size = true"},
		"no sizes, with consent": {sandbox.DenyLogDirs, true, `absent_topic "orders" { allow_unknown_size = true }`, apply, exitDone, "amount is unknown"},
		"unknown sizes":          {sandbox.DenyLogDirs, false, `absent_topic "orders" { allow_unknown_size = true }`, plan, exitError, "needs Describe"},
		"unknown disks":          {sandbox.DenyLogDirs, false, "", []string{"check"}, exitChanges, "needs Describe on the cluster"},
		"no disks to check":      {sandbox.DenyLogDirs, true, "", []string{"check"}, exitDone, "does not offer it: disks, the KRaft quorum"},
		"no min ISR":             {sandbox.LackConfigs, true, topicWith("orders", "min_insync_replicas = 2"), plan, exitError, "does not offer min.insync"},
		"no throttles":           {sandbox.LackConfigs, false, topicWith("orders", moves), plan, exitError, "does not offer replication throttles"},
		"refused min ISR":        {sandbox.RefuseMinISR, true, topicWith("orders", "min_insync_replicas = 2"), plan, exitError, "POLICY_VIOLATION"},
		"remote data":            {sandbox.RemoteLogDir, true, `absent_topic "orders" { max_bytes = "2MB" }`, plan, exitError, "allow_remote = true"},
	} {
		t.Run(name, func(t *testing.T) {
			if c.exit == exitPartWay {
				slow.Test(t, "waits for metadata that can lag")
			}
			b := newHosted(t, c.behavior)
			b.write("main.hcl", fmt.Sprintf("cluster \"lab\" {\nbootstrap = [%q]\nplace_replicas = %t\n}\n%s", b.box.Bootstrap()[0], !c.hosted, c.hcl))
			out := strings.Join(strings.Fields(b.ballast(c.exit, "", c.command...)), " ")
			if !strings.Contains(out, c.says) || strings.Count(out, "Error:") > 1+len(c.command)/2 || strings.Contains(out, "omebody else") {
				t.Errorf("it does not say only %q:\n%s", c.says, out)
			}
			if writes := b.box.Writes(); c.exit == exitError && len(writes) > 0 {
				t.Errorf("it wrote %v", writes)
			}
		})
	}
}

// A snapshot records what a hosted cluster does not offer, so a review needs no connection to know it.
func TestReviewsSeeWhatIsNotOffered(t *testing.T) {
	b := newHosted(t, sandbox.LackReassignments, sandbox.DenyLogDirs, sandbox.LackConfigs, sandbox.FixSegmentBytes)
	b.importCluster()
	file := filepath.Join(b.root, "prod.json")
	if out := b.ballast(exitDone, "Saved", "snapshot", "-out", file); strings.Contains(out, "Warning") {
		t.Errorf("got %v, want no %q in it", out, "Warning")
	}
	b.ballast(exitDone, "No changes", "plan", "-snapshot", file)

	b.write("main.hcl", topicWith("new", "partitions = 2", "replication_factor = 3"))
	saved := filepath.Join(b.root, "reviewed.plan")
	b.ballast(exitDone, "1 topic created", "apply", "-auto-approve", "-sandbox", file)
	b.ballast(exitDone, "", "plan", "-snapshot", file, "-out", saved)
	if code, out, errOut := ballast("apply", "-config", b.dir, saved); code != exitDone {
		t.Fatalf("got %v, %v, want code = exitDone", out, errOut)
	}
	for _, r := range b.box.Requests(kmsg.CreateTopics.Int16()) {
		if topic := r.Message.(*kmsg.CreateTopicsRequest).Topics[0]; len(topic.ReplicaAssignment) > 0 {
			t.Errorf("ballast chose the brokers of %s", topic.Topic)
		}
	}
}
