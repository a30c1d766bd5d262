package e2e

import (
	"context"
	"fmt"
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
	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
	"ballast/test/slow"
	"ballast/workflow"
)

// newLaggingBranch starts a repository on three brokers that show each change 50 seconds late. The cluster's time
// passes only while something sleeps on the returned clock.
func newLaggingBranch(t *testing.T) (*branch, *sandbox.Virtual) {
	t.Parallel()
	clock := sandbox.NewVirtual(time.Now())
	snap := sandbox.Empty(3, 1)
	snap.Access = &state.Access{Authorizer: true}
	b := newRepository(t)
	b.box = startChecked(t, sandbox.Options{Snapshot: snap, Clock: clock, MetadataLag: 50 * time.Second})
	b.write("cluster.hcl", fmt.Sprintf("cluster \"lab\" { bootstrap = [%q] }\n", b.box.Bootstrap()[0])+
		"journal { backend = \"local\" }\n")
	require.NoError(b, os.WriteFile(filepath.Join(b.root, ".gitignore"), []byte(".ballast\n"), 0o644))
	b.commit("")
	b.job(exitDone, "", "-since", "HEAD")
	return b, clock
}

func TestAMergeWaitsForBrokersThatAreBehind(t *testing.T) {
	slow.Test(t, "runs many commands")
	for name, hcl := range map[string]string{
		"an ACL":           `principal "User:app" { reads = ["a"] }`,
		"a quota":          quotaOf("1MB/s"),
		"a broker default": defaultsWith(`"message.max.bytes" = 2000000`),
	} {
		t.Run(name, func(t *testing.T) {
			b, clock := newLaggingBranch(t)
			b.commit(hcl)
			request := workflow.ApplyRequest{Changed: true}
			request.Execute = func(ctx context.Context, o apply.Options) (apply.Result, error) {
				o.Clock = clock
				return apply.Run(ctx, o)
			}
			var said []string
			request.Events = func(e event.Event) { said = append(said, e.Message) }
			applied, err := workflow.Apply(t.Context(), workflow.Options{Dir: b.dir}, request)
			require.NoError(t, err)
			log := strings.Join(said, "\n")
			assert.Equal(t, apply.ExitDone, applied.Exit)
			assert.Contains(t, log, "brokers 1, 2, 3 do not show")
			b.checkNothingIsOpen()
		})
	}
}

func TestAPlanSaysThatOnlyTheControllerHasATopic(t *testing.T) {
	b, _ := newLaggingBranch(t)
	// Brokers that send no metadata offsets cannot be waited for.
	b.box.InjectFault(sandbox.Fault{Key: kmsg.ApiVersions.Int16(), Rewrite: func(resp kmsg.Response) {
		resp.(*kmsg.ApiVersionsResponse).FinalizedFeaturesEpoch = -1
	}})
	client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: b.box.Bootstrap()})
	require.NoError(t, err)
	defer client.Close()
	_, err = client.CreateTopics(t.Context(), []state.NewTopic{{Name: "c", Partitions: 1, ReplicationFactor: 1}})
	require.NoError(t, err)
	b.commit(topicC)
	b.ballast(exitError, "The controller has this topic", "plan")
}
