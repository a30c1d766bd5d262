package e2e

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

const (
	oneDayMs, thirtyDaysMs = "86400000", "2592000000"
	stuck                  = 100 * time.Hour
	saysBehind             = "no broker shows the changes that the controller had accepted"
)

// keepingOneDay gives the topic "orders" a retention of one day, in the cluster and in the files.
var keepingOneDay = scene{
	before: withConfig("orders", state.RetentionMs, oneDayMs),
	after: func(r *remote) {
		r.declareIn("journal", `backend = "local"`)
		r.declareRetention("1d")
	},
}

func (r *remote) declareRetention(value string) {
	r.declareIn(`topic "orders"`, `config = { "retention.ms" = "`+value+`" }`)
}

// raiseUnseen makes brokers late, and then raises the retention of "orders" to 30 days.
func (r *remote) raiseUnseen(lag time.Duration, brokers ...state.BrokerID) {
	for _, id := range brokers {
		require.NoError(r, r.DelayMetadata(id, lag))
	}
	r.setConfig(state.TopicResource, "orders", state.RetentionMs, thirtyDaysMs)
}

func (r *remote) expectRaiseKept() {
	r.Helper()
	got := r.Snapshot().Topic("orders").Config[state.RetentionMs].Value
	assert.Equal(r, thirtyDaysMs, got, "want the 30 days that were set by hand")
}

func TestOneStuckBrokerHidesNothingAndDelaysNothing(t *testing.T) {
	t.Parallel()
	onRemote(t, keepingOneDay, func(r *remote) {
		r.raiseUnseen(stuck, 1)
		for range 16 { // Reads go to a random broker.
			o := r.exitsWith(exitChanges, "drift")
			require.LessOrEqual(r, o.took, 2*time.Second, "%s", o)
			require.NotContains(r, o.String(), "Cannot read")
		}
	})
}

func TestEveryCommandSeesWhatKafkaHadAccepted(t *testing.T) {
	slow.Test(t, "runs many commands")
	t.Parallel()
	for command, c := range map[string]struct {
		code int
		says string
	}{
		"drift":            {exitChanges, "30 days"},
		"plan":             {exitDone, "30 days"},
		"plan -base HEAD~": {exitError, "30 days"},
		"import":           {exitDone, `"30d"`},
		"snapshot":         {exitDone, thirtyDaysMs},
		applyAll:           {exitError, "does not allow it"},
		"apply -changed":   {exitPartWay, "Conflict"},
		"a saved plan":     {exitError, "30 days"},
	} {
		t.Run(command, func(t *testing.T) {
			onRemote(t, keepingOneDay, func(r *remote) {
				merging("")(r)
				r.declareRetention("7d")
				committing(r)
				if command == "a saved plan" {
					file := filepath.Join(r.TempDir(), "saved.plan")
					r.succeed("plan -out " + file)
					command = "apply " + file + " -config"
				}
				r.raiseUnseen(20*time.Second, 1, 2, 3, 4)
				o := r.exitsWith(c.code, command)
				said := strings.Join(strings.Fields(o.String()), " ")
				assert.Contains(r, said, c.says)
				assert.NotContains(r, said, saysBehind)
				r.expectRaiseKept()
			})
		})
	}
}

func TestIfAllBrokersAreStuckNothingIsClearedOrDeleted(t *testing.T) {
	slow.Test(t, "runs many commands")
	t.Parallel()
	onRemote(t, keepingOneDay, func(r *remote) {
		merging("")(r)
		r.raiseUnseen(stuck, 1, 2, 3, 4)
		for _, command := range []string{"drift", "import", noChanges} {
			r.prints(exitError, command, saysBehind)
		}
		r.prints(exitDone, "snapshot", saysBehind)

		r.declareRetention("7d")
		committing(r)
		r.prints(exitDone, "plan -base HEAD~", saysBehind)
		for _, command := range []string{"apply -changed", "apply -changed", applyAll} {
			r.prints(exitPartWay, command, "it could delete records")
			r.expectRaiseKept()
		}
	})
}

func TestAJobThatWaitsForStuckBrokersGivesItsLockToAPause(t *testing.T) {
	t.Parallel()
	onRemote(t, keepingOneDay, func(r *remote) {
		merging("")(r)
		r.raiseUnseen(stuck, 1, 2, 3, 4)
		r.declareRetention("7d")
		committing(r)
		job := make(chan outcome)
		go func() { job <- r.run("apply -changed") }()
		time.Sleep(10 * time.Second) // The clock is simulated. By now, the job has the lock.
		o := r.succeed("pause")
		assert.LessOrEqual(r, o.took, 10*time.Second, "%s", o)
		o = <-job
		assert.Contains(r, o.String(), "This job has given its lock to", "the job does not say why it has ended")
		r.expectRaiseKept()
	})
}

func TestUrgentWorkDoesNotWaitForStuckBrokers(t *testing.T) {
	slow.Test(t, "runs many commands")
	t.Parallel()
	const soon = 10 * time.Second
	onRemote(t, keepingOneDay, func(r *remote) {
		r.raiseUnseen(stuck, 1, 2, 3, 4)
		for _, command := range []string{"status", "cancel -auto-approve", "pause"} {
			o := r.succeed(command)
			assert.LessOrEqual(r, o.took, soon, "%s\n%s", command, o)
		}
	})
	const demotion = `broker "1" { leaders = false }`
	reader := readACL("User:shop", "orders")
	for name, c := range map[string]struct {
		setup   []remoteAction
		command string
		write   kmsg.Key
	}{
		"a demotion": {steps(declaring("", demotion)), applyAll, kmsg.AlterPartitionAssignments},
		"a demotion beside a balance and a longer retention": {
			steps(declaring("", demotion+"\nbalance { by = [\"network\"] }"), func(r *remote) { r.declareRetention("7d") }),
			applyAll, kmsg.AlterPartitionAssignments,
		},
		"a merged demotion": {steps(merging(demotion)), "apply -changed", kmsg.AlterPartitionAssignments},
		"a repair": {
			steps(settingOnTopic("orders", state.MinISRConfig, "3"), declaring(`topic "orders"`, "min_insync_replicas = 3"),
				stopping(3), declaring("", `broker "3" { dead = true }`)),
			applyAll, kmsg.AlterPartitionAssignments,
		},
		"a revocation": {nil, applyAll + " -target principal.User:shop", kmsg.DeleteACLs},
	} {
		t.Run(name, func(t *testing.T) {
			withReader := keepingOneDay
			withReader.before = func(o *sandbox.Options) {
				keepingOneDay.before(o)
				withACLs(reader)(o)
			}
			onRemote(t, withReader, func(r *remote) {
				r.perform(c.setup)
				r.raiseUnseen(stuck, 1, 2, 3, 4)
				r.ForgetRequests()
				began := time.Now()
				o := r.run(c.command)
				writes := r.Requests(c.write.Int16())
				require.NotEmpty(r, writes, "%s", o)
				assert.LessOrEqual(r, writes[0].At.Sub(began), soon)
				r.expectRaiseKept()
			})
		})
	}
}

func TestUrgentWorkDoesNotWaitForANewJournal(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		stuck   []state.BrokerID
		command string
		isLocal bool
	}{
		"a cancel":                        {given.On(1, 2, 3, 4), "cancel -all -auto-approve", true},
		"a demotion":                      {given.On(1, 2, 3, 4), applyAll, true},
		"a demotion of the only late one": {given.On(1), applyAll, false},
	} {
		t.Run(name, func(t *testing.T) {
			onRemote(t, scene{hcl: `broker "1" { leaders = false }`}, func(r *remote) {
				if c.command != applyAll {
					r.StallMove("orders", 0)
					require.NoError(r, r.ForeignReassignment("orders", 0, 1, 2, 4))
				}
				for _, id := range c.stuck {
					require.NoError(r, r.DelayMetadata(id, stuck))
				}
				r.setConfig(state.TopicResource, "orders", state.MinISRConfig, "2") // The late brokers miss this write.
				began := time.Now()
				o := r.run(c.command)
				writes := r.Requests(kmsg.AlterPartitionAssignments.Int16())
				require.NotEmpty(r, writes, "%s", o)
				assert.LessOrEqual(r, writes[0].At.Sub(began), 10*time.Second)
				assert.Equal(r, c.isLocal, strings.Contains(o.errOut, "uses the local journal"), "%s", o)
			})
		})
	}
}
