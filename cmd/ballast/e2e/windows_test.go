package e2e

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
)

// noonWindow is closed when a remote starts, which is at midnight on Saturday, 1 January 2000.
const noonWindow = `apply {
  window {
    from      = "12:00"
    to        = "13:00"
    time_zone = "UTC"
  }
}
`

func atNoon(r *remote) { r.declareIn("", noonWindow) }

const copiesOrders = `topic "orders" { replication_factor = 4 }`

// windowIn returns a window block that opens and closes at the given times from now.
var windowIn = hcltext.Window

// withClosedWindow adds a window that opens in three hours to the apply block of a file.
func withClosedWindow(hcl string) string {
	applyBlock := regexp.MustCompile(`apply \{([^}]*)\}`)
	return applyBlock.ReplaceAllString(hcl, "apply {\n$1\n"+windowIn(3*time.Hour, 5*time.Hour)+"}")
}

func (r *remote) factorOfOrders() int {
	return len(r.Snapshot().Topic("orders").Partitions[0].Replicas)
}

func TestAMergedCopyWaitsForItsWindowWithoutFailingCI(t *testing.T) {
	slow.Test(t, "runs several jobs")
	t.Parallel()
	onRemote(t, scene{hcl: noonWindow}, func(r *remote) {
		const today, tomorrow = "Saturday, 1 January, at 12:00 (UTC)", "Sunday, 2 January, at 12:00 (UTC)"
		merging(`topic "orders" {
			replication_factor = 4
			min_insync_replicas = 3
			partitions = 5
		}` + newTopic("refunds", 3))(r)
		r.expect(exitDone, "plan -base HEAD~1", "Waiting: The copies of 4 partitions", today, "about 1 window")
		r.expect(exitDone, "apply -changed", "1 topic created", today)
		status := r.expect(exitDone, "status", "The next window for copies opens on "+today, "Merged changes wait for it")
		assert.NotContains(t, status.out, "An apply stopped")
		assert.NotContains(t, r.succeed("drift").out, "To continue")
		time.Sleep(11 * time.Hour)
		r.expect(exitDone, "apply -changed", today)
		assert.Contains(t, r.expect(exitDone, "drift", today).files, "ballast_pending_oldest_seconds{cluster=\"lab\"} 0\n")
		require.Equal(t, 3, r.factorOfOrders())

		time.Sleep(3 * time.Hour)
		r.expect(exitDone, "apply -changed", tomorrow)
		r.expect(exitChanges, "drift", "A whole window has passed in which no copy ran. Schedule a job")

		time.Sleep(22 * time.Hour)
		r.succeed("apply -changed")
		assert.Equal(t, 4, r.factorOfOrders())
		r.expect(exitDone, "drift", "No drift.")
	})
}

func TestOnlyTheFirstJobInAWindowStartsACopyThatIsTooLong(t *testing.T) {
	slow.Test(t, "runs several jobs")
	t.Parallel()
	const slowCopies = `apply {
	  throttle = "10kB/s"
	  window {
	    from      = "12:00"
	    to        = "12:05"
	    time_zone = "UTC"
	  }
	}`
	longCopies := func(o *sandbox.Options) {
		for i := range o.Snapshot.Topic("orders").Partitions {
			o.Snapshot.Topic("orders").Partitions[i].Size = state.KnownSize(4e6)
		}
	}
	onRemote(t, scene{hcl: slowCopies, before: longCopies}, func(r *remote) {
		merging("")(r)
		time.Sleep(12 * time.Hour)
		r.succeed("apply -changed")
		r.declareIn("", copiesOrders)
		committing(r)
		assert.NotContains(t, r.expect(exitDone, "apply -changed", "copies wait for the next window").out, "copied")

		time.Sleep(24 * time.Hour)
		r.succeed("pause")
		r.run("apply -changed") // This job cannot copy, so the next one still counts as the first.
		r.succeed("unpause")
		assert.Contains(t, r.succeed("apply -changed").out, "copied")
	})
}

func TestAHigherDefaultMinISRWaitsWithTheCopies(t *testing.T) {
	slow.Test(t, "runs several jobs")
	t.Parallel()
	cluster := func(r *remote) { r.declareIn("", newTopic("logs", 1)); r.succeed(applyAll) }
	onRemote(t, scene{hcl: noonWindow, after: cluster}, func(r *remote) {
		merging(`broker_defaults { config = { "min.insync.replicas" = "2" } }` + newTopic("logs", 3))(r)
		r.expect(exitDone, "apply -changed", "copies wait for the next window")
		r.succeed("drift")
		time.Sleep(12 * time.Hour)
		r.succeed("apply -changed")
		r.expect(exitDone, "drift", "No drift.")
	})
}

func TestACancelEndsAChangeThatWaitsForAWindow(t *testing.T) {
	slow.Test(t, "runs several jobs")
	t.Parallel()
	onRemote(t, scene{hcl: noonWindow}, func(r *remote) {
		merging(copiesOrders)(r)
		r.succeed("apply -changed")
		r.expect(exitDone, "cancel -auto-approve", "These merged changes are cancelled")
		time.Sleep(12 * time.Hour)
		r.succeed("apply -changed")
		assert.Equal(t, 3, r.factorOfOrders())
	})
}

func TestAPlainApplySaysThatNoJobContinuesIt(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{hcl: noonWindow}, func(r *remote) {
		r.declareIn("", copiesOrders)
		file := filepath.Join(r.dir, "saved.plan")
		r.succeed("plan -out " + file)
		r.expect(exitDone, "show "+file, "Waiting: The copies")
		r.expect(exitPartWay, "apply -config "+r.dir+" "+file, "No job will continue this run")
		r.expect(exitPartWay, applyOrders, "No job will continue this run", "-target topic.orders -ignore-pause")
		r.succeed("pause")
		r.expect(exitPartWay, applyOrders, "this command overrides the pause")
	})
}

func TestAPlansDigestDoesNotDependOnTheWindowBeingOpen(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{hcl: noonWindow}, func(r *remote) {
		r.declareIn("", copiesOrders)
		digest := func() string {
			_, rest, found := strings.Cut(r.succeed("plan -json").out, "sha256:")
			require.True(t, found)
			return rest[:64]
		}
		closed := digest()
		time.Sleep(12 * time.Hour)
		assert.Equal(t, closed, digest())
	})
}

func TestAPlanNamesTheCopiesThatAreLongerThanAWindow(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{hcl: noonWindow, before: withSizes("orders", 200e9)}, func(r *remote) {
		r.declareIn("", copiesOrders)
		r.expect(exitDone, "plan", "about 2 windows", "continue after it closes: orders-0.")
	})
}

func TestTheCommentOfAWaitingDrainIsUpdatedWhenItsCopiesEnd(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA+topicB)
	b.write("cluster.hcl", withClosedWindow(read(filepath.Join(b.dir, "cluster.hcl"))))
	drain := b.commit(topicA + topicB + drainOf2)
	b.expectResults(b.reportingJob(exitDone), results{drain: `: copies wait for a window\n.*which opens on`})
	b.expectResults(b.reportingJob(exitDone), nil)
	other := b.commit(topicA + topicB + drainOf2 + topicC)
	b.expectResults(b.reportingJob(exitDone), results{other: `: applied\n.*Created`})
	b.ballast(exitDone, "", "drift")
	b.expectResults(b.reportingJob(exitDone, "-ignore-pause"), results{drain: `: applied\n.*broker 2`})
}

func TestTheManualJobsCanIgnoreTheWindow(t *testing.T) {
	slow.Test(t, "runs many jobs")
	for name, r := range map[string]runner{
		"GitHub": (*forge).github, "one file on GitHub": (*forge).oneFileOnGitHub,
		"GitLab": (*forge).gitlab, "one file on GitLab": (*forge).oneFileOnGitLab,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			box := startChecked(t, sandbox.Options{Snapshot: sandbox.Empty(3, 1), Speed: 1})
			d := &day{forge: newForge(t, box.Bootstrap(), map[string]string{"README.md": ""}), runner: r}
			factorAfter := func(j job) int {
				j.cluster = "prod"
				out, code := r(d.forge, t.Context(), j)
				require.Equal(t, exitDone, code, out)
				return len(box.Snapshot().Topic("a").Partitions[0].Replicas)
			}
			files := withClosedWindow(d.oneFileCluster())
			for _, factor := range []int{1, 2} {
				d.commit("change", map[string]string{"kafka/main.hcl": files + newTopic("a", factor) + newTopic("b", 1)})
				require.Equal(t, 1, factorAfter(job{name: "apply"}))
			}
			assert.Equal(t, 1, factorAfter(job{name: "manual", targets: "topic.b", ignorePause: "true"}))
			assert.Equal(t, 2, factorAfter(job{name: "manual", ignorePause: "true"}))
		})
	}
}
