package config

import (
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/gocty"
)

// PolicyInput is what the expressions of a policy see. The names in the language
// are the cty tags.
type PolicyInput struct {
	Topic  PolicyTopic  `cty:"topic"`
	Change PolicyChange `cty:"change"`
	Plan   PolicyPlan   `cty:"plan"`
}

// PolicyTopic is a topic as it will be after the plan.
type PolicyTopic struct {
	Name              string            `cty:"name"`
	Team              string            `cty:"team"` // "" if it has none
	Partitions        int               `cty:"partitions"`
	ReplicationFactor int               `cty:"replication_factor"`  // the largest of any partition
	MinInsyncReplicas int               `cty:"min_insync_replicas"` // the effective value
	Keyed             bool              `cty:"keyed"`
	Config            map[string]string `cty:"config"`            // effective values, if known
	ReplicasPerRack   map[string]int    `cty:"replicas_per_rack"` // summed over all partitions
}

// PolicyChange is what the plan does to the topic.
type PolicyChange struct {
	Action          string   `cty:"action"` // "create", "update", "delete" or "none"
	Bytes           int64    `cty:"bytes"`  // the bytes to copy, without unknown sizes
	PartitionsAdded int      `cty:"partitions_added"`
	ReplicasAdded   int      `cty:"replicas_added"`
	ReplicasRemoved int      `cty:"replicas_removed"`
	LeadersMoved    int      `cty:"leaders_moved"`
	Configs         []string `cty:"configs"` // keys that change
	// The topic before the change. All are zero for a new one.
	PartitionsBefore        int               `cty:"partitions_before"`
	ReplicationFactorBefore int               `cty:"replication_factor_before"`
	ConfigBefore            map[string]string `cty:"config_before"` // effective values, if known
	Risks                   []string          `cty:"risks"`         // codes, as in the plan document
	DeletesRecords          bool              `cty:"deletes_records"`
}

// PolicyPlan is the plan as a whole.
type PolicyPlan struct {
	BytesToCopy     int64 `cty:"bytes_to_copy"`
	Seconds         int64 `cty:"seconds"` // estimated
	TopicsCreate    int   `cty:"topics_create"`
	TopicsUpdate    int   `cty:"topics_update"`
	TopicsDelete    int   `cty:"topics_delete"`
	PartitionsAdded int   `cty:"partitions_added"`
	ReplicasAdded   int   `cty:"replicas_added"`
	ReplicasRemoved int   `cty:"replicas_removed"`
	LeadersMoved    int   `cty:"leaders_moved"`
	ACLsGranted     int   `cty:"acls_granted"`
	ACLsRevoked     int   `cty:"acls_revoked"`
	CordonsChanged  int   `cty:"cordons_changed"`
	LogDirMoves     int   `cty:"log_dir_moves"`
	ValuesChanged   int   `cty:"values_changed"`

	Risks []string `cty:"risks"` // the codes of all its warnings, also of those that are turned off

	Edits *PolicyEdits // plan.edits; nil for none
}

// Values returns the variables of a policy's expressions.
func (in PolicyInput) Values() map[string]cty.Value {
	t, err := gocty.ImpliedType(in)
	if err != nil {
		panic(err) // a field without a tag
	}
	v, err := gocty.ToCtyValue(in, t)
	if err != nil {
		panic(err)
	}
	// Go's nil maps and slices become null, on which lookup and contains would fail.
	v, _ = cty.Transform(v, func(_ cty.Path, v cty.Value) (cty.Value, error) {
		switch t := v.Type(); {
		case v.IsNull() && t.IsMapType():
			return cty.MapValEmpty(t.ElementType()), nil
		case v.IsNull() && t.IsListType():
			return cty.ListValEmpty(t.ElementType()), nil
		}
		return v, nil
	})
	variables := v.AsValueMap()
	setEdits(variables, cty.ListValEmpty(editType))
	return variables
}
