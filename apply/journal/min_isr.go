package journal

import (
	"context"
	"strconv"
	"strings"

	"ballast/apply/temporary"
	"ballast/state"
)

// DeclaredMinISR returns the min.insync.replicas that the configuration gives a topic, either as an
// override or by inheritance. It returns false if the value is not declared or is unknown.
type DeclaredMinISR func(ctx context.Context, topic string) (state.ConfigValue, bool)

// LimitRestores caps the value to which a temporarily lowered min ISR is restored. After this call, Read
// replaces a recorded earlier value with the declared one, if the declared one is lower. Without the cap, anybody
// who can write to the journal could make ballast raise a min ISR and stop a topic's producers.
func (j *Journal) LimitRestores(declared DeclaredMinISR) { j.declaredMinISR = declared }

func (j *Journal) limitRestores(ctx context.Context, settings map[temporary.Key]temporary.Setting) {
	if j.declaredMinISR == nil {
		return
	}
	for key, s := range settings {
		if !s.IsMinISR() || s.Prior == nil {
			continue
		}
		limit, declared := j.declaredMinISR(ctx, s.Of)
		if !declared || number(*s.Prior) <= number(limit.Value) {
			continue
		}
		if limit.Source == state.SourceTopic {
			s.Prior = &limit.Value
		} else {
			// The topic inherits the declared value, so a restore removes the override.
			s.Prior, s.Inherited = nil, &limit
		}
		settings[key] = s
	}
}

// number parses the value of a min ISR that Setting.Validate has accepted.
func number(text string) float64 {
	n, _ := strconv.ParseFloat(strings.TrimSpace(text), 64) // A forged value can be too large for an int.
	return n
}
