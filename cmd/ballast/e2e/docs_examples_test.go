package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
	"ballast/test/snapshotfile"
)

// examples has the expectations for each directory in examples/. The plan must contain the texts in says, and
// holds checks the cluster after apply.
var examples = map[string]struct {
	says  []string
	holds func(t *testing.T, s *state.Snapshot)
}{
	"quickstart": {
		says: []string{
			`+ topic "audit"`, "replication factor 2 -> 3", "partitions 6 -> 12", "Copies: 6 replicas",
		},
		holds: func(t *testing.T, s *state.Snapshot) {
			checkShape(t, s, "orders", 6, 3)
			checkShape(t, s, "payments", 12, 3)
			checkShape(t, s, "audit", 3, 3)
			checkShape(t, s, "sessions", 2, 3)
		},
	},
	"raise-replication-factor": {
		says:  []string{"replication factor 1 -> 3", "[5] -> [5 6 7]", "Copies: 6 replicas", "min.insync.replicas"},
		holds: func(t *testing.T, s *state.Snapshot) { checkShape(t, s, "foo", 3, 3) },
	},
	"add-partitions": {
		says: []string{"partitions 4 -> 12", "partitions 3 -> 6", "existing keys map to different partitions"},
		holds: func(t *testing.T, s *state.Snapshot) {
			checkShape(t, s, "clicks", 12, 3)
			load := map[state.BrokerID]int{}
			for _, p := range s.Topic("clicks").Partitions {
				for _, b := range p.Replicas {
					load[b]++
				}
			}
			for b := state.BrokerID(1); b <= 6; b++ {
				assert.Equal(t, 6, load[b], "broker %d", b)
			}
		},
	},
	"drain-a-broker": {
		says: []string{"Copies: 7 replicas (8.2 GB), the fewest possible", "drain", "7 -> 0"},
		holds: func(t *testing.T, s *state.Snapshot) {
			for _, topic := range s.Topics {
				for _, p := range topic.Partitions {
					assert.NotContains(t, p.Replicas, state.BrokerID(6), "%s-%d is still on broker 6", topic.Name, p.ID)
				}
			}
		},
	},
	"rack-repair": {
		says: []string{"Copies: 4 replicas (12 GB), the fewest possible", "rack"},
		holds: func(t *testing.T, s *state.Snapshot) {
			for _, p := range s.Topic("orders").Partitions {
				assert.Equal(t, 3, racksOf(s, p.Replicas), "orders-%d on %v", p.ID, p.Replicas)
			}
		},
	},
	"thousand-topics": {
		says: []string{"Plan: remaps keys; 998 to create, 1 to change."},
		holds: func(t *testing.T, s *state.Snapshot) {
			checkShape(t, s, "orders.eu.events", 24, 3)
			checkShape(t, s, "support.us.traces", 2, 3)
			assert.Len(t, s.Topics, 1001, "with the journal")
		},
	},
	"broker-classes": {
		says: []string{"Copies: 6 replicas", "[1 8 5] -> [8 9 7]"},
		holds: func(t *testing.T, s *state.Snapshot) {
			for _, topic := range s.Topics {
				for _, p := range topic.Partitions {
					for _, b := range p.Replicas {
						assert.Equal(t, topic.Name == "payments", b >= 7,
							"%s-%d is on %v, want payments on brokers 7 and up, and other topics below", topic.Name, p.ID, p.Replicas)
					}
				}
			}
		},
	},
	"policies": {
		says:  []string{`Warning: Policy "orders grow at night"`, "orders-us gets 2 more partitions"},
		holds: func(t *testing.T, s *state.Snapshot) { checkShape(t, s, "orders-eu", 3, 3) },
	},
	"leader-preference": {
		says: []string{"Leaders: 8 leaders move"},
		holds: func(t *testing.T, s *state.Snapshot) {
			for _, p := range s.Topic("orders").Partitions {
				assert.Equal(t, "r1", rackOf(s, p.Leader), "orders-%d is led by broker %d", p.ID, p.Leader)
			}
		},
	},
}

// checkShape checks a topic's number of partitions and of replicas, and that all replicas are in sync.
func checkShape(t *testing.T, s *state.Snapshot, name string, partitions, copies int) {
	t.Helper()
	topic := s.Topic(name)
	require.NotNil(t, topic, name)
	require.Len(t, topic.Partitions, partitions, name)
	for _, p := range topic.Partitions {
		assert.Len(t, p.Replicas, copies, "%s-%d", name, p.ID)
		assert.Len(t, p.ISR, copies, "%s-%d", name, p.ID)
	}
}

// TestExamples plans each example, applies it to an embedded cluster that starts as
// its snapshot, and checks that no changes are left.
func TestExamples(t *testing.T) {
	t.Parallel()
	snapshots, _ := filepath.Glob("../../../examples/*/snapshot.json")
	assert.Len(t, snapshots, len(examples), "each example with a snapshot is tested")
	for name, want := range examples {
		t.Run(name, func(t *testing.T) {
			if name == "thousand-topics" {
				slow.Test(t, "applies a thousand topics")
			}
			t.Parallel()
			dir := t.TempDir()
			require.NoError(t, os.CopyFS(dir, os.DirFS("../../../examples/"+name)))
			assert.FileExists(t, filepath.Join(dir, "README.md"))
			box := startSandbox(t, filepath.Join(dir, "snapshot.json"))
			mustRun := func(wantExit int, args ...string) string {
				t.Helper()
				code, out, errOut := ballast(append(args, dir)...)
				require.Equal(t, wantExit, code, "%s\n%s\n%s", strings.Join(args, " "), out, errOut)
				return out
			}
			bootstrap := strings.Join(box.Bootstrap(), ",")
			mustRun(exitDone, "validate")
			mustRun(exitDone, "fmt", "-check")
			plan := mustRun(exitChanges, "plan", "-detailed-exitcode", "-snapshot", filepath.Join(dir, "snapshot.json"))
			for _, s := range want.says {
				assert.Contains(t, unwrapped(plan), s)
			}
			mustRun(exitDone, "apply", "-auto-approve", "-bootstrap", bootstrap)
			mustRun(exitDone, "plan", "-detailed-exitcode", "-bootstrap", bootstrap)
			want.holds(t, box.Snapshot())
		})
	}
}

func startSandbox(t *testing.T, file string) *sandbox.Sandbox {
	t.Helper()
	snap := snapshotfile.Read(t, file)
	box := startChecked(t, sandbox.Options{Snapshot: snap, Speed: 1000})
	return box
}

// TestReadmeShowsARealReviewAndRun makes the README's edit on the quickstart's cluster, as docs/images/pictures.sh
// does. If the review no longer matches the text of its picture, run that script, too.
func TestReadmeShowsARealReviewAndRun(t *testing.T) {
	t.Parallel()
	find := func(pattern string) string {
		match := regexp.MustCompile(pattern).FindStringSubmatch(read("../../../README.md"))
		require.NotNil(t, match, pattern)
		return match[1]
	}
	const example = "../../../examples/quickstart/"
	edited := find("(?s)```hcl\n(.*?)```")
	bootstrap := "-bootstrap=" + startSandbox(t, example+"snapshot.json").Bootstrap()[0]
	b := newRepository(t)
	b.write("cluster.hcl", read(example+"cluster.hcl"))
	b.commit(regexp.MustCompile(`\d+ # was `).ReplaceAllString(edited, ""))
	b.ballast(exitDone, "", "apply", "-auto-approve", bootstrap)
	b.commit(edited)

	review := b.ballast(exitDone, "", "plan", "-base", "HEAD~1", "-format", "markdown", bootstrap)
	checkExcerpt(t, review, find(`review-light\.png".* alt="(.*)"`))
	_, result, log := ballast("apply", "-sandbox", example+"snapshot.json", b.dir)
	times := regexp.MustCompile(`\d\d:\d\d:\d\d|in \d+s|Done`)
	checkExcerpt(t, log+result, times.ReplaceAllString(find("(?s)```text\n(.*?)```"), "…"))
}

// checkExcerpt checks that a document quotes real output. "…" stands for any text, and spaces do not matter.
func checkExcerpt(t *testing.T, output, excerpt string) {
	t.Helper()
	rest := strings.Join(strings.Fields(output), " ")
	for part := range strings.SplitSeq(excerpt, "…") {
		var found bool
		_, rest, found = strings.Cut(rest, strings.Join(strings.Fields(part), " "))
		if !assert.True(t, found, "the document has %q, but the output is:\n%s", part, output) {
			return
		}
	}
}

func TestDemo(t *testing.T) {
	slow.Test(t, "copies in real time")
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), "../../../examples/demo/demo.sh", builtProgram(t)).CombinedOutput()
	story := regexp.MustCompile(`(?s)Not safe to restart broker 1.*Balance:.*Done in.*Safe to restart broker 1.*1 run in`)
	require.NoError(t, err, "%s", out)
	assert.Regexp(t, story, string(out))
	assert.NotRegexp(t, `fills? up`, string(out))
}
