package findings

import (
	"ballast/planner/plans"
)

// This file says what a new broker default does to the clients of the topics that inherit it.

// inheritedRules are the changeRules that say what a changed config does to clients.
var inheritedRules = []func(t *topicChange){
	lowerMinISR,
	lowerBatchLimit,
	unreadRecords,
	keylessRecords,
	uncompressedBatches,
	tooFewInSync,
	refusedTimestamps,
	otherTimestamps,
	cappedRetention,
}

// internalRules are the inheritedRules that matter for Kafka's internal topics. The brokers write these topics
// with acks=all, and choose the keys, timestamps and compression themselves. That comes from Kafka's
// source, and was not tested.
var internalRules = []func(t *topicChange){lowerMinISR, lowerBatchLimit, tooFewInSync}

// diagnoseInherited returns the findings about the topics that inherit a plan's new broker defaults. c.live is
// the cluster before the plan, and c.snapshot is the cluster after it.
func diagnoseInherited(c *cluster, p *plans.Plan) (found []Finding) {
	defaults := p.DefaultsChange()
	if defaults == nil {
		return nil
	}
	for i := range c.live.Topics {
		before := &c.live.Topics[i]
		after := c.snapshot.Topic(before.Name)
		change := p.InheritedChange(before.Name)
		if change == nil || after == nil {
			continue
		}
		t := topicChange{Change: change, cluster: c, before: before, after: after}
		// The topic's own configs do not change. Only its defaults do, and the topic after the plan has the new defaults.
		var noOwnChanges []plans.ConfigChange
		t.configs = plans.NewConfigTransition(before, noOwnChanges, c.inheritance)
		t.configs.After = plans.NewConfigTransition(after, noOwnChanges, c.inheritance).After
		// An inherited change lacks the old values, because the plan does not record them per topic. Fill them in.
		for j := range change.Config {
			inherited := &change.Config[j]
			if value, known := t.configs.Before(inherited.Name); known {
				inherited.Before = &value
			}
		}
		applicable := inheritedRules
		if before.Internal {
			applicable = internalRules
		}
		for _, rule := range applicable {
			rule(&t)
		}
		for _, f := range t.found {
			f.Source = defaults.Source
			f.Detail = joinSentences("It inherits this from "+defaults.Block+".",
				sentenceIf(before.Internal, "Kafka keeps the state of groups or transactions in it."), f.Detail)
			found = append(found, f)
		}
	}
	return found
}
