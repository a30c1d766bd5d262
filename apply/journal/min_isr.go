package journal

import (
	"context"
	"strconv"
	"strings"

	"ballast/apply/temporary"
	"ballast/state"
)

// DeclaredMinISR returns the min.insync.replicas that a topic has if it is as declared: its own, or
// an inherited one. It returns false if that is undeclared or unknown.
type DeclaredMinISR func(ctx context.Context, topic string) (state.ConfigValue, bool)

// LimitRestores makes Read return no held min ISR that would be restored to more than is
// declared. Anybody who can write to the journal could otherwise stop a topic's producers.
func (j *Journal) LimitRestores(declared DeclaredMinISR) { j.declaredMinISR = declared }

func (j *Journal) limitRestores(ctx context.Context, settings map[temporary.Key]temporary.Setting) {
	for key, s := range settings {
		if j.declaredMinISR == nil || !s.IsMinISR() || s.Prior == nil {
			continue
		}
		switch limit, declared := j.declaredMinISR(ctx, s.Of); {
		case !declared || number(*s.Prior) <= number(limit.Value):
		case limit.Source == state.SourceTopic:
			s.Prior = &limit.Value
		default:
			s.Prior, s.Inherited = nil, &limit
		}
		settings[key] = s
	}
}

// number returns the value of a config that Setting.Validate has accepted.
func number(text string) float64 {
	n, _ := strconv.ParseFloat(strings.TrimSpace(text), 64) // it can be too large for an int
	return n
}
