package e2e

import (
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
	"ballast/test/slow"
	"ballast/test/wait"
	"ballast/workflow"
)

// liveValue returns the value of a quota or a broker default in a snapshot, or "" if it is not set.
func liveValue(s *state.Snapshot, k plans.Key) string {
	e, _ := k.Address.Entity()
	values, _ := s.ValuesOf(e)
	return values[k.Item]
}

// setValueByHand sets a quota or a broker default, as another tool would.
func (b *branch) setValueByHand(k plans.Key, value string) {
	b.Helper()
	client, err := kafka.Dial(b.Context(), kafka.Options{Bootstrap: b.box.Bootstrap()})
	require.NoError(b, err)
	defer client.Close()
	e, _ := k.Address.Entity()
	errs, err := client.AlterValues(b.Context(), []state.AlterValues{
		{Entity: e, Changes: []state.ConfigChange{{Name: k.Item, Value: &value}}},
	})
	require.NoError(b, errors.Join(append(errs, err)...))
}

func (b *branch) checkValue(k plans.Key, want string) {
	b.Helper()
	require.Equal(b, want, liveValue(b.box.Snapshot(), k))
}

// reviewOf commits a configuration, and reviews that commit against the live cluster.
func (b *branch) reviewOf(code int, says, hcl string) string {
	b.Helper()
	b.commit(hcl)
	return b.ballast(code, says, "plan", "-base", "HEAD~1")
}

var quotaOf = hcltext.Quota

// defaultsWith returns a broker_defaults block with the given configs and further lines. The block always
// declares min ISR, because the embedded cluster has a default for it that cannot be reset.
var defaultsWith = hcltext.DefaultsWith

const (
	defaultOfOneDay = `"log.retention.ms" = "1d"`
	withConsent     = "allow_data_loss = true"
	aDay            = "86400000"
)

func TestAMergeRemovesAQuotaWithItsBlockAndKeepsChangesByHand(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, "")
	b.merge(exitDone, "1 quota changed", quotaOf("5MB/s"))
	b.checkValue(quotaKey, "5000000")
	b.reviewOf(exitDone, "producer_byte_rate  5.0 MB/s -> unset", "")
	b.job(exitDone, "1 quota changed")
	b.checkValue(quotaKey, "")

	b.merge(exitDone, "", quotaOf("5MB/s"))
	b.setValueByHand(quotaKey, "9000000")
	b.merge(exitPartWay, "it is 9.0 MB/s, not 5.0 MB/s as expected", "")
	b.checkValue(quotaKey, "9000000")
}

func TestAMergedDefaultIsPendingUntilItHasConsent(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, defaultsWith(""))
	b.reviewOf(exitError, `would delete records older than 1 day in topics "a", "b"`, defaultsWith(defaultOfOneDay))
	b.job(exitPartWay, "does not have allow_data_loss")
	b.ballast(exitChanges, "1 blocked change", "drift")
	b.reviewOf(exitDone, "lets a pending change delete records older than 1 day",
		defaultsWith(defaultOfOneDay, withConsent))
	b.job(exitDone, "1 broker default changed")
	b.checkValue(defaultKey, aDay)

	b.reviewOf(exitError, "an unknown number of records", defaultsWith(""))
	// Removing the block leaves the defaults as they are.
	b.merge(exitDone, "", "")
	b.checkValue(defaultKey, aDay)
}

func TestAReviewComparesADefaultWithItsBase(t *testing.T) {
	// This value is never applied, so the cluster keeps its retention of 7 days.
	b := newBranch(t, defaultsWith(`"log.retention.ms" = "30d"`))
	b.reviewOf(exitError, "would delete records older than 10 days", defaultsWith(`"log.retention.ms" = "10d"`))
}

func TestConsentToADefaultSparesTheTopicsThatDeclareAnOverride(t *testing.T) {
	slow.Test(t, "runs many jobs")
	keeps := topicWith("a", `config = { "retention.ms" = "7d" }`)
	// The topic's override is declared, but was never applied.
	b := newBranch(t, keeps+defaultsWith(""))
	b.merge(exitPartWay, `would delete records of topic "a"`, keeps+defaultsWith(defaultOfOneDay, withConsent))
	b.checkValue(defaultKey, "")
	// The checker fails the test if apply writes the default before the override.
	b.apply(exitDone, "This plan deletes data", "*", defaultKey.Target())
	b.checkValue(defaultKey, aDay)
}

func TestADefaultIsCheckedAgainBeforeItIsWritten(t *testing.T) {
	slow.Test(t, "runs many commands")
	b := newBranch(t, defaultsWith(""))
	b.commit(defaultsWith(defaultOfOneDay, withConsent))
	b.setByHand("b", state.RetentionMs, "999999999")
	file := filepath.Join(t.TempDir(), "saved.plan")
	b.ballast(exitDone, `in topic "a"`, "plan", "-target", defaultKey.Target(), "-out", file)
	refuses := func(says string) {
		t.Helper()
		code, _, errOut := ballast("apply", "-config", b.dir, file)
		require.Equal(t, exitError, code, errOut)
		require.Contains(t, errOut, says)
	}
	b.write("main.hcl", defaultsWith(defaultOfOneDay))
	refuses("allows data loss in broker_defaults, but the configuration does not")
	b.write("main.hcl", defaultsWith(defaultOfOneDay, withConsent))
	b.setByHand("b", state.RetentionMs, "")
	refuses(`deletes records older than 1 day in topic "b"`)
	b.setValueByHand(defaultKey, "999999999")
	refuses("has changed since the plan was made")
	out := b.ballast(exitDone, "1 broker default changed", "apply", "-auto-approve", "-target", defaultKey.Target())
	assert.NotContains(t, out, "Cannot read", "the last check waits for something")
}

func TestADefaultMinISRWaitsForReplicas(t *testing.T) {
	b := newBranch(t, defaultsWith(`"min.insync.replicas" = 3`))
	minISR := plans.Key{Address: defaultKey.Address, Item: state.MinISRConfig}
	b.ballast(exitError, `above the replicas of topics "a", "b"`, "plan")
	b.write("main.hcl", defaultsWith(`"min.insync.replicas" = 2`))
	b.write("cluster.hcl", strings.Replace(read(filepath.Join(b.dir, "cluster.hcl")), `"20s"`, `"1s"`, 1))
	require.NoError(t, b.box.StopBroker(2))
	wait.Until(t, "the broker is out of sync", func() bool {
		return len(b.box.Snapshot().Topic("a").Partitions[0].ISR) == 1
	})
	b.ballast(exitPartWay, "fewer than the new min.insync.replicas = 2", "apply", "-auto-approve")
	b.checkValue(minISR, "1")
	require.NoError(t, b.box.RestartBroker(2))
	wait.Until(t, "the broker is in sync", func() bool {
		s := b.box.Snapshot()
		return len(s.Topic("a").Partitions[0].ISR)+len(s.Topic("b").Partitions[0].ISR) == 4
	})
	b.ballast(exitDone, "1 broker default changed", "apply", "-auto-approve")
	b.checkValue(minISR, "2")
}

func TestAnAbsentPrincipalLosesAllEvenInABrokenFolder(t *testing.T) {
	slow.Test(t, "runs many jobs")
	const teams = `
		team "one" { topics = ["a"] }
		team "two" { topics = ["b"] }
	`
	const denial = `
		principal "User:app" {
			deny {
				resources = ["topic:secret"]
				operations = ["Read"]
			}
		}
	`
	b := newBranch(t, teams)
	b.write("teams/one/main.hcl", `principal "User:app" { reads = ["a"] }`)
	b.write("teams/two/main.hcl", `principal "User:app" { reads = ["b"] }`)
	b.merge(exitDone, "2 ACLs granted, 1 DENY rule added", teams+denial+quotaOf("1MB/s"))
	b.write("teams/one/main.hcl", `principal "User:app" {}`)
	b.reviewOf(exitDone, `Principal "User:app" keeps Read on topic "b"`, teams+denial+quotaOf("1MB/s"))
	b.write("teams/two/broken.hcl", "{")
	b.merge(exitPartWay, "1 ACL revoked", teams+denial+quotaOf("1MB/s"))

	stray := plans.ValueKey(state.Entity{Block: "quota", Name: "User:app/client_id:x"}, "consumer_byte_rate")
	b.setValueByHand(stray, "1000")
	shown := b.reviewOf(exitDone, "is declared absent", teams+`absent_principal "User:app" {}`)
	for _, says := range []string{
		`Read on topic "b"`, "1.0 kB/s -> unset", "1.0 MB/s -> unset", "password", `DENY Read on topic "secret"`,
	} {
		assert.Contains(t, unwrapped(shown), says)
	}
	b.job(exitDone, "2 quotas changed, 1 ACL revoked")
	require.Equal(t, []string{`DENY Read on topic "secret"`}, b.liveACLs())
	require.Empty(t, b.box.Snapshot().Entities(state.Quotas))

	require.NoError(t, os.Remove(filepath.Join(b.dir, "teams/two/broken.hcl")))
	b.reviewOf(exitDone, "is declared absent, so it gets no access", teams+`absent_principal "User:app" {}`)
	b.job(exitDone, "Nothing to do")
	b.ballast(exitDone, "No drift", "drift")
}

func TestAnAbsentPrincipalCannotLockBallastOut(t *testing.T) {
	admin := state.ACL{Principal: "User:admin", Resource: state.WholeCluster, Operation: state.OpAlter, Host: "*"}
	b := newBranch(t, "", admin)
	b.reviewOf(exitError, "can lock ballast out", `absent_principal "User:admin" {}`)
	b.job(exitPartWay, "can lock ballast out")
	require.Len(t, b.box.Snapshot().ACLs(), 1)
}

func TestAClusterWithoutQuotasMattersOnlyIfSomeAreDeclared(t *testing.T) {
	t.Parallel()
	snap := sandbox.Empty(1, 1)
	snap.Values = map[string]*state.ValueSet{"quota": {NotOffered: true}, "broker_defaults": {Unreadable: "denied"}}
	b := startBranch(t, snap)
	b.commit("")
	file := filepath.Join(t.TempDir(), "snapshot.json")
	for _, command := range [][]string{
		{"snapshot", "-out", file}, {"plan", "-snapshot", file}, {"drift", "-snapshot", file},
	} {
		assert.NotContains(t, b.ballast(exitDone, "", command...), "Warning", command[0])
	}
	b.commit(quotaOf("1MB/s") + defaultsWith(""))
	for _, says := range []string{"The cluster does not offer quotas", "The broker defaults could not be read"} {
		b.ballast(exitError, says, "plan", "-base", "HEAD~1", "-snapshot", file)
	}
}

func TestADrainEndsIfAnOperatorRemovesItsCordon(t *testing.T) {
	b := newBranch(t, topicA+topicB+drain1)
	// Apply never sees the cordon, as if something had removed it at once.
	b.box.HideConfig(state.CordonConfig, math.MaxInt32*time.Second, 0)
	var warnings []string
	request := workflow.ApplyRequest{AutoApprove: true, Events: func(e event.Event) {
		if e.Kind == event.Warning {
			warnings = append(warnings, e.Message)
		}
	}}
	request.Execute = func(ctx context.Context, o apply.Options) (apply.Result, error) {
		o.Clock = sandbox.NewVirtual(time.Now()) // The run waits two minutes for the cordon.
		return apply.Run(ctx, o)
	}
	applied, err := workflow.Apply(t.Context(), workflow.Options{Dir: b.dir}, request)
	require.NoError(t, err)
	hasWarned := strings.Contains(strings.Join(warnings, "\n"), "Broker 1 does not show its cordon")
	assert.Equal(t, apply.ExitDone, applied.Exit)
	assert.True(t, hasWarned, "want a warning about the cordon in %q", warnings)
	require.Zero(t, b.box.Snapshot().Loads()[1].Replicas)
	require.NoError(t, b.box.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: "1"},
		state.CordonConfig, nil))
	b.ballast(exitDone, "No drift, 1 temporary difference", "drift")
}

func TestThePermissionsForValuesAreCheckedBeforeTheFirstWrite(t *testing.T) {
	b := newBranch(t, topicC+quotaOf("1MB/s"))
	b.box.InjectFault(sandbox.Fault{Key: kmsg.DescribeCluster.Int16(), Rewrite: func(r kmsg.Response) {
		r.(*kmsg.DescribeClusterResponse).ClusterAuthorizedOperations = math.MaxInt32 &^ (1 << kmsg.ACLOperationAlterConfigs)
	}})
	b.ballast(exitError, "AlterConfigs on the cluster", "apply", "-auto-approve")
	require.Nil(t, b.box.Snapshot().Topic("c"))
}
