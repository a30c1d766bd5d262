package plans

import (
	"cmp"
	"iter"
	"slices"
	"strconv"

	"ballast/config"
	"ballast/state"
)

// Key names one value of a cluster, such as topic.orders, config, retention.ms.
type Key struct {
	Address Address `json:"address"`
	Field   Field   `json:"field"`
	Item    string  `json:"item,omitempty"` // "" if the field has only one value
}

// Field is a kind of value at an address.
type Field string

// The fields.
const (
	FieldExists            Field = "exists"             // a topic is Absent or Present
	FieldPartitions        Field = "partitions"         // a topic's number of partitions
	FieldReplicationFactor Field = "replication_factor" // a topic's replicas per partition
	FieldConfig            Field = "config"             // a topic's config; the item is the name, and the value is the effective one
	FieldReplicas          Field = "replicas"           // the item is a topic's partition, and the value a list such as "1,2,3"
	FieldLeaders           Field = "leaders"            // the item is a topic's partition, and the value a broker
	FieldCordon            Field = "cordon"             // a broker's cordon is Absent or Present
	FieldLogDir            Field = "log_dir"            // the item is a broker's replica such as "orders-0", and the value a path
	FieldACL               Field = "acl"                // the item is a principal's rule, and the value Absent or Present
	FieldValue             Field = "value"              // of an entity with plain values; the item is the key, and the value Absent if it is not set

	// These are only declared. Edits of other fields carry them out.
	FieldDrain    Field = "drain"    // the item is a log dir, or "" for the whole broker
	FieldDead     Field = "dead"     // the item is a log dir, or "" for the whole broker
	FieldBalance  Field = "balance"  // see BalanceKey
	FieldThrottle Field = "throttle" // see ThrottleKey
	FieldConsent  Field = "consent"  // of a topic or an entity; the item is an attribute such as "max_bytes"
	FieldAbsent   Field = "absent"   // see AbsentKey
)

// The keys of the balance block, and of the throttle in the apply block.
var (
	BalanceKey  = Key{Address: BalanceAddress, Field: FieldBalance}
	ThrottleKey = Key{Address: "apply", Field: FieldThrottle}
)

// Values of edits that are not numbers, lists or configs.
const (
	Absent  = "absent"
	Present = "present"
	Unknown = "unknown" // a config whose value the cluster does not show
)

// TopicKey returns the key of a value of a topic.
func TopicKey(topic string, field Field, item string) Key {
	return Key{Address: TopicAddress(topic), Field: field, Item: item}
}

// BrokerKey returns the key of a value of a broker, or of one of its log dirs.
func BrokerKey(id state.BrokerID, field Field, logDir string) Key {
	return Key{Address: BrokerAddress(id), Field: field, Item: logDir}
}

// Words returns the key for a sentence: `topic "orders": retention.ms`.
func (k Key) Words() string {
	switch {
	case k == BalanceKey, k == ThrottleKey:
		return string(k.Field)
	case k.Field == FieldExists, k.Field == FieldAbsent, k.Field == "":
		return k.Address.Words()
	case k.Field == FieldConfig, k.Field == FieldACL, k.Field == FieldConsent, k.Field == FieldValue:
		return k.Address.Words() + ": " + k.Item
	case k.Item != "":
		return k.Address.Words() + ": " + string(k.Field) + " of " + strconv.Quote(k.Item)
	}
	return k.Address.Words() + ": " + string(k.Field)
}

// ACLKey returns the key of an ACL. Its address has no team, so the key stays the same if the
// declaration moves to another folder.
func ACLKey(acl state.ACL) Key {
	return Key{Address: AccessAddress(config.Grantee{Principal: acl.Principal}), Field: FieldACL, Item: acl.String()}
}

// IsKnown reports whether this version of ballast has keys of that kind. A journal can have others,
// from a newer version.
func (k Key) IsKnown() bool {
	_, isTopic := k.Address.Topic()
	_, isPrincipal := k.Address.Grantee()
	entity, isEntity := k.Address.Entity()
	switch k.Field {
	case FieldExists, FieldPartitions, FieldReplicationFactor, FieldConfig, FieldReplicas, FieldLeaders:
		return isTopic
	case FieldConsent:
		return isTopic || isEntity
	case FieldValue:
		return isEntity && entity.Kind().Key(k.Item) != nil
	case FieldCordon, FieldLogDir, FieldDrain, FieldDead:
		return k.Address.IsBroker()
	case FieldACL, FieldAbsent:
		return isPrincipal
	case FieldBalance, FieldThrottle:
		return k == BalanceKey || k == ThrottleKey
	}
	return false
}

// Compare orders keys by address, field and item.
func (k Key) Compare(other Key) int {
	return cmp.Or(cmp.Compare(k.Address, other.Address), cmp.Compare(k.Field, other.Field), cmp.Compare(k.Item, other.Item))
}

// Edit is one value that a plan changes.
type Edit struct {
	Key
	Before, After string
	// Causes are the declarations that ask for the edit. There is at least one. A scope must have
	// them all. The first Copies of them are each charged with one copy.
	Causes   []Address
	Copies   int        // replicas that are copied, to another broker or another log dir
	CopySize state.Size // the size of each copy

	// These point to the parts of the plan that the edit comes from. The others are nil.
	Change     *Change       // set for all fields of a topic
	Config     *ConfigChange // set for FieldConfig
	Assignment *Assignment   // set for FieldReplicas and FieldLeaders
	Broker     *Broker       // set for FieldCordon
	LogDirMove *LogDirMove   // set for FieldLogDir
	Access     *AccessChange // set for FieldACL
	ACL        *state.ACL    // set for FieldACL
	Values     *ValueChange  // for FieldValue
	Value      *ValueEdit    // for FieldValue
}

// Bytes returns what the edit copies, or 0 if the size is unknown.
func (e *Edit) Bytes() int64 { return int64(e.Copies) * e.CopySize.Bytes }

// Topic returns the topic that the edit changes or moves, or "".
func (e *Edit) Topic() string {
	switch {
	case e.Change != nil:
		return e.Change.Topic
	case e.LogDirMove != nil:
		return e.LogDirMove.Topic
	}
	return ""
}

// Edits returns everything that the plan changes: topics in the order of Changes, then moves
// between log dirs, cordons, ACLs and plain values. Reassignments that the plan only waits for are not edits.
//
// Scopes, summaries, policies and drift read edits, so a new kind of change must be added here.
func (p *Plan) Edits() iter.Seq[Edit] {
	return func(yield func(Edit) bool) {
		for i := range p.Changes {
			if !p.Changes[i].edits(yield) {
				return
			}
		}
		for i := range p.LogDirMoves {
			if !yield(p.LogDirMoves[i].edit()) {
				return
			}
		}
		for i := range p.Brokers {
			if b := &p.Brokers[i]; b.Cordons != nil && !yield(b.cordonEdit()) {
				return
			}
		}
		for i := range p.Access {
			if !p.Access[i].edits(yield) {
				return
			}
		}
		for i := range p.Values {
			if !p.Values[i].edits(yield) {
				return
			}
		}
	}
}

// Empty reports whether the plan changes nothing.
func (p *Plan) Empty() bool {
	for range p.Edits() {
		return false
	}
	return true
}

// Edits returns the edits of one topic. A deletion is a single edit. A new topic has an edit for
// each of its values, after that of its existence.
func (c *Change) Edits() iter.Seq[Edit] {
	return func(yield func(Edit) bool) { c.edits(yield) }
}

// edits yields the edits of a topic, and reports whether the caller wants more.
func (c *Change) edits(yield func(Edit) bool) bool {
	address := TopicAddress(c.Topic)
	own := Edit{Key: Key{Address: address}, Causes: []Address{address}, Change: c}
	if c.Action == Delete {
		return yield(own.with(FieldExists, "", Present, Absent))
	}
	if c.Action == Create && !yield(own.with(FieldExists, "", Absent, Present)) {
		return false
	}
	if n := c.Partitions; n != nil && !yield(own.with(FieldPartitions, "", strconv.Itoa(n.Before), strconv.Itoa(n.After))) {
		return false
	}
	if n := c.ReplicationFactor; n != nil && !yield(own.with(FieldReplicationFactor, "", strconv.Itoa(n.Before), strconv.Itoa(n.After))) {
		return false
	}
	for i := range c.Config {
		if !yield(own.withConfig(&c.Config[i])) {
			return false
		}
	}
	for i := range c.Assignments {
		if !c.Assignments[i].edits(own, yield) {
			return false
		}
	}
	return true
}

// with returns a copy of the edit for one value of its address.
func (e Edit) with(field Field, item, before, after string) Edit {
	e.Field, e.Item, e.Before, e.After = field, item, before, after
	return e
}

func (e Edit) withConfig(k *ConfigChange) Edit {
	e = e.with(FieldConfig, k.Name, Unknown, Unknown)
	e.Config = k
	if e.Change.Action == Create {
		e.Before = Absent
	} else if k.Before != nil {
		e.Before = *k.Before
	}
	if k.After != nil {
		e.After = *k.After
	}
	return e
}

// edits yields the new replica list and the new leader of a partition, as copies of the topic's edit e.
func (a *Assignment) edits(e Edit, yield func(Edit) bool) bool {
	partition := strconv.Itoa(int(a.Partition))
	e.Assignment = a
	if len(a.Causes) > 0 || a.Copies() > 1 {
		e.Causes = a.chargedTo(e.Address)
	}
	if len(a.After) < len(a.Before) && !slices.Contains(e.Causes, e.Address) {
		e.Causes = append(e.Causes, e.Address) // only the topic's own declaration takes replicas away
	}
	onlyElects := slices.Equal(a.Before, a.After)
	if !onlyElects {
		move := e.with(FieldReplicas, partition, brokersText(a.Before), brokersText(a.After))
		move.Copies, move.CopySize = a.Copies(), a.CopySize()
		if !yield(move) {
			return false
		}
	}
	if len(a.Before) == 0 || (a.LeaderBefore == a.After[0] && !onlyElects) {
		return true
	}
	leader := Absent
	if a.LeaderBefore != state.NoLeader {
		leader = strconv.Itoa(int(a.LeaderBefore))
	}
	return yield(e.with(FieldLeaders, partition, leader, brokersText(a.After[:1])))
}

// brokersText returns "1,2,3", or Absent for an empty list.
func brokersText(ids []state.BrokerID) string {
	if len(ids) == 0 {
		return Absent
	}
	text := make([]byte, 0, 32)
	for _, id := range ids {
		text = append(strconv.AppendInt(text, int64(id), 10), ',')
	}
	return string(text[:len(text)-1])
}

func (m *LogDirMove) edit() Edit {
	key := Key{Address: BrokerAddress(m.Broker), Field: FieldLogDir, Item: m.TopicPartition.String()}
	e := Edit{Key: key, Before: m.From, After: m.To, Causes: []Address{m.Cause}, LogDirMove: m}
	if !m.InFlight {
		e.Copies, e.CopySize = 1, m.Size()
	}
	return e
}

func (b *Broker) cordonEdit() Edit {
	address := BrokerAddress(b.ID)
	e := Edit{Key: Key{Address: address}, Causes: []Address{address}, Broker: b}
	if *b.Cordons {
		return e.with(FieldCordon, "", Absent, Present)
	}
	return e.with(FieldCordon, "", Present, Absent)
}

// edits yields the revocations, then the grants.
func (c *AccessChange) edits(yield func(Edit) bool) bool {
	causes := []Address{AccessAddress(c.Grantee)}
	each := func(acls []state.ACL, before, after string) bool {
		for i := range acls {
			if !yield(Edit{Key: ACLKey(acls[i]), Before: before, After: after, Causes: causes, Access: c, ACL: &acls[i]}) {
				return false
			}
		}
		return true
	}
	return each(c.Revocations, Present, Absent) && each(c.Grants, Absent, Present)
}
