package config

import (
	"maps"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/gocty"
)

// PolicyInput is what the expressions of a policy see. The cty tags give the names that the fields have in the
// language. docs/reference/language.md describes them.
type PolicyInput struct {
	Topic  PolicyTopic  `cty:"topic"`
	Change PolicyChange `cty:"change"`
	Plan   PolicyPlan   `cty:"plan"`

	// declared replaces the fields above if a policy is checked without a cluster, and is nil otherwise. It has the
	// values that the files declare. The other values are unknown.
	declared map[string]cty.Value
	// converted caches the fields above as cty values. It is nil until Convert is called.
	converted map[string]cty.Value
}

// Convert converts the fields to cty values once, so that several policies can use the result. Later changes of
// the fields have no effect.
func (in *PolicyInput) Convert() { in.converted = in.variables() }

// PolicyTopic is a topic as it will be after the plan.
type PolicyTopic struct {
	Name string `cty:"name"`
	// Team is "" if the topic belongs to no team.
	Team       string `cty:"team"`
	Partitions int    `cty:"partitions"`
	// ReplicationFactor is the largest of any of the topic's partitions.
	ReplicationFactor int `cty:"replication_factor"`
	// MinInsyncReplicas is the effective value, which can be the brokers' default.
	MinInsyncReplicas int  `cty:"min_insync_replicas"`
	Keyed             bool `cty:"keyed"`
	// Config has the effective values of the configs, as far as they are known.
	Config map[string]string `cty:"config"`
	// ReplicasPerRack counts the replicas of all partitions together.
	ReplicasPerRack map[string]int `cty:"replicas_per_rack"`
}

// PolicyChange is what the plan does to the topic.
type PolicyChange struct {
	// Action is "create", "update", "delete" or "none".
	Action string `cty:"action"`
	// Bytes is how much data is copied. Partitions of unknown size do not count.
	Bytes           int64 `cty:"bytes"`
	PartitionsAdded int   `cty:"partitions_added"`
	ReplicasAdded   int   `cty:"replicas_added"`
	ReplicasRemoved int   `cty:"replicas_removed"`
	LeadersMoved    int   `cty:"leaders_moved"`
	// Configs has the config keys that change.
	Configs []string `cty:"configs"`
	// The next three fields describe the topic before the change. They are zero for a new topic.
	PartitionsBefore        int               `cty:"partitions_before"`
	ReplicationFactorBefore int               `cty:"replication_factor_before"`
	ConfigBefore            map[string]string `cty:"config_before"`
	// Risks has the codes of the change's risks, as in the plan document.
	Risks          []string `cty:"risks"`
	DeletesRecords bool     `cty:"deletes_records"`
}

// PolicyPlan is the plan as a whole.
type PolicyPlan struct {
	BytesToCopy int64 `cty:"bytes_to_copy"`
	// Seconds is the estimated duration of the apply.
	Seconds         int64 `cty:"seconds"`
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

	// Risks has the codes of all warnings of the plan, including those that ignore_warning turns off.
	Risks []string `cty:"risks"`

	// Edits supplies the list plan.edits. Nil stands for an empty list. The field has no cty tag, because
	// PolicyEdits.addTo builds the list only if a policy uses it.
	Edits *PolicyEdits
}

// variables returns the variables of a policy's expressions.
func (in PolicyInput) variables() map[string]cty.Value {
	if in.declared != nil {
		return in.declared
	}
	if in.converted != nil {
		return maps.Clone(in.converted) // A policy that uses plan.edits changes its copy.
	}
	t, err := gocty.ImpliedType(in)
	if err != nil {
		panic(err) // The struct types above are fixed, so this is a bug in them.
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
	setEdits(variables, cty.ListValEmpty(editType)) // PolicyEdits.addTo sets the real list if a policy uses it.
	return variables
}
