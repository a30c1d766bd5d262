package e2e

import (
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state/sandbox"
	"ballast/test/given"
)

// hideOffsetsUntilTheFirstGroup shows __consumer_offsets only after a client has joined a group, as Kafka does.
func hideOffsetsUntilTheFirstGroup(r *remote) {
	var hasGroup atomic.Bool
	r.InjectFault(sandbox.Fault{Key: kmsg.JoinGroup.Int16(), Rewrite: func(kmsg.Response) { hasGroup.Store(true) }})
	r.InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: func(resp kmsg.Response) {
		m := resp.(*kmsg.MetadataResponse)
		m.Topics = slices.DeleteFunc(slices.Clone(m.Topics), func(t kmsg.MetadataResponseTopic) bool {
			return *t.Topic == "__consumer_offsets" && !hasGroup.Load()
		})
	}})
}

func TestADrainMovesTheTopicThatItsLockCreates(t *testing.T) {
	t.Parallel()
	drain := scene{
		before: withTopic("__consumer_offsets", given.On(4, 1, 2)),
		after:  hideOffsetsUntilTheFirstGroup,
		hcl:    `broker "4" { drain = true }`,
	}
	onRemote(t, drain, func(r *remote) {
		o := r.succeed(applyAll)
		assert.Contains(t, unwrapped(o.out), `moves the undeclared topic "__consumer_offsets"`,
			"no plan announces the moves of __consumer_offsets")
		assert.Zero(t, r.Snapshot().Loads()[4].Replicas, "%s", o)
	})
}
