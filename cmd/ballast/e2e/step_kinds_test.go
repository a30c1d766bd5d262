package e2e

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/config"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
	"ballast/test/snapshotfile"
)

// kindCase is the smallest change that needs a kind of step: testdata/kinds/KIND.hcl on the
// cluster in testdata/kinds/cluster.json.
type kindCase struct {
	// key is the key of one of the plan's edits.
	key plans.Key
	// cause is the address that asks for the edit, if that is not the key's own.
	cause plans.Address
	// shown is a text that the plan must contain in every output format.
	shown string
	// request is the Kafka request that carries out the step.
	request kmsg.Key
	// base is the configuration before the change. It matches the cluster.
	base string
	// byHand gives the key a value that is neither the old nor the new one. It is nil if there
	// is no third value, because the edit is between plans.Absent and plans.Present.
	byHand func(s *state.Snapshot)
	// isRule is set if no block declares the value itself. A merge then has nothing to conflict with.
	isRule bool
}

var kindCases = map[plans.Kind]kindCase{
	plans.Cordon: {
		key: plans.BrokerKey(4, plans.FieldCordon, ""), shown: "cordon", request: kmsg.IncrementalAlterConfigs,
	},
	plans.Demote: {
		key: plans.TopicKey("orders", plans.FieldLeaders, "0"), shown: "moves 1 leader", request: kmsg.ElectLeaders,
		cause: plans.BrokerAddress(1), byHand: keepOnlyTheLeader, isRule: true,
	},
	plans.CreateTopic: {
		key: plans.TopicKey("audit", plans.FieldExists, ""), shown: "audit", request: kmsg.CreateTopics,
	},
	plans.SetConfig: {
		key: plans.TopicKey("orders", plans.FieldConfig, "retention.ms"), shown: "retention.ms",
		request: kmsg.IncrementalAlterConfigs,
		base:    `topic "orders" {}`,
		byHand: func(s *state.Snapshot) {
			s.Topic("orders").Config["retention.ms"] = state.ConfigValue{Value: "999999999", Source: state.SourceTopic}
		},
	},
	plans.AddPartitions: {
		key: plans.TopicKey("orders", plans.FieldPartitions, ""), shown: "(cannot be undone)", request: kmsg.CreatePartitions,
		base: `topic "orders" { partitions = 1 }`,
		byHand: func(s *state.Snapshot) {
			orders := s.Topic("orders")
			orders.Partitions = slices.Repeat(orders.Partitions, 3)
			orders.Partitions[1].ID, orders.Partitions[2].ID = 1, 2
		},
	},
	plans.Reassign: {
		key: plans.TopicKey("orders", plans.FieldReplicas, "0"), shown: "copies 1 replica",
		request: kmsg.AlterPartitionAssignments,
		base:    `topic "orders" { replication_factor = 2 }`, byHand: keepOnlyTheLeader,
	},
	plans.MoveLogDir: {
		key: plans.BrokerKey(1, plans.FieldLogDir, "orders-0"), shown: "/data/b", request: kmsg.AlterReplicaLogDirs,
		byHand: func(s *state.Snapshot) { s.Topic("orders").Partitions[0].LogDirs[0].Path = "/data/c" }, isRule: true,
	},
	plans.ElectLeaders: {
		key: plans.TopicKey("orders", plans.FieldLeaders, "0"), shown: "moves 1 leader", request: kmsg.ElectLeaders,
		byHand: keepOnlyTheLeader, isRule: true,
	},
	plans.DeleteTopic: {
		key: plans.TopicKey("orders", plans.FieldExists, ""), shown: "1 to delete", request: kmsg.DeleteTopics,
	},
	plans.Grant: {
		key: plans.ACLKey(readACL("User:new", "orders")), shown: "User:new", request: kmsg.CreateACLs,
	},
	plans.Revoke: {
		key: plans.ACLKey(readACL("User:old", "orders")), shown: "User:old", request: kmsg.DeleteACLs,
		// The base declares the ACL, because a merge revokes only ACLs that were declared.
		base: `principal "User:old" { reads = ["orders"] }`,
	},
	plans.SetValues: {
		key: plans.ValueKey(state.Entity{Block: "quota", Name: "User:old"}, "producer_byte_rate"), shown: "5.0 MB/s",
		request: kmsg.AlterClientQuotas,
		base:    `quota "User:old" { producer_byte_rate = "1MB/s" }`,
		byHand:  func(s *state.Snapshot) { s.Values["quota"].Entities["User:old"]["producer_byte_rate"] = "7" },
	},
}

func keepOnlyTheLeader(s *state.Snapshot) {
	p := &s.Topic("orders").Partitions[0]
	p.Replicas, p.ISR = p.Replicas[:1], p.ISR[:1]
}

const kindsDir = "testdata/kinds/"

// kindTest tests one kind of step. dir has the configuration of its kindCase.
type kindTest struct {
	*testing.T
	kindCase
	kind plans.Kind
	dir  string
}

// forEachKind runs a test for every kind of step that package plans declares.
func forEachKind(t *testing.T, test func(k *kindTest)) {
	t.Parallel()
	declared := regexp.MustCompile(`(?m)^\t\w+ +Kind = "(\w+)"`).FindAllStringSubmatch(
		read("../../../planner/plans/step.go"), -1)
	require.Len(t, declared, len(kindCases), "each kind of step has an entry in kindCases")
	for _, m := range declared {
		t.Run(m[1], func(t *testing.T) {
			t.Parallel()
			k := &kindTest{T: t, kindCase: kindCases[plans.Kind(m[1])], kind: plans.Kind(m[1]), dir: t.TempDir()}
			k.cause = cmp.Or(k.cause, k.key.Address)
			k.put("main.hcl", read(kindsDir+m[1]+".hcl"))
			k.put("apply.hcl", `apply { gate_settle = "0s" }`)
			test(k)
		})
	}
}

func (k *kindTest) put(name, text string) {
	k.Helper()
	file := filepath.Join(k.dir, name)
	require.NoError(k, errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text+"\n"), 0o644)))
}

// run runs a command that must exit with a code, and returns its standard output.
func (k *kindTest) run(want int, args ...string) string {
	k.Helper()
	code, out, errOut := ballast(args...)
	require.Equal(k, want, code, "ballast %v\n%s%s", args, out, errOut)
	return out
}

// offline runs a command on the test's directory, with cluster.json as its snapshot.
func (k *kindTest) offline(want int, args ...string) string {
	k.Helper()
	return k.run(want, append(args, "-snapshot", kindsDir+"cluster.json", k.dir)...)
}

func (k *kindTest) plan(flags ...string) *plans.Plan {
	k.Helper()
	p, err := plans.Decode(strings.NewReader(k.offline(exitDone, append([]string{"plan", "-json"}, flags...)...)),
		"the plan")
	require.NoError(k, err)
	return p
}

func (k *kindTest) hasStep(p *plans.Plan) bool {
	return slices.ContainsFunc(p.Steps, func(s plans.Step) bool { return s.Kind == k.kind })
}

// A new kind of step fails this test until all code that reads plans handles it.
func TestEveryKindOfStepReachesEveryReader(t *testing.T) {
	slow.Test(t, "runs many commands")
	planSchema, driftSchema := schemaOf(t, "plan"), schemaOf(t, "drift")
	forEachKind(t, func(k *kindTest) {
		p := k.plan()
		require.True(k, k.hasStep(p), "the plan has the steps %+v", p.Steps)
		checkSchema(k.T, planSchema, "docs/schemas/plan.schema.json", k.offline(exitDone, "plan", "-json"))
		k.checkDocument(p)
		k.checkStale(p)
		k.checkScope()
		for _, format := range []string{"text", "markdown", "html"} {
			assert.Contains(k, k.offline(exitChanges, "plan", "-detailed-exitcode", "-full", "-format", format), k.shown,
				format+" does not show it")
		}
		checkSchema(k.T, driftSchema, "docs/schemas/drift.schema.json", k.offline(exitChanges, "drift", "-json"))
		k.checkMerge(p)
		k.checkConflict()
		report := k.run(exitDone, "apply", "-sandbox", kindsDir+"cluster.json", k.dir)
		assert.Contains(k, report, "\nDone in ", "the result of apply does not count it")

		k.put("policy.hcl", fmt.Sprintf(`
			policy "no" {
				error_message = "refused"
				condition = length([for e in plan.edits : e if e.address == %q && e.field == %q && e.item == %q]) == 0
			}`, k.key.Address, k.key.Field, k.key.Item))
		assert.Contains(k, k.offline(exitError, "plan", "-json"), `"code":"policy"`, "a policy cannot refuse it")
	})
}

// checkDocument checks the functions that inspect a plan without a cluster.
func (k *kindTest) checkDocument(p *plans.Plan) {
	hasKey := func(e plans.Edit) bool { return e.Key == k.key && e.Before != e.After }
	assert.True(k, slices.ContainsFunc(slices.Collect(p.Edits()), hasKey), "Edits lacks it")
	assert.NotNil(k, p.Work()[k.cause], "Work lacks its address")
	counts := p.Summary
	counts.TopicsUnchanged, counts.TopicsUnmanaged = 0, 0
	assert.NotZero(k, counts, "the summary does not count it")
	nothing := plans.Plan{
		Format: p.Format, Version: p.Version, Revision: p.Revision, Cluster: p.Cluster, Apply: p.Apply, Journal: p.Journal,
	}
	assert.NotEqual(k, p.Digest, plans.Digest(&nothing), "the digest does not cover it")

	declared := config.Load(k.dir, config.Options{}).Desired
	assert.Empty(k, planner.Undeclared(declared, p), "Undeclared refuses it")
	// An election needs no declaration, because any replica can lead.
	if k.kind != plans.ElectLeaders && k.kind != plans.Demote {
		assert.NotEmpty(k, planner.Undeclared(&config.Desired{}, p), "Undeclared accepts it without its declaration")
	}
}

// checkStale checks that a saved plan is refused once somebody else has changed its value.
func (k *kindTest) checkStale(p *plans.Plan) {
	live := k.snapshot("cluster.json")
	assert.Nil(k, plans.Stale(p, live), "Stale refuses it on the cluster that it was planned for")
	if k.byHand != nil {
		k.byHand(live)
		assert.NotNil(k, plans.Stale(p, live), "Stale accepts it after a change by hand")
		return
	}
	for e := range p.Edits() {
		if e.Key == k.key {
			assert.ElementsMatch(k, []string{plans.Absent, plans.Present}, []string{e.Before, e.After},
				"its kindCase needs byHand")
		}
	}
}

// branchAtBase returns a branch whose last applied commit has the configuration before the change.
func (k *kindTest) branchAtBase(snap *state.Snapshot) *branch {
	b := startBranch(k.T, snap)
	b.commit(k.base)
	b.job(exitDone, "", "-since", "HEAD")
	return b
}

// checkMerge checks that the merge of the change carries it out, and that snapshots show the result.
func (k *kindTest) checkMerge(p *plans.Plan) {
	b := k.branchAtBase(k.snapshot("cluster.json"))
	b.merge(exitDone, "Done in ", read(filepath.Join(k.dir, "main.hcl")))
	b.ballast(exitDone, "", "plan", "-detailed-exitcode")
	rest := planner.Make(config.Load(k.dir, config.Options{}).Desired, b.box.Snapshot(), planner.Options{})
	assert.True(k, rest.Empty(), "Snapshot in state/sandbox does not show it")
	// The key of a broker closes with the plan.
	if !k.cause.IsBroker() {
		assert.Contains(k, read(filepath.Join(b.dir, kindsJournal)), `"awaits":`,
			"addStep in workflow/merge/work.go does not say which request closes its key")
	}

	file := filepath.Join(k.TempDir(), "after.json")
	b.ballast(exitDone, "", "snapshot", "-out", file)
	k.run(exitDone, "plan", "-detailed-exitcode", "-snapshot", file, k.dir)
	after := snapshotfile.Read(k, file)
	assert.Nil(k, plans.Stale(p, after), "Stale refuses it once it is applied, so a saved plan could not be applied again")
	k.run(exitDone, "plan", "-detailed-exitcode", "-bootstrap",
		startChecked(k, sandbox.Options{Snapshot: after}).Bootstrap()[0], k.dir)
}

// checkConflict checks that a merge does not overwrite a change by hand.
func (k *kindTest) checkConflict() {
	if k.byHand == nil || k.isRule {
		return
	}
	changed := k.snapshot("cluster.json")
	k.byHand(changed)
	k.branchAtBase(changed).merge(exitPartWay, "as expected", read(filepath.Join(k.dir, "main.hcl")))
}

func (k *kindTest) snapshot(name string) *state.Snapshot {
	k.Helper()
	return snapshotfile.Read(k, kindsDir+name)
}

// checkScope checks that a plan has the step only if its key is in the scope.
func (k *kindTest) checkScope() {
	assert.True(k, k.hasStep(k.plan("-target", string(k.cause))), "-target does not select it")
	base := &kindTest{T: k.T, dir: k.TempDir()}
	base.put("main.hcl", k.base)
	commitOver(k.T, base.dir, k.dir)
	assert.True(k, k.hasStep(k.plan("-base", "HEAD~1")), "a review does not have it")
	assert.True(k, k.plan("-base", "HEAD").Empty(), "a review of no change has it")

	otherKey := plans.OnlyKeys([]plans.Key{{Address: k.cause, Field: "other"}})
	p := planner.Make(config.Load(k.dir, config.Options{}).Desired, k.snapshot("cluster.json"),
		planner.Options{Scope: otherKey})
	if k.key.Field != plans.FieldExists {
		assert.False(k, k.hasStep(p), "the merge of another key at its address has it")
	}
}

func TestAPlanOfALaterRevisionGetsAClearError(t *testing.T) {
	t.Parallel()
	k := &kindTest{T: t, dir: t.TempDir()}
	k.put("later.plan",
		strings.Replace(read(kindsDir+"reassign.plan"), `"revision":2,`, `"revision":999,`, 1))
	_, _, errOut := ballast("show", filepath.Join(k.dir, "later.plan"))
	assert.Contains(t, errOut, "another version of ballast made this plan")
	assert.Contains(t, errOut, "Make another plan")
}
