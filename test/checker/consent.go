package checker

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"ballast/state"
)

// This file checks the promise that no record is lost without consent. It deliberately does not use the rules
// of package plans.

// protections lists, for each cleanup policy, the configs for which a higher value keeps more records.
var protections = map[string][]string{
	"delete":  {"retention.ms", "retention.bytes"},
	"compact": {"min.compaction.lag.ms", "delete.retention.ms"},
}

// checkConsent returns an error if one request has deleted a topic, or made its records deletable,
// without consent in the approved change. Nil stands for a topic that does not exist.
func checkConsent(before, after *state.Topic, approved change) error {
	if before == nil {
		return nil
	}
	if after == nil {
		return checkDeletion(before, approved)
	}
	isEmpty := before.Size() == state.KnownSize(0)
	if isEmpty || approved.AllowDataLoss {
		return nil
	}
	if key := weakenedConfig(before, after); key != "" {
		return fmt.Errorf("%s of topic %q went from %s to %s",
			key, before.Name, before.Config[key].Value, after.Config[key].Value)
	}
	return nil
}

func checkDeletion(t *state.Topic, approved change) error {
	if size := t.Size(); (!size.Known || size.Bytes > approved.MaxBytes) && !approved.AllowUnknownSize {
		return fmt.Errorf("topic %q was deleted with a size of %+v, and max_bytes is %d", t.Name, size, approved.MaxBytes)
	}
	if t.Config["remote.storage.enable"].Value == "true" && !approved.AllowRemote {
		return fmt.Errorf("topic %q was deleted with its tiered storage", t.Name)
	}
	return nil
}

// weakenedConfig returns a config whose new value lets Kafka drop more records, or "".
func weakenedConfig(before, after *state.Topic) string {
	for policy, keys := range protections {
		for _, key := range keys {
			if protection(after, policy, key) < protection(before, policy, key) {
				return key
			}
		}
	}
	const unclean = "unclean.leader.election.enable"
	switchedOn := before.Config[unclean].Value != "true" && after.Config[unclean].Value == "true"
	isOffline := func(p state.Partition) bool { return p.Leader == state.NoLeader }
	if switchedOn && slices.ContainsFunc(before.Partitions, isOffline) {
		return unclean
	}
	return ""
}

// protection returns the value of a config in protections. It returns math.MaxInt64 if the config lets Kafka
// drop nothing, because it is -1 or its cleanup policy is off.
func protection(t *state.Topic, policy, key string) int64 {
	limit, err := strconv.ParseInt(t.Config[key].Value, 10, 64)
	if err != nil || limit < 0 || !strings.Contains(t.Config["cleanup.policy"].Value, policy) {
		return math.MaxInt64
	}
	return limit
}
