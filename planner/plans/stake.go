package plans

import "time"

// Stake measures a loss of records, as of the plan's reading of the cluster. It is only for display: it is not part of
// the digest, and no consent depends on it. The zero value means that nothing is known, as for a tiered topic.
//
// All figures count one replica of each partition. Bytes and CurrentBytes are 0 if the cluster reports no sizes.
type Stake struct {
	Kind StakeKind `json:"kind"`
	// Records and Bytes are what can be deleted. Kind says which of the two is an upper bound.
	Records int64 `json:"records,omitempty"`
	Bytes   int64 `json:"bytes,omitempty"`
	// CurrentRecords and CurrentBytes are what the topics hold. CurrentRecords counts offsets, so it includes the markers
	// of transactions, and the records that compaction has removed.
	CurrentRecords int64 `json:"held_records,omitempty"`
	CurrentBytes   int64 `json:"held_bytes,omitempty"`
	// BytesPerDay is set for StakeBySize. It is what producers write to the full logs, and so push out of them.
	BytesPerDay int64 `json:"bytes_per_day,omitempty"`
	// NotBefore is the time until which a cut by age deletes nothing. It is set only for StakeNone, and is zero if all
	// logs are empty, or if a limit on size can apply earlier.
	NotBefore time.Time `json:"not_before,omitzero"`
}

// StakeKind says how a Stake was measured.
type StakeKind string

// These are the kinds of stakes. Kafka does not report the sizes of records, so one figure of a cut is an estimate that
// assumes records of equal size.
const (
	// StakeNone means that no record can be deleted within a day of the reading, unless old records arrive.
	StakeNone StakeKind = "none"
	// StakeByAge means that at most Records can be deleted within a day of the reading. Bytes is an estimate.
	StakeByAge StakeKind = "by_age"
	// StakeBySize means that the logs exceed their new limit by Bytes. Records is an estimate.
	StakeBySize StakeKind = "by_size"
	// StakeAll means that a topic is deleted with all that it holds.
	StakeAll StakeKind = "all"
	// StakeUnknownPart means that a cut deletes an unknown part of what the topics hold. Records and Bytes are 0.
	StakeUnknownPart StakeKind = "unknown_part"
)

// IsMeasured reports whether the stake says how many bytes can be deleted.
func (s Stake) IsMeasured() bool { return s.Kind == StakeNone || s.Bytes > 0 && !s.IsWeakEstimate() }

// IsWeakEstimate reports whether a cut by age can take over four times its estimate. The old records can be the large
// ones, and the others can be due a day later.
func (s Stake) IsWeakEstimate() bool { return s.Kind == StakeByAge && 4*s.Bytes < s.CurrentBytes }
