package plans

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ballast/internal/phrase"
	"ballast/state"
)

// RecordLoss is the records that Kafka can delete because a config changes. It is empty if there
// are none. Consent is given to a RecordLoss, and compared with Covers.
type RecordLoss []LostRecords

// LostRecords is the records that one of Kafka's rules deletes.
type LostRecords struct {
	Rule LossRule `json:"rule"`
	// The records between two limits are lost, in ms or in bytes per partition. Both are 0 for
	// a rule without a limit.
	From *int64 `json:"from,omitempty"` // the limit before; nil if there was none, or it is unknown
	To   int64  `json:"to,omitempty"`   // the limit after

	Partitions []int32 `json:"partitions,omitempty"`  // set for LossByElection: the offline partitions
	EvenLatest bool    `json:"even_latest,omitempty"` // the topic was only compacted, so each key kept its latest record
}

// LossRule is a way in which Kafka deletes records.
type LossRule string

// The rules.
const (
	LossUnknown         LossRule = "unknown" // the cluster does not show the new limit or policy
	LossByAge           LossRule = "age"
	LossBySize          LossRule = "size"
	LossOfTombstones    LossRule = "tombstones"
	LossByCompaction    LossRule = "compaction"
	LossOfTieredStorage LossRule = "tiered_storage"
	LossByElection      LossRule = "unclean_election"
)

// Covers reports whether consent to this loss is also consent to another one: whether all
// records of the other are part of it. Consent to an unknown loss covers any loss.
func (l RecordLoss) Covers(other RecordLoss) bool {
	for _, lost := range other {
		if !slices.ContainsFunc(l, lost.isPartOf) {
			return false
		}
	}
	return true
}

func (r LostRecords) isPartOf(all LostRecords) bool {
	startsWithin := all.From == nil || (r.From != nil && *r.From <= *all.From)
	isElsewhere := slices.ContainsFunc(r.Partitions, func(p int32) bool { return !slices.Contains(all.Partitions, p) })
	isWithin := r.Rule == all.Rule && startsWithin && r.To >= all.To && !isElsewhere && (all.EvenLatest || !r.EvenLatest)
	return isWithin || all.Rule == LossUnknown
}

// String returns the loss as the object of a sentence, such as "records older than 7 days", or "".
func (l RecordLoss) String() string {
	var parts []string
	for _, lost := range l {
		parts = append(parts, lost.words())
	}
	text := strings.Join(slices.Compact(parts), " and ")
	if len(l) > 0 && l[len(l)-1].EvenLatest {
		text += ", even the latest of a key"
	}
	return text
}

func (r LostRecords) words() string {
	age := ConfigWords(state.RetentionMs, strconv.FormatInt(r.To, 10))
	switch r.Rule {
	case LossByAge:
		return "records older than " + age
	case LossBySize:
		return "all but the newest " + phrase.Bytes(r.To) + " of each partition"
	case LossOfTombstones:
		return "tombstones older than " + age
	case LossByCompaction:
		if r.To == 0 {
			return "all but the latest record of each key"
		}
		return "records older than " + age + ", except the latest of each key"
	case LossOfTieredStorage:
		return "all records in tiered storage"
	case LossByElection:
		return fmt.Sprintf("the newest records of %s (%s)", phrase.Count(len(r.Partitions), "offline partition"), phrase.List("%d", r.Partitions))
	case LossUnknown:
	}
	return "an unknown number of records"
}
