package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/config"
	"ballast/planner"
	"ballast/plans"
	"ballast/state"
)

// kindCase is the smallest change that needs a kind of step: testdata/kinds/KIND.hcl on the
// cluster in testdata/kinds/cluster.json.
type kindCase struct {
	key     plans.Key // of one of its edits
	shown   string    // in the plan, in every format
	request kmsg.Key  // that carries it out
}

var kindCases = map[plans.Kind]kindCase{
	plans.Cordon:        {plans.Key{Address: "broker.4", Field: plans.FieldCordon}, "cordon", kmsg.IncrementalAlterConfigs},
	plans.CreateTopic:   {plans.TopicKey("audit", plans.FieldExists, ""), "audit", kmsg.CreateTopics},
	plans.SetConfig:     {plans.TopicKey("orders", plans.FieldConfig, "retention.ms"), "retention.ms", kmsg.IncrementalAlterConfigs},
	plans.AddPartitions: {plans.TopicKey("orders", plans.FieldPartitions, ""), "adds 1 partition", kmsg.CreatePartitions},
	plans.Reassign:      {plans.TopicKey("orders", plans.FieldReplicas, "0"), "copies 1 replica", kmsg.AlterPartitionAssignments},
	plans.MoveLogDir:    {plans.Key{Address: "broker.1", Field: plans.FieldLogDir, Item: "orders-0"}, "/data/b", kmsg.AlterReplicaLogDirs},
	plans.ElectLeaders:  {plans.TopicKey("orders", plans.FieldLeaders, "0"), "moves 1 leader", kmsg.ElectLeaders},
	plans.DeleteTopic:   {plans.TopicKey("orders", plans.FieldExists, ""), "1 to delete", kmsg.DeleteTopics},
	plans.Grant:         {plans.Key{Address: "principal.User:new", Field: plans.FieldACL, Item: `Read on topic "orders"`}, "User:new", kmsg.CreateACLs},
	plans.Revoke:        {plans.Key{Address: "principal.User:old", Field: plans.FieldACL, Item: `Read on topic "orders"`}, "User:old", kmsg.DeleteACLs},
}

const kindsDir = "testdata/kinds/"

// kindTest has the configuration of a kindCase in a directory.
type kindTest struct {
	*testing.T
	kindCase
	kind plans.Kind
	dir  string
}

// forEachKind runs a test for every kind of step that package plans declares.
func forEachKind(t *testing.T, test func(k *kindTest)) {
	t.Parallel()
	declared := regexp.MustCompile(`(?m)^\t\w+ +Kind = "(\w+)"`).FindAllStringSubmatch(read("../../plans/step.go"), -1)
	if len(declared) != len(kindCases) {
		t.Fatalf("plans/step.go has %d kinds of steps, and kindCases has %d", len(declared), len(kindCases))
	}
	for _, m := range declared {
		t.Run(m[1], func(t *testing.T) {
			t.Parallel()
			k := &kindTest{T: t, kindCase: kindCases[plans.Kind(m[1])], kind: plans.Kind(m[1]), dir: t.TempDir()}
			k.put("main.hcl", read(kindsDir+m[1]+".hcl"))
			k.put("apply.hcl", `apply { gate_settle = "0s" }`)
			test(k)
		})
	}
}

func (k *kindTest) put(name, text string) {
	k.Helper()
	file := filepath.Join(k.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text+"\n"), 0o644)); err != nil {
		k.Fatal(err)
	}
}

// run runs a command that must exit with a code, and returns its standard output.
func (k *kindTest) run(want int, args ...string) string {
	k.Helper()
	code, out, errOut := ballast(args...)
	if code != want {
		k.Fatalf("ballast %s exits with %d, want %d:\n%s%s", strings.Join(args, " "), code, want, out, errOut)
	}
	return out
}

// offline is run with the snapshot and the directory.
func (k *kindTest) offline(want int, args ...string) string {
	k.Helper()
	return k.run(want, append(args, "-snapshot", kindsDir+"cluster.json", k.dir)...)
}

func (k *kindTest) plan(flags ...string) *plans.Plan {
	k.Helper()
	p, err := plans.Decode(strings.NewReader(k.offline(exitDone, append([]string{"plan", "-json"}, flags...)...)), "the plan")
	if err != nil {
		k.Fatal(err)
	}
	return p
}

func (k *kindTest) hasStep(p *plans.Plan) bool {
	return slices.ContainsFunc(p.Steps, func(s plans.Step) bool { return s.Kind == k.kind })
}

func (k *kindTest) expect(holds bool, problem string) {
	k.Helper()
	if !holds {
		k.Error(problem)
	}
}

// A new kind of step fails here until every reader of plans knows it.
func TestEveryKindOfStepReachesEveryReader(t *testing.T) {
	forEachKind(t, func(k *kindTest) {
		p := k.plan()
		if !k.hasStep(p) {
			k.Fatalf("the plan has the steps %+v", p.Steps)
		}
		k.checkDocument(p)
		k.checkScope()
		for _, format := range []string{formatText, formatMarkdown, formatHTML} {
			k.expect(strings.Contains(k.offline(exitChanges, "plan", "-detailed-exitcode", "-full", "-format", format), k.shown), format+" does not show it")
		}
		k.offline(exitChanges, "drift")
		k.checkMerge()
		report := k.run(exitDone, "apply", "-sandbox", kindsDir+"cluster.json", k.dir)
		k.expect(strings.Contains(report, "\nDone in "), "the result of apply does not count it:\n"+report)

		k.put("policy.hcl", fmt.Sprintf("policy \"no\" {\nerror_message = \"refused\"\ncondition = "+
			"length([for e in plan.edits : e if e.address == %q && e.field == %q && e.item == %q]) == 0\n}", k.key.Address, k.key.Field, k.key.Item))
		k.expect(strings.Contains(k.offline(exitError, "plan", "-json"), `"code":"policy"`), "a policy cannot refuse it")
	})
}

// checkDocument checks the readers that get only the plan.
func (k *kindTest) checkDocument(p *plans.Plan) {
	hasKey := func(e plans.Edit) bool { return e.Key == k.key && e.Before != e.After }
	k.expect(slices.ContainsFunc(slices.Collect(p.Edits()), hasKey), "Edits lacks it")
	k.expect(p.Work()[k.key.Address] != nil, "Work lacks its address")
	counts := p.Summary
	counts.TopicsUnchanged, counts.TopicsUnmanaged = 0, 0
	k.expect(counts != plans.Summary{}, "the summary does not count it")
	nothing := plans.Plan{Format: p.Format, Version: p.Version, Revision: p.Revision, Cluster: p.Cluster, Apply: p.Apply, Journal: p.Journal}
	k.expect(plans.Digest(&nothing) != p.Digest, "the digest does not cover it")

	declared := config.Load(k.dir, config.Options{}).Desired
	k.expect(planner.Undeclared(declared, p) == "", "-resume refuses it")
	other := *declared
	other.Topics, other.Absent, other.Brokers, other.Principals = nil, nil, nil, nil
	copiesNothing := k.kind == plans.ElectLeaders // any replica can lead
	k.expect(planner.Undeclared(&other, p) != "" || copiesNothing, "-resume accepts it without its declaration")
}

// checkMerge checks that the merge of the change carries it out.
func (k *kindTest) checkMerge() {
	b := startBranch(k.T, k.snapshot("cluster.json"))
	before := map[plans.Kind]string{plans.Revoke: `principal "User:old" { reads = ["orders"] }`}
	b.commit(before[k.kind])
	b.job(exitDone, "", "-since", "HEAD")
	b.merge(exitDone, "Done in ", read(filepath.Join(k.dir, "main.hcl")))
	b.ballast(exitDone, "", "plan", "-detailed-exitcode")
}

func (k *kindTest) snapshot(name string) *state.Snapshot {
	k.Helper()
	snap, _, err := state.ReadFile(kindsDir + name)
	if err != nil {
		k.Fatal(err)
	}
	return snap
}

// checkScope checks that a plan has the step only if its address is in the scope.
func (k *kindTest) checkScope() {
	k.expect(k.hasStep(k.plan("-target", string(k.key.Address))), "-target does not select it")
	base := &kindTest{T: k.T, dir: k.TempDir()}
	base.put("main.hcl", `principal "User:old" { reads = ["orders"] }`) // a merge revokes only what was declared
	k.expect(k.hasStep(k.plan("-base", base.dir)), "a review does not have it")
	k.expect(k.plan("-base", k.dir).Empty(), "a review of no change has it")
}

func TestTheExpectedDigestCoversTheSettingsOfApply(t *testing.T) {
	t.Parallel()
	k := &kindTest{T: t, dir: t.TempDir()}
	k.put("main.hcl", read(kindsDir+"reassign.hcl"))
	p := k.plan()
	rehearse := []string{"apply", "-sandbox", kindsDir + "cluster.json", "-expect-digest", p.Digest}
	k.run(exitDone, append(rehearse, "-throttle", "20MB/s", k.dir)...) // the operator's own flag

	p.Apply.BytesPerSecond *= 100
	p.Steps = plans.Order(p)
	p.Digest = plans.Digest(p)
	var resealed strings.Builder
	if err := plans.Encode(&resealed, p); err != nil {
		t.Fatal(err)
	}
	k.put("resealed.plan", resealed.String())
	_, _, errOut := ballast(append(rehearse, "-config", k.dir, filepath.Join(k.dir, "resealed.plan"))...)
	k.expect(strings.Contains(errOut, "This is not the expected plan"), errOut)

	k.put("old.plan", strings.Replace(resealed.String(), fmt.Sprintf(`"revision":%d,`, plans.Revision), "", 1))
	_, _, errOut = ballast("show", filepath.Join(k.dir, "old.plan"))
	k.expect(strings.Contains(errOut, "another version of ballast made this plan") && strings.Contains(errOut, "Make another plan"), errOut)
}
