package journal

import (
	"regexp"
	"slices"

	"ballast/planner/plans"
)

// These limits bound the settings of a run, because every checkpoint repeats the whole history. Lengths are in bytes.
const (
	maxSettings    = 20
	maxNameLength  = 260 // The address of any topic fits.
	maxValueLength = 60
)

// Setting is one value that a run changes, as in a plans.Edit. A login has only the version of its password.
type Setting struct {
	// Key has the address of the team for an ACL that belongs to one.
	plans.Key
	Before string `json:"before,omitempty"`
	After  string `json:"after,omitempty"`
	// Partitions is set instead of the values and the item, for all moves of one kind at the address.
	Partitions int `json:"partitions,omitempty"`
	// LosesRecords is true if the change lets Kafka delete records.
	LosesRecords bool `json:"loses_records,omitempty"`
}

// secretConfig matches the names of vendors' topic configs that can hold a password.
var secretConfig = regexp.MustCompile(`(?i)password|secret|jaas`)

// settingsOf returns the settings of a plan: first the losses, then access, then other values, and last the moves.
func settingsOf(p *plans.Plan) []Setting {
	var losses, access, values, moves []Setting
	moveAt := map[plans.Key]int{}
	for e := range p.Edits() {
		s := Setting{Key: e.Key, Before: e.Before, After: e.After, LosesRecords: e.CanLoseRecords()}
		if e.Config != nil && secretConfig.MatchString(e.Item) {
			s.Before, s.After = "(hidden)", "(hidden)"
		}
		switch _, isMove := e.MovedPartition(); {
		case isMove:
			key := plans.Key{Address: e.Address, Field: e.Field}
			if _, isListed := moveAt[key]; !isListed {
				moveAt[key], moves = len(moves), append(moves, Setting{Key: key})
			}
			moves[moveAt[key]].Partitions++
		case e.Assignment != nil: // The number of partitions stands for the new ones.
		case s.LosesRecords || e.Field == plans.FieldExists && e.After == plans.Absent:
			losses = append(losses, s)
		case e.Access != nil:
			s.Address = plans.AccessAddress(e.Access.Grantee)
			access = append(access, s)
		case e.Values != nil && e.Values.IsLogin():
			access = append(access, s)
		default:
			values = append(values, s)
		}
	}
	return slices.Concat(losses, access, values, moves)
}

func (s Setting) shortened() Setting {
	s.Address, s.Item = plans.Address(cut(string(s.Address), maxNameLength)), cut(s.Item, maxNameLength)
	s.Before, s.After = cut(s.Before, maxValueLength), cut(s.After, maxValueLength)
	return s
}

// cut ends a text with an ellipsis if it has more than about the given number of bytes.
func cut(text string, limit int) string {
	for i := range text {
		if i >= limit {
			return text[:i] + "…"
		}
	}
	return text
}
