package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/snapshotfile"
)

// expectation is the contents of a case's expect.json: the result that plan or validate must have.
type expectation struct {
	Description string
	Verb        string
	Args        []string
	Exit        *int
	Errors      []wantedDiagnostic
	Warnings    []wantedDiagnostic
	Diagnostics []wantedDiagnostic
	NoErrors    bool `json:"no_errors"`
	// Summary has the expected values of some fields of the plan's summary.
	Summary map[string]any
	Copies  *int
	// If CopiesExact is false, Copies is only an upper limit.
	CopiesExact *bool `json:"copies_exact"`
	Removed     *int
	LeaderMoves *int `json:"leader_moves"`
	// Assignments is indexed by topic, then by partition.
	Assignments map[string]map[string]wantedReplicas
	// Config is indexed by topic, then by config name, then by the JSON field of the config change.
	Config        map[string]map[string]map[string]string
	Unchanged     []string
	Risks         map[string][]string
	InFlight      []map[string]any `json:"in_flight"`
	After         wantedState
	Steps         []struct{ Before, After wantedStep }
	NeverSameTime []string                        `json:"never_same_time"`
	SecondEmpty   bool                            `json:"second_plan_empty"`
	EveryStep     map[plans.Kind]struct{ ID int } `json:"every_step"`
	NeverShown    []string                        `json:"never_shown"`
	Rules         declared
}

type wantedDiagnostic struct {
	Code, Topic, File string
	Line              int
	Mentions          []string
}

type wantedReplicas struct {
	After    []state.BrokerID
	AfterSet []state.BrokerID `json:"after_set"`
	Contains []state.BrokerID
	Excludes []state.BrokerID
}

type wantedStep struct {
	Kind  plans.Kind
	Topic string
}

// caseRun runs one acceptance case from testdata/cases, and holds its result. Its checks are in the other
// case_*_test.go files.
type caseRun struct {
	*testing.T
	dir    string
	want   expectation
	before *state.Snapshot
	plan   *plans.Plan
	exit   int
	// after is the snapshot with all changes of the plan applied.
	after *state.Snapshot
}

// TestCases runs the acceptance cases: each is a configuration, a snapshot,
// and the expected result.
func TestCases(t *testing.T) {
	t.Parallel()
	dirs, err := filepath.Glob("testdata/cases/*/expect.json")
	require.NoError(t, err)
	require.NotEmpty(t, dirs, "there are no cases")
	for _, file := range dirs {
		t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) { runCase(t, file) })
	}
}

func runCase(t *testing.T, file string) {
	j := &caseRun{T: t, dir: t.TempDir()}
	src, err := os.ReadFile(file)
	require.NoError(t, err)
	d := json.NewDecoder(bytes.NewReader(src))
	d.DisallowUnknownFields()
	require.NoError(t, d.Decode(&j.want))
	require.NoError(t, os.CopyFS(j.dir, os.DirFS(filepath.Dir(file))))
	os.Remove(filepath.Join(j.dir, "expect.json"))
	if j.want.Verb == "validate" {
		j.validate()
		return
	}
	j.checkPlan()
}

func (j *caseRun) planOf(snapshot string) (int, string, string) {
	args := append([]string{"plan", "-json", "-detailed-exitcode", "-snapshot", snapshot}, j.want.Args...)
	return ballast(append(args, j.dir)...)
}

func (j *caseRun) validate() {
	code, _, errOut := ballast("validate", j.dir)
	j.checkExit(code, errOut)
	j.checkPrinted(errOut)
}

// checkPlan plans from the case's snapshot and runs all checks on the result.
func (j *caseRun) checkPlan() {
	file := filepath.Join(j.dir, "snapshot.json")
	j.before = snapshotfile.Read(j, file)
	code, out, errOut := j.planOf(file)
	for _, text := range j.want.NeverShown {
		assert.NotContains(j, out+errOut, text)
	}
	j.exit = code
	j.checkExit(code, errOut)
	var err error
	j.plan, err = plans.Decode(strings.NewReader(out), "plan")
	require.NoError(j, err)
	j.after = j.replayChanges()
	j.checkDocument()
	j.checkChanges()
	j.checkSummary()
	j.checkBrokers()
	j.checkSteps()
	j.checkRules()
	j.checkExpected()
	j.checkOrder(file, out)
	if j.want.SecondEmpty {
		j.checkSecondPlan()
	}
}

func (j *caseRun) checkExit(code int, errOut string) {
	want := 0
	switch {
	case j.want.Exit != nil:
		want = *j.want.Exit
	case len(j.want.Errors) > 0:
		want = 1
	default:
		return
	}
	assert.Equal(j, want, code, errOut)
}

// checkOrder shuffles the lists in the snapshot file and plans again. The output must equal first.
func (j *caseRun) checkOrder(file, first string) {
	var doc map[string]any
	src, _ := os.ReadFile(file)
	d := json.NewDecoder(bytes.NewReader(src))
	d.UseNumber()
	require.NoError(j, d.Decode(&doc))
	shuffle := func(list any) {
		l, _ := list.([]any)
		rand.New(rand.NewSource(7)).Shuffle(len(l), func(a, b int) { l[a], l[b] = l[b], l[a] })
	}
	shuffle(doc["brokers"])
	shuffle(doc["topics"])
	for _, t := range doc["topics"].([]any) {
		shuffle(t.(map[string]any)["partitions"])
		for _, p := range t.(map[string]any)["partitions"].([]any) {
			for _, field := range []string{"isr", "adding", "removing"} {
				shuffle(p.(map[string]any)[field])
			}
		}
	}
	shuffled, err := json.Marshal(doc)
	if err == nil {
		err = os.WriteFile(file, shuffled, 0o644)
	}
	require.NoError(j, err)
	_, out, _ := j.planOf(file)
	assert.Equal(j, first, out, "the plan depends on the order of the snapshot")
}

// checkSecondPlan plans again on the final state, and checks that no changes are left.
func (j *caseRun) checkSecondPlan() {
	file := filepath.Join(j.dir, "after.json")
	snapshotfile.Write(j, file, j.after)
	code, out, errOut := j.planOf(file)
	assert.Equal(j, exitDone, code, "the second plan: %s%s", errOut, firstOf(out, 400))
}

func firstOf(s string, n int) string { return s[:min(n, len(s))] }

func show(tp state.TopicPartition) string { return fmt.Sprintf("%s-%d", tp.Topic, tp.Partition) }
