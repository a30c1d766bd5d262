package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ballast/internal/wait"
	"ballast/state"
	"ballast/state/sandbox"
)

// reviews is an embedded cluster with the topics a and b on brokers 1 and 2, and the main
// branch of its configuration.
type reviews struct {
	*testing.T
	box  *sandbox.Sandbox
	main string
}

const (
	topicA = "topic \"a\" {}\n"
	topicB = "topic \"b\" {}\n"
	drain1 = "broker \"1\" { drain = true }\n"
	topicC = "topic \"c\" {\n partitions = 1\n replication_factor = 2\n}\n"
)

func newReviews(t *testing.T) *reviews {
	t.Parallel()
	snap := sandbox.Empty(5, 1)
	for _, name := range []string{"a", "b"} {
		list := []state.BrokerID{1, 2}
		snap.Topics = append(snap.Topics, state.Topic{Name: name, Config: map[string]state.ConfigValue{},
			Partitions: []state.Partition{{Replicas: list, ISR: list, Leader: 1, Size: state.KnownSize(1_000_000)}}})
	}
	box := startChecked(t, sandbox.Options{Snapshot: snap, Speed: 1000})
	return &reviews{T: t, box: box, main: t.TempDir()}
}

func (r *reviews) ok(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *reviews) write(dir, hcl string) string {
	hcl += fmt.Sprintf("\ncluster \"lab\" { bootstrap = [%q] }\n", r.box.Bootstrap()[0])
	hcl += "apply {\n gate_settle = \"0s\"\n max_batch_partitions = 1\n}\n"
	r.ok(os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(hcl), 0o644))
	return dir
}

// ballast runs a command, which must end with an exit code and print a text.
func (r *reviews) ballast(code int, says string, args ...string) {
	r.Helper()
	got, out, errOut := ballast(args...)
	if got != code || !strings.Contains(out+errOut, says) {
		r.Fatalf("%v ends with %d, want %d and %q:\n%s%s", args, got, code, says, out, errOut)
	}
}

// review returns the flag that approves a change from base to head.
func (r *reviews) review(base, head string) string {
	r.Helper()
	file := filepath.Join(r.TempDir(), "reviewed.plan")
	r.ballast(exitDone, "", "plan", "-base", r.write(r.TempDir(), base), "-out", file, r.write(r.TempDir(), head))
	return "-approved=" + file
}

func (r *reviews) apply(code int, says, hcl string, flags ...string) {
	r.Helper()
	r.ballast(code, says, append([]string{"apply", r.write(r.main, hcl)}, flags...)...)
}

// applyUntil starts apply, waits for a state of the cluster, and returns a function that
// interrupts it.
func (r *reviews) applyUntil(holds func(*state.Snapshot) bool, hcl string, flags ...string) (interrupt func()) {
	r.Helper()
	var out strings.Builder
	cmd := exec.CommandContext(r.Context(), os.Args[0], append([]string{"apply", r.write(r.main, hcl)}, flags...)...)
	cmd.Stderr = &out
	r.ok(cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	wait.Until(r, "apply has changed the cluster", func() bool {
		if len(ended) > 0 {
			r.Fatalf("apply has ended:\n%s", &out)
		}
		return holds(r.box.Snapshot())
	})
	return func() {
		r.ok(cmd.Process.Signal(os.Interrupt))
		<-ended
	}
}

func aMoves(s *state.Snapshot) bool { return s.Topic("a").Partitions[0].InFlight() }

func TestADoneApprovalDoesNotRevertAFix(t *testing.T) {
	r := newReviews(t)
	head := `topic "a" { config = { "segment.ms" = "1h" } }`
	approved := r.review(topicA, head)
	r.apply(exitDone, "1 config changed", head, approved)
	r.ok(r.box.ForeignConfig(state.ConfigResource{Type: state.TopicResource, Name: "a"}, "segment.ms", new("60000")))
	r.apply(exitDone, "1 topic created", topicC, "-auto-approve") // it begins a new journal
	r.apply(exitDone, "left alone: 1 difference", head, approved)
}

func TestTheCopiesOfOneTopicDoNotPayForAnother(t *testing.T) {
	r := newReviews(t)
	movedA := "topic \"a\" {\n replicas { brokers = [3, 4] }\n}\n"
	one := r.review(topicA, movedA)
	two := r.review(topicB, `topic "b" { config = { "segment.ms" = "1h" } }`)
	merged := movedA + "topic \"b\" {\n config = { \"segment.ms\" = \"1h\" }\n replicas { pin = { 0 = [3, 4] } }\n}"
	r.apply(exitDone, "2 replicas copied", movedA+topicB, one)
	r.apply(exitError, `Not approved: topic "b" would be placed by replicas.pin`, merged, one, two)
	r.apply(exitDone, "left alone: 1 difference", merged, one, two)
}

func TestTheBudgetOfATopicLastsForAllRuns(t *testing.T) {
	r := newReviews(t)
	r.apply(exitDone, "", `topic "a" { partitions = 2 }`, "-auto-approve")
	r.ok(r.box.Fill("a", 1, 900_000))
	head := `topic "a" { replication_factor = 3 }`
	approved := r.review(topicA, head)
	r.box.StallMove("a", 0)
	r.box.StallMove("a", 1)
	r.applyUntil(func(s *state.Snapshot) bool { return aMoves(s) || s.Topic("a").Partitions[1].InFlight() }, head, approved)()
	for partition := range int32(2) {
		r.ok(r.box.Fill("a", partition, 600_000))
		r.box.ResumeMove("a", partition)
	}
	r.apply(exitPartWay, "2.5 MB copied, but only 1.9 MB were approved", head, approved)
}

func TestADeletionOfFarMoreDataNeedsAnotherReview(t *testing.T) {
	r := newReviews(t)
	head := "absent_topic \"a\" { max_bytes = \"1TB\" }\nabsent_topic \"b\" { max_bytes = \"1TB\" }"
	approved := r.review(topicA+topicB, head)
	r.ballast(exitDone, "allows up to 1.0 TB", "show", "-format", "markdown", strings.TrimPrefix(approved, "-approved="))
	r.ok(r.box.Fill("a", 0, 900_000_000))
	r.apply(exitPartWay, `topic "a" would be deleted with 901 MB, but the review showed 1.0 MB`, head, approved)
	if s := r.box.Snapshot(); s.Topic("a") == nil || s.Topic("b") != nil {
		t.Errorf("the topics are %v", s.Topics)
	}
}

func TestACordonNeedsApproval(t *testing.T) {
	r := newReviews(t)
	head := `broker "5" { drain = true }`
	r.apply(exitError, "missing.plan", head, "-approved=missing.plan")
	r.apply(exitError, "broker 5 would also be cordoned", head, r.review("", `broker "5" {}`))
	r.apply(exitDone, "safe to stop", head, r.review("", head))
}

func TestANewTopicTakesApprovedDefaults(t *testing.T) {
	defaults := "defaults { config = { \"segment.ms\" = \"1h\" } }\n"
	t.Run("in one run", func(t *testing.T) {
		r := newReviews(t)
		r.apply(exitDone, "1 topic created", defaults+topicA+topicC, r.review(topicA, defaults+topicA), r.review(topicA, topicA+topicC))
	})
	t.Run("in the next run", func(t *testing.T) {
		r := newReviews(t)
		created := r.review(topicA, topicA+topicC)
		r.apply(exitDone, "1 config changed", defaults+topicA, r.review(topicA, defaults+topicA))
		r.apply(exitDone, "1 topic created", defaults+topicA+topicC, created)
	})
	t.Run("but no others", func(t *testing.T) {
		r := newReviews(t)
		r.apply(exitError, "would be created with segment.ms", defaults+topicA+topicC, r.review(topicA, topicA+topicC))
	})
}

func TestAnErrorRefusesOnlyItsAddress(t *testing.T) {
	r := newReviews(t)
	head := "topic \"a\" { partitions = 2 }\n" + topicB + topicC + drain1
	approved := r.review(topicA+topicB, head)
	r.ok(r.box.ForeignPartitions("a", 5))
	r.ok(r.box.Fill("a", 0, 50_000_000)) // a drain covers whatever is on its broker
	r.apply(exitPartWay, `Not approved: topic "a" has an error`, head, approved)
	if s := r.box.Snapshot(); s.Topic("c") == nil || s.Topic("a").HasReplicasOn(1) {
		t.Errorf("the topics are %v", s.Topics)
	}
}

func TestApprovalsThatFailAPolicyTogetherTakeTwoRuns(t *testing.T) {
	r := newReviews(t)
	policy := "policy \"one\" {\n condition = plan.topics_create < 2\n error_message = \"One at a time.\"\n}\n"
	topicD := strings.Replace(topicC, `"c"`, `"d"`, 1)
	approved := []string{r.review(policy, policy+topicC), r.review(policy, policy+topicD)}
	r.apply(exitPartWay, "Postponed: topic.d", policy+topicC+topicD, approved...)
	r.apply(exitDone, "1 topic created", policy+topicC+topicD, approved...)
}

func TestTopicsGetMoreReplicasDuringTheirDrain(t *testing.T) {
	r := newReviews(t)
	base := topicA + topicB + drain1
	drain := r.review(topicA+topicB, base)
	r.box.StallMove("a", 0)
	r.applyUntil(aMoves, base, drain)()
	head := base + topicC + "defaults { replication_factor = 3 }"
	raise := r.review(base, head)
	r.applyUntil(func(s *state.Snapshot) bool { return s.Topic("c") != nil }, head, drain, raise)()
	r.box.ResumeMove("a", 0)
	r.apply(exitDone, "Done", head, drain, raise)
	r.ballast(exitDone, "No changes", "plan", r.main)
}

func TestATargetRunsBetweenAnInterruptAndTheResume(t *testing.T) {
	r := newReviews(t)
	r.box.StallMove("a", 0)
	interrupt := r.applyUntil(aMoves, topicA+topicB+drain1, "-auto-approve")
	r.ballast(exitDone, "apply is working on it", "drift", r.main)
	interrupt()
	r.ballast(exitChanges, "", "drift", r.main)

	head := topicA + topicC + drain1 + `topic "b" { config = { "segment.ms" = "1h" } }`
	for _, target := range []string{"topic.a", "topic.b", "topic.c"} {
		r.apply(exitDone, "ballast apply -resume", head, "-auto-approve", "-target", target)
	}
	if s := r.box.Snapshot(); !aMoves(s) || s.Topic("a").Config[state.FollowerList].Value == "" {
		t.Errorf("the move has lost its throttle: %v", s.Topic("a"))
	}
	r.box.ResumeMove("a", 0)
	r.apply(exitDone, "Done", head, "-resume")
	r.ballast(exitDone, "No drift", "drift", r.main)
}

func TestAnApprovedBalanceCopiesOnlyItsReviewedBytes(t *testing.T) {
	r := newReviews(t)
	head := topicA + topicB + `balance { by = ["replicas"] }`
	approved := r.review(topicA+topicB, head)
	r.ballast(exitDone, "### lab: add the balance block, balance the cluster, 2.0 MB", "show", "-format", "markdown", strings.TrimPrefix(approved, "-approved="))
	r.ok(r.box.Fill("a", 0, 500_000))
	r.ok(r.box.Fill("b", 0, 500_000))
	r.apply(exitDone, "1 replica copied (1.5 MB)", head, approved)
	r.apply(exitDone, "Nothing to do", head, approved)
	r.ballast(exitDone, "the load is uneven", "drift", r.main)
}
