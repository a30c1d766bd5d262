package journal

import (
	"context"
	"strconv"
	"strings"

	"ballast/apply/temporary"
	"ballast/state"
)

// DeclaredMinISR returns the min.insync.replicas that the configuration sets on a topic, or nil if the topic must
// inherit its value. It returns false if the configuration says nothing about the topic's min ISR.
type DeclaredMinISR func(topic string) (override *string, isDeclared bool)

// InheritedMinISR returns the min.insync.replicas of topics without an override. It returns false if that is unknown.
type InheritedMinISR func(ctx context.Context) (state.ConfigValue, bool)

// LimitRestores caps the value to which a temporarily lowered min ISR is restored. After this call, Read
// limits each recorded earlier value to what the configuration declares. Without the cap, anybody who can write
// to the journal could make ballast raise a min ISR and stop a topic's producers.
func (j *Journal) LimitRestores(declared DeclaredMinISR, inherited InheritedMinISR) {
	j.declaredMinISR = declared
	j.inheritedMinISR = inherited
}

// capRestoredMinISRs applies the cap of LimitRestores to the given records, in place.
func (j *Journal) capRestoredMinISRs(ctx context.Context, settings map[temporary.Key]temporary.Setting) {
	if j.declaredMinISR == nil {
		return
	}
	for key, s := range settings {
		if !s.IsMinISR() {
			continue
		}
		override, isDeclared := j.declaredMinISR(s.Of)
		switch {
		case !isDeclared: // There is no limit.
		case override == nil:
			settings[key] = j.limitedToInherited(ctx, s)
		case j.mustRestoreDeclared(ctx, s, *override):
			s.Prior, s.Inherited = override, nil // The restore now sets the declared value.
			settings[key] = s
		}
	}
}

// limitedToInherited caps the restore of a topic that must inherit its min ISR.
//
// If the inherited value is unknown, the recorded one stays. Removing the override instead could make the restore wait
// for brokers that are down. A restore still waits if it would stop writes that the topic accepts now.
func (j *Journal) limitedToInherited(ctx context.Context, s temporary.Setting) temporary.Setting {
	if s.Prior == nil {
		return s
	}
	inherited, known := j.inheritedMinISR(ctx)
	if known && number(*s.Prior) > number(inherited.Value) {
		s.Prior, s.Inherited = nil, &inherited // The restore now removes the override.
	}
	return s
}

// mustRestoreDeclared reports whether a restore must set the topic's declared min ISR instead of the recorded one.
// A recorded value below the declared one can stay, because a run can stop before it has set the declared value.
func (j *Journal) mustRestoreDeclared(ctx context.Context, s temporary.Setting, declared string) bool {
	if s.Prior != nil {
		return number(*s.Prior) >= number(declared)
	}
	// Without a prior value, the restore removes the override, and the topic inherits its min ISR.
	temporaryEqualsDeclared := s.IsOurs(&declared)
	if temporaryEqualsDeclared {
		return true // The configuration asks for this override, so the restore must not remove it.
	}
	inherited, known := j.inheritedMinISR(ctx) // Ask the cluster, because s.Inherited can be forged too.
	return !known || number(inherited.Value) >= number(declared)
}

// number parses the value of a min ISR that Setting.Validate has accepted.
func number(text string) float64 {
	n, _ := strconv.ParseFloat(strings.TrimSpace(text), 64) // A forged value can be too large for an int.
	return n
}
