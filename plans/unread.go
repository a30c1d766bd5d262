package plans

import (
	"slices"

	"ballast/config/diag"
)

// The codes of a plan's diagnostics about what could not be read.
const (
	Unread            = "unread" // a part of the cluster, whether a declaration depends on it or not
	JournalUnreadable = "journal_unreadable"

	// With each of these, a declaration could not be compared with the cluster.
	ACLsUnknown      = "acls_unknown"
	ConfigUnreadable = "config_unreadable"
	CordonUnknown    = "cordon_unknown"
	MovesUnknown     = "moves_unknown"
	ValuesUnknown    = "values_unknown"
)

// HidesDifferences reports whether a diagnostic says that a declaration could not be compared.
func HidesDifferences(d diag.Diagnostic) bool {
	return slices.Contains([]string{ACLsUnknown, ConfigUnreadable, CordonUnknown, MovesUnknown, ValuesUnknown}, d.Code)
}

// HasUnread reports whether the plan was made without some part of the cluster.
func (p *Plan) HasUnread() bool {
	return slices.ContainsFunc(p.Diagnostics, func(d diag.Diagnostic) bool {
		return d.Code == Unread || d.Code == JournalUnreadable || HidesDifferences(d)
	})
}
