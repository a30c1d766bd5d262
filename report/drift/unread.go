package drift

import (
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/findings"
	"ballast/state"
)

// addUnread names all that could not be read. A part that can hide a lasting difference is an error,
// and the others are warnings. The plan has the errors of declarations that cannot be compared.
func (r *Report) addUnread(s *state.Snapshot) {
	r.Unread = s.UnexpectedUnread()
	var needed, others []state.Unread
	for _, u := range r.Unread {
		if mayHideDrift(s, u) {
			needed = append(needed, u)
		} else {
			others = append(others, u)
		}
	}
	for _, d := range findings.Unread(needed) {
		d.Severity = diag.SeverityError
		r.Diagnostics = append(r.Diagnostics, d)
		r.Errored = true
	}
	r.UnreadWarnings = findings.Unread(others)
}

// addDeniedValues lists the declared kinds of plain values whose read the cluster has denied. A snapshot does
// not list them, since it does not know which are declared. The plan has their errors.
func (r *Report) addDeniedValues(d *config.Desired, s *state.Snapshot) {
	for _, b := range d.Values {
		set, part := s.Values[b.Block], b.Kind().Part()
		if set == nil || set.Unreadable == "" || r.IsUnread(part) {
			continue
		}
		cause := state.CauseUnauthorized
		if set.NotOffered {
			cause = state.CauseRejected
		}
		r.Unread = append(r.Unread, state.Unread{What: part, Reason: set.Unreadable, Cause: cause})
	}
}

// mayHideDrift reports whether a part can hide a lasting difference that no declaration names.
func mayHideDrift(s *state.Snapshot, u state.Unread) bool {
	switch u.What {
	case state.PartMetadata:
		return true
	case state.PartTopic, state.PartTopicConfig: // it is common to have rights only on the declared topics
		return !u.Cause.IsDenial() && u.Cause != ""
	case state.PartReassignments: // a list of throttled replicas is a leftover if nothing moves
		return slices.ContainsFunc(s.Topics, func(t state.Topic) bool {
			return t.Config[state.LeaderList].Value+t.Config[state.FollowerList].Value != ""
		})
	case state.PartLogDirs: // a live broker has offline replicas if a log dir has failed
		id, _ := u.Broker()
		for _, p := range s.Partitions {
			if slices.Contains(p.Offline, id) {
				return true
			}
		}
		return false
	default:
		return false
	}
}

// MayHideTransient reports whether an unread part can hide a temporary difference, a leftover or a pending change.
func (r *Report) MayHideTransient() bool {
	return r.IsUnread(state.PartTopic, state.PartTopicConfig, state.PartBrokerConfig, state.PartLogDirs,
		state.PartReassignments, state.PartFencedBrokers, state.PartJournal)
}

// IsUnread reports whether one of some parts could not be read.
func (r *Report) IsUnread(parts ...state.Part) bool {
	return slices.ContainsFunc(r.Unread, func(u state.Unread) bool { return slices.Contains(parts, u.What) })
}
