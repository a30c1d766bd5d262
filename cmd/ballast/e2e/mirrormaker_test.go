package e2e

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// These tests are about MirrorMaker, and about brokers that are cut off from the controller.

func TestALossOnAMirroredClusterNamesTheMirror(t *testing.T) {
	t.Parallel()
	const warning = "can lose these records in other clusters, too"
	for name, hcl := range map[string]string{
		"a topic's retention": inOrders(shortRetention),
		"the default":         defaultsWith(`"log.retention.ms" = "1h"`),
	} {
		t.Run(name, func(t *testing.T) {
			onRemote(t, scene{}, func(r *remote) {
				r.declareIn("", hcl)
				assert.NotContains(r, r.run("plan").String(), "MirrorMaker")
			})
			onRemote(t, scene{before: withTopic("mm2-offset-syncs.dr.internal", given.On(1))}, func(r *remote) {
				r.declareIn("", hcl)
				r.prints(exitDone, "plan", warning)
			})
		})
	}
}

func TestStatusNamesAJournalThatAMirrorHasCreated(t *testing.T) {
	t.Parallel()
	for says, replicas := range map[string][]state.BrokerID{
		"journal has only two replicas":       given.On(1, 2),
		"journal has min.insync.replicas = 1": given.On(1, 2, 3),
	} {
		t.Run(says, func(t *testing.T) {
			onRemote(t, scene{before: func(o *sandbox.Options) {
				journal := given.SizedTopic("ballast-journal", 0, replicas)
				o.Snapshot.Topics = append(o.Snapshot.Topics, given.WithOverrides(journal, state.CleanupPolicy, "compact"))
			}}, func(r *remote) { r.prints(exitDone, "status", says) })
		})
	}
}

func TestAFailbackNeedsNoSince(t *testing.T) {
	b := newBranch(t, "")
	id := b.box.Snapshot().ClusterID
	b.declareLabels(map[string]string{"lab": id}, "lab")
	b.merge(exitDone, "1 ACL granted", `principal "User:app" { reads = ["a"] }`)
	b.declareLabels(map[string]string{"lab": "standby"}, "lab")
	b.commit(`principal "User:app" {}`)

	b.declareLabels(map[string]string{"lab": id}, "lab")
	b.reviewLive(exitDone, `principal "User:app" {}`, "Its job applies all changes after commit", "!-since",
		"!have errors", "!stops later merges")
	b.job(exitDone, "1 ACL revoked")
}

func TestBrokersThatAreBehindCallNoRestartSafe(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{}, func(r *remote) {
		for _, id := range given.On(1, 2) {
			require.NoError(r, r.CutOff(id, 0))
		}
		require.NoError(r, r.StopBroker(4))
		for range 16 { // Reads go to random brokers.
			r.prints(exitChanges, "check -without-broker 3", "Broker 4 is down")
		}
	})
}

func TestARestartIsSafeWithoutTheBarrierOnlyIfTheClusterRefusesIt(t *testing.T) {
	t.Parallel()
	quorum := kmsg.DescribeQuorum.Int16()
	for name, c := range map[string]struct {
		fault  sandbox.Fault
		isSafe bool
	}{
		"not offered": {sandbox.Fault{Key: quorum, Unknown: true}, true},
		"no response": {sandbox.Fault{Key: quorum, Delay: stuck}, false},
		"no leader":   {sandbox.Fault{Key: quorum, Code: kerr.NotLeaderForPartition.Code}, false},
	} {
		t.Run(name, func(t *testing.T) {
			onRemote(t, scene{}, func(r *remote) {
				r.InjectFault(c.fault)
				out := r.run("check -without-broker 3").String()
				assert.Equal(r, c.isSafe, strings.Contains(out, "Safe to restart"), out)
			})
		})
	}
	t.Run("all brokers are stuck", func(t *testing.T) {
		onRemote(t, keepingOneDay, func(r *remote) {
			r.raiseUnseen(stuck, 1, 2, 3, 4)
			r.prints(exitChanges, "check -without-broker 3", saysBehind)
		})
	})
}
