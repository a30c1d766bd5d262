package journal

import (
	"context"
	"strconv"
	"strings"

	"ballast/apply/temporary"
	"ballast/state"
)

// A run can lower a topic's min ISR for a move. The journal then has a temporary.Setting that says how to restore it:
//   - If Prior is set, the restore sets the topic's override to that value.
//   - If Prior is nil, the restore removes the override, and the topic inherits its min ISR.
//
// Anybody who can write to the journal can forge such a record, to make ballast raise a min ISR and stop a topic's
// producers. So this file limits each restore to what the configuration declares.

// DeclaredMinISR returns the min.insync.replicas that the configuration sets on a topic, or nil if the topic must
// inherit its value. It returns false if the configuration says nothing about the topic's min ISR.
type DeclaredMinISR func(topic string) (override *string, isDeclared bool)

// InheritedMinISR returns the min.insync.replicas of topics without an override. It returns false if that is unknown.
type InheritedMinISR func(ctx context.Context) (state.ConfigValue, bool)

// LimitRestores makes Read limit each restore of a min ISR to what the configuration declares. Neither argument can
// be nil.
func (j *Journal) LimitRestores(declared DeclaredMinISR, inherited InheritedMinISR) {
	j.declaredMinISR = declared
	j.inheritedMinISR = inherited
}

// capRestoredMinISRs limits the restores in the given records, in place. It does nothing before LimitRestores.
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

// limitedToInherited limits the restore of a topic that must inherit its min ISR. For example, s.Prior is 3 and the
// topic inherits 2. The restore then removes the override instead of setting 3.
//
// If the inherited value is unknown, s.Prior stays. Removing the override instead could make the restore wait for
// brokers that are down. Health.MinISRGate still delays a restore that would stop writes which the topic accepts now.
func (j *Journal) limitedToInherited(ctx context.Context, s temporary.Setting) temporary.Setting {
	if s.Prior == nil {
		return s
	}
	inherited, known := j.inheritedMinISR(ctx)
	if known && number(*s.Prior) > number(inherited.Value) {
		s.Prior, s.Inherited = nil, &inherited
	}
	return s
}

// mustRestoreDeclared reports whether a restore must set the topic's declared min ISR instead of following the record.
// That is so unless the record is known to lead to a lower value.
//
// A lower value is no attack, and an honest record can have one. For example, a plan raises the min ISR from 2 to 3,
// and its run stops before that step. The record then rightly says to restore 2.
func (j *Journal) mustRestoreDeclared(ctx context.Context, s temporary.Setting, declared string) bool {
	if s.Prior != nil {
		return number(*s.Prior) >= number(declared)
	}
	// The record says to remove the override, so that the topic inherits its min ISR.
	hasWrittenDeclared := s.IsOurs(&declared)
	if hasWrittenDeclared {
		return true // The restore could otherwise remove the very override that the configuration asks for.
	}
	inherited, known := j.inheritedMinISR(ctx) // Ask the cluster, because s.Inherited can be forged too.
	if !known {
		return true // The inherited value could be higher than the declared one.
	}
	return number(inherited.Value) >= number(declared)
}

// number parses a min ISR. It returns 0 if the text is not a number.
func number(text string) float64 {
	n, _ := strconv.ParseFloat(strings.TrimSpace(text), 64) // A forged value can be too large for an int.
	return n
}
