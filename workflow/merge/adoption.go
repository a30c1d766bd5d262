package merge

import (
	"fmt"
	"strconv"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// A new topic or quota block adopts the object that the cluster already has under that name. The pull request's plan
// may have shown "create", so nobody has agreed to change that object. The merge therefore refuses to:
//   - overwrite a quota, a login or a config override that the old configuration did not declare;
//   - change the number of partitions;
//   - reduce the number of replicas of a partition;
//   - lower the min ISR.
//
// Changes that delete records are refused too, but in losses.go.

// refuseHarmfulAdoptions marks the changes of new blocks as conflicts if they could harm clients or undo a manual fix.
func refuseHarmfulAdoptions(changes []*change, head *declarations, live *state.Snapshot) {
	awaitsCreation := topicsAwaitingCreation(changes)
	for _, c := range changes {
		writesDeclaredValue := c.verdict == writes && c.target.isDeclared()
		if !writesDeclaredValue {
			continue
		}
		if c.oldVersion == nil {
			continue // withholdIfOldValueUnknown has already kept such a change from overwriting anything.
		}
		if c.startsManagingValue() {
			if now := c.Read(live).Value; now != plans.Absent {
				c.refuseAdoption("it is already set to " + c.showLive(now))
			} else if other := c.undeclaredCredential(head, live); other != "" {
				c.refuseAdoption(other)
			}
			continue
		}
		name := topicOf(c.Key)
		t, block := live.Topic(name), head.Topic(name)
		isNewBlock := c.oldVersion.Desired.Topic(name) == nil || awaitsCreation[c.Address]
		if t != nil && block != nil && isNewBlock {
			if harmed := c.describeHarmedSetting(t, block); harmed != "" {
				c.refuseAdoption("the topic already exists, and " + harmed)
			}
		}
	}
}

// blameAutoCreation adds the likely cause to the first conflict of each topic that a job was to create, but has found.
// The review would have reported that conflict if the topic had existed then.
func blameAutoCreation(changes []*change, live *state.Snapshot) {
	if len(live.BrokersWith(state.AutoCreateConfig, "true")) == 0 {
		return
	}
	lacksCause := topicsAwaitingCreation(changes)
	for _, c := range changes {
		if lacksCause[c.Address] && (c.isHarmfulAdoption || c.isUnexpectedLoss) {
			c.conflict += ". A client has probably created the topic, because " + state.AutoCreateConfig + " is true"
			lacksCause[c.Address] = false
		}
	}
}

// topicsAwaitingCreation returns true for each topic whose creation is an open change without a sent request.
// The block of such a topic still counts as new. For example, one merge adds the block, but its job stops before it
// creates the topic. Somebody creates the topic by hand, and a second merge edits the block. That edit adopts the
// topic, although the block is older than the second merge.
func topicsAwaitingCreation(changes []*change) map[plans.Address]bool {
	awaitsCreation := map[plans.Address]bool{}
	for _, c := range changes {
		if c.Field == plans.FieldExists {
			awaitsCreation[c.Address] = len(c.Sent) == 0
		}
	}
	return awaitsCreation
}

// startsManagingValue reports whether the change is for a value of a named entity, and the old configuration did not
// declare that value. An example is the first produce quota of User:app, whether its block is new or not.
func (c *change) startsManagingValue() bool {
	if !isKnownValue(c.Key) {
		return false // The key belongs to something else, such as a topic or an ACL.
	}
	if entityOf(c.Key).Kind().IsSingle {
		return false // The broker defaults, for example, exist in every cluster. Their block never means "create".
	}
	return !c.before.isDeclared()
}

func (c *change) refuseAdoption(conflict string) {
	c.isHarmfulAdoption = true
	c.refuse(conflict)
}

// describeHarmedSetting returns the end of the sentence "the topic already exists, and …", which names the live
// setting that the change would harm. It returns "" for a harmless change. The change must have the verdict writes.
func (c *change) describeHarmedSetting(t *state.Topic, block *config.Topic) string {
	isConfig := c.Field == plans.FieldConfig
	switch {
	case c.Field == plans.FieldPartitions: // The verdict writes implies that the declared number differs.
		return "has " + phrase.Count(len(t.Partitions), "partition")
	case c.Field == plans.FieldReplicationFactor, c.Field == plans.FieldReplicas:
		return describeFactors(t, c.shrinkingPartitions(t, block)) // This is "" if no partition shrinks.
	case isConfig && !c.before.isDeclared() && plans.Override(t, c.Item) != plans.Absent:
		// The change would replace an override that the old configuration did not declare.
		return "the config is " + c.showLive(plans.Override(t, c.Item))
	case isConfig && c.Item == state.MinISRConfig:
		// If the block asks for the inherited min ISR, it has no number. declared is then 0, which counts as lower.
		declared, _ := strconv.Atoi(block.Config[c.Item])
		if minISR, isKnown := t.MinISR(); isKnown && declared < minISR {
			return fmt.Sprint("its min ISR is ", minISR)
		}
	}
	return ""
}

// shrinkingPartitions returns the partitions that would lose replicas because of the declared replication
// factor or placement rules.
func (c *change) shrinkingPartitions(t *state.Topic, block *config.Topic) (shrinking []int32) {
	factor := block.ReplicationFactor
	if c.Field == plans.FieldReplicas {
		factor = 0
		for _, n := range block.Replicas.PerRack {
			factor += n
		}
	}
	for i := range t.Partitions {
		p, declared := &t.Partitions[i], factor
		if pin := block.Replicas.Pin[p.ID]; pin != nil {
			declared = len(pin)
		}
		hasDeclaredCount := declared > 0 // Placement rules need not fix the number of replicas.
		if hasDeclaredCount && declared < len(p.Target()) {
			shrinking = append(shrinking, p.ID)
		}
	}
	return shrinking
}
