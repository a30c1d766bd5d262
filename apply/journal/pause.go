package journal

import (
	"fmt"
	"time"

	"ballast/internal/phrase"
)

// Pause is the record of `ballast pause`. While it is in effect, no run starts a copy or balances. `ballast unpause`
// records the zero Pause. Its Until is in the past on every machine, even on one whose clock is behind.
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
// Each machine passes its own time. So if the clock of the machine that paused is behind, the pause ends too early.
func (s *State) PauseAt(now time.Time) *Pause {
	if s.pause == nil || !now.Before(s.pause.Until) {
		return nil
	}
	return s.pause
}

// WasPaused reports whether the journal has a pause, even one that has ended.
func (s *State) WasPaused() bool { return s.pause != nil }

// PauseAt is State.PauseAt for the state of the last Read. It reads nothing.
func (j *Journal) PauseAt(now time.Time) *Pause { return j.state.PauseAt(now) }
