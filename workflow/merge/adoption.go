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
// may have shown "create", so nobody has agreed to change that object. The merge therefore makes only harmless changes
// to it. losses.go refuses changes that delete records.

// refuseHarmfulAdoptions marks the changes of new blocks as conflicts if they could harm clients or undo a manual fix.
func refuseHarmfulAdoptions(changes []*change, head *declarations, live *state.Snapshot) {
	// A topic block counts as new until a job has sent the request to create the topic, even if later merges edit it.
	awaitsCreation := map[plans.Address]bool{}
	for _, c := range changes {
		if c.Field == plans.FieldExists {
			awaitsCreation[c.Address] = len(c.Sent) == 0
		}
	}
	for _, c := range changes {
		writesDeclaredValue := c.verdict == writes && c.target.isDeclared()
		isOldDeclarationKnown := c.oldVersion != nil
		if !writesDeclaredValue || !isOldDeclarationKnown {
			continue
		}
		name := topicOf(c.Key)
		t, block := live.Topic(name), head.Topic(name)
		// A plain value is a setting such as a quota. IsSingle excludes the broker defaults and the like: they always
		// exist, so a new block for them is not an adoption.
		isNewPlainValue := isKnownValue(c.Key) && !c.before.isDeclared() && !entityOf(c.Key).Kind().IsSingle
		isNewTopicBlock := c.oldVersion.Desired.Topic(name) == nil || awaitsCreation[c.Address]
		switch {
		case isNewPlainValue:
			if now := c.Read(live).Value; now != plans.Absent {
				c.refuseAdoption("it is already set to " + c.showLive(now))
			}
		case t != nil && block != nil && isNewTopicBlock:
			if found := c.harmedSetting(t, block); found != "" {
				c.refuseAdoption("the topic already exists, and " + found)
			}
		}
	}
}

func (c *change) refuseAdoption(conflict string) {
	c.isHarmfulAdoption = true
	c.refuse(conflict)
}

// harmedSetting describes the live setting that a new topic block must not change. It returns "" for a harmless change.
func (c *change) harmedSetting(t *state.Topic, block *config.Topic) string {
	isConfig := c.Field == plans.FieldConfig
	switch {
	case c.Field == plans.FieldPartitions:
		return "has " + phrase.Count(len(t.Partitions), "partition")
	case c.Field == plans.FieldReplicationFactor, c.Field == plans.FieldReplicas:
		return describeFactors(t, c.shrinkingPartitions(t, block)) // This is "" if no partition shrinks.
	case isConfig && !c.before.isDeclared() && plans.Override(t, c.Item) != plans.Absent:
		// The change would replace an override that the old configuration did not declare.
		return "the config is " + c.showLive(plans.Override(t, c.Item))
	case isConfig && c.Item == state.MinISRConfig:
		declared, _ := strconv.Atoi(block.Config[c.Item]) // This is 0 if the block declares that there is no override.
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
