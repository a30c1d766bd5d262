package e2e

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/realkafka"
	"ballast/test/wait"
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

// Without the reset, the restarted broker shows the deleted topic's retention for the new topic.
func TestANewTopicGetsNoLimitOfADeletedOneOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := &diskStory{story: newStoryOn(t, realkafka.Options{Brokers: 2, Racks: 1})}
	orders := func(lines ...string) string {
		return topicWith("orders", append(lines, "partitions = 1", "replicas { pin = { 0 = [2] } }")...)
	}
	for _, hcl := range []string{orders(retentionOf("1h")), `absent_topic "orders" {}`, orders()} {
		s.configure("defaults { replication_factor = 1 }\n" + hcl)
		s.ballast(exitDone, "apply", "-auto-approve")
	}
	require.NoError(t, s.kafka.Stop(2))
	require.NoError(t, s.kafka.Restart(2))
	var shown state.ConfigValue
	wait.Until(t, "the broker leads the topic, and shows its retention", func() bool {
		if meta, err := s.client.Metadata(t.Context(), nil); err != nil || meta.Topic("orders").FirstLeaderless() >= 0 {
			return false
		}
		resource := []state.ConfigResource{{Type: state.TopicResource, Name: "orders"}}
		values, errs := s.client.ConfigsFrom(t.Context(), 2, resource, []string{state.RetentionMs})
		shown = values[0][state.RetentionMs]
		return errs[0] == nil
	})
	assert.Equal(t, state.WeekMs, shown.Value)
}
