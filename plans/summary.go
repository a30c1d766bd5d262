package plans

import (
	"iter"

	"ballast/state"
)

// AwaitsSync is the code of the warning for a topic that differs from its declaration, but cannot
// change until replicas have caught up. It counts neither as changed nor as unchanged.
const AwaitsSync = "awaits_sync"

// Summary counts the changes.
type Summary struct {
	TopicsCreate    int   `json:"topics_create"`
	TopicsUpdate    int   `json:"topics_update"`
	TopicsDelete    int   `json:"topics_delete"`
	TopicsUnchanged int   `json:"topics_unchanged"`
	TopicsUnmanaged int   `json:"topics_unmanaged"`
	PartitionsAdded int   `json:"partitions_added"` // counts only existing topics
	ReplicasAdded   int   `json:"replicas_added"`   // copies, of existing partitions
	ReplicasRemoved int   `json:"replicas_removed"` // counts only existing partitions of topics that stay
	LeadersMoved    int   `json:"leaders_moved"`    // counts only existing partitions
	ConfigsChanged  int   `json:"configs_changed"`  // keys of existing topics
	BytesToCopy     int64 `json:"bytes_to_copy"`    // between brokers
	ACLsGranted     int   `json:"acls_granted,omitempty"`
	ACLsRevoked     int   `json:"acls_revoked,omitempty"`
	CordonsChanged  int   `json:"cordons_changed,omitempty"` // set or removed
	LogDirMoves     int   `json:"log_dir_moves,omitempty"`   // replicas that move inside their broker
	ValuesChanged   int   `json:"values_changed,omitempty"`  // plain values, such as those of quotas
}

// Add counts edits. Those of one topic must follow each other, as they do in a plan.
func (s *Summary) Add(edits iter.Seq[Edit]) {
	var updated *Change
	for e := range edits {
		if e.Change != nil && e.Change.Action == Update && e.Change != updated {
			updated = e.Change
			s.TopicsUpdate++
		}
		isOfNewTopic := e.Change != nil && e.Change.Action == Create && e.Field != FieldExists
		if !isOfNewTopic {
			s.count(&e)
		}
	}
}

func (s *Summary) count(e *Edit) {
	switch e.Field {
	case FieldExists:
		s.TopicsCreate += oneIf(e.After == Present)
		s.TopicsDelete += oneIf(e.After == Absent)
	case FieldPartitions, FieldReplicationFactor: // counted by partition, if the plan lists these
		if n := e.Change.Partitions; e.Change.Hosted && e.Field == FieldPartitions {
			s.PartitionsAdded += n.After - n.Before
		}
	case FieldConfig:
		s.ConfigsChanged++
	case FieldReplicas:
		s.PartitionsAdded += oneIf(e.Before == Absent)
		s.ReplicasAdded += e.Copies
		s.ReplicasRemoved += state.CountWithout(e.Assignment.Before, e.Assignment.After)
		s.BytesToCopy += e.Bytes()
	case FieldLeaders:
		s.LeadersMoved += oneIf(e.Before != e.After)
	case FieldCordon:
		s.CordonsChanged++
	case FieldLogDir:
		s.LogDirMoves++
	case FieldACL:
		s.ACLsGranted += oneIf(e.After == Present)
		s.ACLsRevoked += oneIf(e.After == Absent)
	case FieldValue:
		s.ValuesChanged++
	case FieldDrain, FieldDead, FieldBalance, FieldThrottle, FieldConsent, FieldAbsent: // only declarations have these
	}
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

// Work is what a plan does because of one address.
type Work struct {
	Change *Change // set if a topic's own declaration causes an edit
	Copies int     // replicas that are copied
	Bytes  int64   // the bytes to copy, without unknown sizes
}

// Work returns the work of each address that causes an edit, or a move that the plan waits for.
// A topic that only a drain or the balance moves has none.
func (p *Plan) Work() map[Address]*Work {
	all := map[Address]*Work{}
	at := func(a Address) *Work {
		if all[a] == nil {
			all[a] = &Work{}
		}
		return all[a]
	}
	for e := range p.Edits() {
		for i, cause := range e.Causes {
			work := at(cause)
			if cause == e.Address && e.Change != nil {
				work.Change = e.Change
			}
			if i < e.Copies {
				work.Copies++
				work.Bytes += e.CopySize.Bytes
			}
		}
	}
	for _, move := range p.InFlight {
		if move.Wanted {
			at(move.Cause)
		}
	}
	return all
}
