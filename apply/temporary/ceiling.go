package temporary

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"ballast/state"
)

// If somebody lowers a rate that ballast has set, their rate becomes that throttle's ceiling. Ballast can still set a
// lower rate. It sets a higher one only for a copy that restores writes. The ceiling is the record's Prior, so a
// restore leaves it in place.

// Lowered says that somebody has lowered one of ballast's rates.
type Lowered struct {
	// From is the rate that ballast had set.
	From string `json:"from"`
	// At is when a run noticed the change.
	At time.Time `json:"at"`
}

// Ceiling returns the rate to which somebody has lowered the throttle, in bytes per second. It can be 0.
func (s Setting) Ceiling() (rate int64, exists bool) {
	if s.Lowered == nil || s.Prior == nil || !s.IsRate() {
		return 0, false
	}
	return parseRate(*s.Prior), true
}

// Uncapped returns the rate that ballast would have left on the broker without a ceiling, or nil if there is none.
func (s Setting) Uncapped() *string {
	if s.Lowered != nil && state.SameOverride(s.Latest(), s.Prior) {
		return &s.Lowered.From
	}
	return s.Latest()
}

// AfterLowering returns the record with a new ceiling, if somebody has lowered the rate to the value that its broker
// shows. Neither an earlier value of ballast is a ceiling, nor the rate from before ballast's first write.
//
// The argument throttle is the command's throttle in bytes per second, or 0 if it has none. It stands in for
// ballast's rate if the record does not show that rate.
func (s Setting) AfterLowering(shown *string, attempt Attempt, throttle int64, now time.Time) (Setting, bool) {
	if !s.IsRate() || shown == nil || s.Latest() == nil || s.hasWritten(shown) || s.isPutBack(shown) {
		return s, false
	}
	mayBeLate := s.Restored || (!attempt.Confirmed && len(s.ShownBy) == 0)
	if state.SameOverride(shown, s.Prior) && (mayBeLate || s.Lowered != nil) {
		return s, false
	}
	from := *s.Uncapped()
	ours := parseRate(from)
	// The journal has only the first value of a steered rate, and an earlier ceiling hides how the rate would have risen.
	if (s.hasSuffix(from) && !attempt.Confirmed) || s.Lowered != nil {
		ours = max(ours, throttle)
		if throttle == 0 {
			ours = math.MaxInt64
		}
	}
	if parseRate(*shown) >= ours {
		return s, false
	}
	s.Prior, s.Lowered, s.Restored = shown, &Lowered{From: from, At: now.UTC()}, false
	if !attempt.Unshown {
		s.Ours = []string{*shown} // No value of ballast can follow theirs, so nothing must be written to keep it.
	}
	return s, true
}

// AfterLifting returns the record once its ceiling is lifted. The lowered rate becomes a leftover, and ballast's rate
// is the one from before, but at most throttle. That is in bytes per second, and 0 sets no limit.
func (s Setting) AfterLifting(throttle int64) Setting {
	if rate := s.Uncapped(); !state.SameOverride(rate, s.Latest()) {
		if throttle > 0 && parseRate(*rate) > throttle {
			rate = new(strconv.FormatInt(throttle, 10))
		}
		s.Ours = s.oursAfterWriting(*rate)
	}
	s.Lowered, s.ShownBy = nil, nil
	return s
}

// isPutBack reports whether a rate is the one that ballast had set before somebody lowered it.
func (s Setting) isPutBack(shown *string) bool {
	return s.Lowered != nil && state.SameOverride(shown, &s.Lowered.From)
}

// AfterShown returns the record once the given brokers show its latest value, and no older write can follow. Older
// values then no longer count as ballast's, because a person can choose the same number. Only the value reused stays.
//
// The second result is true if the journal needs the new record. It does not if no older value can cause doubt.
func (s Setting) AfterShown(brokers []state.BrokerID, reused string) (Setting, bool) {
	if s.isList() {
		return s, false
	}
	next := s
	next.Ours = slices.DeleteFunc(slices.Clone(s.Ours), func(value string) bool {
		return value != *s.Latest() && (value != reused || s.Lowered != nil)
	})
	next.ShownBy = slices.Sorted(slices.Values(brokers))
	canPriorMislead := len(s.ShownBy) == 0 && (s.Prior != nil || s.IsMinISR())
	return next, canPriorMislead || len(next.Ours) < len(s.Ours)
}

// parseRate parses bytes per second. Any other text counts as no limit.
func parseRate(text string) int64 {
	rate, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil {
		return math.MaxInt64
	}
	return rate
}
