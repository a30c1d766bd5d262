package journal

import (
	"fmt"
	"time"

	"ballast/internal/phrase"
)

// Pause is the record of `ballast pause`. While a pause is in effect, runs do not balance the load. They start a copy
// only if it repairs a partition that refuses writes.
//
// `ballast unpause` ends a pause by recording the zero Pause, which has expired on every clock. If it recorded the
// present time as Until, a machine whose clock is behind would stay paused.
type Pause struct {
	User  string    `json:"user,omitempty"`
	Host  string    `json:"host,omitempty"`
	Since time.Time `json:"since"`
	// Until is when the pause expires.
	Until  time.Time `json:"until"`
	Reason string    `json:"reason,omitempty"`
}

// String returns one line such as `paused by root on bastion until 2026-01-01T04:00:00Z: "slow disks"`.
func (p *Pause) String() string {
	s := "paused"
	if p.User != "" {
		s += " by " + p.User
	}
	if p.Host != "" {
		s += " on " + p.Host
	}
	s += " until " + p.Until.UTC().Format(time.RFC3339)
	if p.Reason != "" {
		s += fmt.Sprintf(": %.*q", maxReason, p.Reason)
	}
	return phrase.Safe(s)
}

// PauseAt returns the pause that is in effect at the given time, or nil.
//
// Until comes from the clock of the machine that ran `ballast pause`, and now comes from the caller's clock. If the
// caller's clock is five minutes ahead of the other one, the pause ends five minutes early for the caller.
func (s *State) PauseAt(now time.Time) *Pause {
	if s.pause == nil || !now.Before(s.pause.Until) {
		return nil
	}
	return s.pause
}

// WasPaused reports whether the journal has a pause, even one that has expired or was ended by `ballast unpause`.
func (s *State) WasPaused() bool { return s.pause != nil }

// PauseAt is State.PauseAt for the state of the last Read. It reads nothing.
func (j *Journal) PauseAt(now time.Time) *Pause { return j.state.PauseAt(now) }
