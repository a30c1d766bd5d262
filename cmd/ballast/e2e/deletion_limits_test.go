package e2e

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
)

// resetConfigs returns the configs that requests have reset.
func (b *branch) resetConfigs() (names []string) {
	for _, r := range b.box.Writes() {
		if req, isAlter := r.Message.(*kmsg.IncrementalAlterConfigsRequest); isAlter {
			for _, c := range req.Resources[0].Configs {
				if c.Op == kmsg.IncrementalAlterConfigOpDelete {
					names = append(names, c.Name)
				}
			}
		}
	}
	return names
}

func TestADeletionFirstResetsTheLimitsThatKeepLess(t *testing.T) {
	for retention, want := range map[string][]string{"3600000": {state.RetentionMs}, thirtyDays: nil} {
		t.Run(retention, func(t *testing.T) {
			b := newSiteWithoutJobs(t)
			b.setByHand("a", state.RetentionMs, retention)
			b.box.ForgetRequests()
			b.applyFiles(exitDone, "", aIsAbsent, "-target", "topic.a")
			assert.Equal(t, want, b.resetConfigs())
		})
	}
}

func TestARefusedResetStopsNoDeletion(t *testing.T) {
	b := newSiteWithoutJobs(t)
	b.setByHand("a", state.RetentionMs, anHour)
	b.box.InjectFault(sandbox.Fault{Key: kmsg.IncrementalAlterConfigs.Int16(), Code: kerr.TopicAuthorizationFailed.Code})
	b.applyFiles(exitDone, "", aIsAbsent, "-target", "topic.a")
	assert.Nil(t, b.box.Snapshot().Topic("a"))
}

func TestARefusedDeletionPutsTheLimitsBack(t *testing.T) {
	b := newSiteWithoutJobs(t)
	b.setByHand("a", state.RetentionMs, anHour)
	b.box.InjectFault(sandbox.Fault{Key: kmsg.DeleteTopics.Int16(), Code: kerr.PolicyViolation.Code})
	b.applyFiles(exitPartWay, "", aIsAbsent, "-target", "topic.a")
	require.NotEmpty(t, b.resetConfigs())
	b.checkConfig("a", state.RetentionMs, anHour)
}

func TestAHigherDefaultMinISRWaitsForATopicThatKafkaRefusesToDelete(t *testing.T) {
	b := newAppliedBranch(t, aWithFactor(3)+defaultsOf(1, "7d"))
	allowDeletion := b.box.InjectFault(sandbox.Fault{Key: kmsg.DeleteTopics.Int16(), Code: kerr.TopicDeletionDisabled.Code})
	out := b.merge(exitPartWay, "", aWithFactor(3)+bIsAbsent+defaultsOf(2, "7d"))
	assert.Contains(t, unwrapped(out), "change of broker_defaults, because of b-0: it is not deleted")
	b.checkShape(3, 1)

	allowDeletion()
	b.job(exitDone, "1 topic deleted")
	b.checkShape(3, 2)
}
