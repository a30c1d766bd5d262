package onkafka

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

// Without the reset, the restarted broker shows the deleted topic's retention for the new topic.
func TestANewTopicGetsNoLimitOfADeletedOneOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := &diskStory{story: newStoryOn(t, realkafka.Options{Brokers: 2, Racks: 1})}
	orders := func(lines ...string) string {
		return hcltext.Topic("orders", append(lines, "partitions = 1", "replicas { pin = { 0 = [2] } }")...)
	}
	for _, hcl := range []string{orders(hcltext.Retention("1h")), `absent_topic "orders" {}`, orders()} {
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
