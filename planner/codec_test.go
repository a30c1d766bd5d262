package planner_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

func write(t testing.TB, p *plans.Plan) string {
	t.Helper()
	var b bytes.Buffer
	require.NoError(t, plans.Encode(&b, p))
	return b.String()
}

// variedPlan returns a plan with many kinds of changes.
func variedPlan() *plans.Plan {
	s := given.Cluster(4, 2, topic("gone", given.On(1)),
		given.WithOverrides(topic("t", given.On(1, 2), given.On(2, 3)), "retention.ms", "1000"))
	s.Topics[1].Partitions[0].Adding = given.On(2)
	d := desired(declaredTopic("fresh", 1, 2, "min.insync.replicas", "1"), keyed(declaredTopic("t", 3, 3)))
	d.Absent = []config.AbsentTopic{{Name: "gone", MaxBytes: 100}}
	d.Topics[1].Leaders.Balance = config.BalanceTopic
	return planOf(d, s)
}

func TestNothingOfADocumentCanBeCutOff(t *testing.T) {
	doc := write(t, variedPlan())
	for n := range len(doc) - 1 {
		_, err := plans.Decode(strings.NewReader(doc[:n]), "p.plan")
		require.Error(t, err, "the first %d bytes", n)
	}
}

func TestNothingOfADocumentCanBeEdited(t *testing.T) {
	doc := write(t, variedPlan())
	for i := range doc {
		if doc[i] < '0' || doc[i] > '9' {
			continue
		}
		edited := doc[:i] + string('0'+(doc[i]-'0'+1)%10) + doc[i+1:]
		_, err := plans.Decode(strings.NewReader(edited), "p.plan")
		require.Error(t, err, "read although byte %d was changed", i)
	}
}

func TestARefusalNamesTheFileAndWhatToDo(t *testing.T) {
	doc := write(t, variedPlan())
	for name, bad := range map[string]string{
		"is empty":      " ",
		"truncated":     doc[:len(doc)/2],
		"not a plan":    `{"format":"ballast-snapshot","version":1}`,
		"has version 2": strings.Replace(doc, `"version":1`, `"version":2`, 1),
		"unknown field": strings.Replace(doc, `"errored"`, `"surprise":1,"errored"`, 1),
		"was edited":    strings.Replace(doc, `"after":3`, `"after":4`, 1),
		"follows":       doc + "{}",
		"invalid JSON":  "plan",
	} {
		t.Run(name, func(t *testing.T) {
			_, err := plans.Decode(strings.NewReader(bad), "p.plan")
			require.ErrorContains(t, err, name)
			assert.Regexp(t, `^p\.plan: `, err.Error())
			require.ErrorContains(t, err, "ballast plan")
		})
	}
}

// Whoever edits a plan can also compute its checksum again.
func TestAPartitionWithoutReplicasIsRefused(t *testing.T) {
	p := variedPlan()
	p.Changes[len(p.Changes)-1].Assignments[0].After = nil
	_, err := plans.Decode(strings.NewReader(write(t, p)), "plan")
	require.ErrorContains(t, err, "has no replicas")
}

func TestWhitespaceDoesNotCountAsAnEdit(t *testing.T) {
	doc := write(t, variedPlan())
	var b bytes.Buffer
	require.NoError(t, json.Indent(&b, []byte(doc), "", "  "))
	p, err := plans.Decode(&b, "p.plan")
	require.NoError(t, err)
	assert.Equal(t, doc, write(t, p))
}

func TestListsAreNeverNull(t *testing.T) {
	for name, p := range map[string]*plans.Plan{
		"changes":          variedPlan(),
		"errors":           planner.Errored(planner.Options{}, nil),
		"an empty cluster": planOf(desired(), given.Cluster(0, 0)),
	} {
		t.Run(name, func(t *testing.T) {
			var doc map[string]any
			require.NoError(t, json.Unmarshal([]byte(write(t, p)), &doc))
			for _, field := range []string{"changes", "in_flight", "brokers", "steps", "diagnostics"} {
				assert.IsType(t, []any{}, doc[field], field)
			}
		})
	}
}

func TestWithoutAConfigurationThereIsStillADocument(t *testing.T) {
	o := planner.Options{
		Tool:              "ballast test",
		ConfigDiagnostics: []diag.Diagnostic{{Severity: diag.SeverityError, Code: "syntax", Summary: "no"}},
	}
	p := planner.Errored(o, nil)
	_, err := plans.Decode(strings.NewReader(write(t, p)), "p")
	require.NoError(t, err)
	assert.True(t, p.Errored)
	assert.Len(t, p.Diagnostics, 1)
}

func TestTheSameDecisionHasTheSameDigest(t *testing.T) {
	plan := func(change func(s *state.Snapshot, d *config.Desired)) string {
		s := given.Cluster(4, 0, topic("t", given.On(1, 2), given.On(2, 3)), topic("u", given.On(1)))
		d := desired(declaredTopic("t", 2, 3), declaredTopic("u", 1, 2))
		change(s, d)
		return planOf(d, s).Digest
	}
	original := plan(func(*state.Snapshot, *config.Desired) {})
	for name, same := range map[string]func(s *state.Snapshot, d *config.Desired){
		"sizes":     func(s *state.Snapshot, d *config.Desired) { s.Topics[0].Partitions[1].Size = state.KnownSize(99_000) },
		"no sizes":  func(s *state.Snapshot, d *config.Desired) { s.Topics[0].Partitions[1].Size = state.Size{} },
		"a comment": func(s *state.Snapshot, d *config.Desired) { d.Topics[0].Source.Line++; d.Digest = "x" },
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, original, plan(same))
		})
	}
	for name, other := range map[string]func(s *state.Snapshot, d *config.Desired){
		"batches":  func(s *state.Snapshot, d *config.Desired) { d.Apply.MaxBatchPartitions = 1 },
		"throttle": func(s *state.Snapshot, d *config.Desired) { d.Apply.Throttle.BytesPerSecond = 5 },
		"journal":  func(s *state.Snapshot, d *config.Desired) { d.Journal.Topic = "other" },
		"cluster":  func(s *state.Snapshot, d *config.Desired) { s.ClusterID = "x" },
		"copies":   func(s *state.Snapshot, d *config.Desired) { d.Topics[1].ReplicationFactor = 3 },
		"config":   func(s *state.Snapshot, d *config.Desired) { d.Topics[0].Config["flush.ms"] = "5" },
		"replicas": func(s *state.Snapshot, d *config.Desired) { s.Topics[1].Partitions[0].Replicas = given.On(3) },
	} {
		t.Run(name, func(t *testing.T) {
			assert.NotEqual(t, original, plan(other))
		})
	}
}

// A plan whose data loss was edited out would need no consent, so the digest must cover the loss.
func TestDataLossCannotBeHiddenFromTheDigest(t *testing.T) {
	p := planOf(desired(declaredTopic("t", 1, 1, "retention.ms", "1000")), given.Cluster(1, 0, topic("t", given.On(1))))
	p.Changes[0].Config[0].SetLoss(nil)
	assert.NotEqual(t, p.Digest, plans.Digest(p))
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(write(f, variedPlan())))
	f.Add([]byte(write(f, planner.Errored(planner.Options{}, nil))))
	f.Add([]byte(`{"format":"ballast-plan","version":1,"steps":[{"moves":null}],"changes":[{"config":[{}]}]}`))
	f.Fuzz(func(t *testing.T, src []byte) {
		p, err := plans.Decode(bytes.NewReader(src), "fuzzed")
		if err != nil {
			return
		}
		again, err := plans.Decode(strings.NewReader(write(t, p)), "again")
		require.NoError(t, err)
		require.Equal(t, p.Digest, again.Digest)
	})
}
