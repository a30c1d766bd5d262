package health

import (
	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/state"
)

func (h *Health) TargetsGate(brokers []state.BrokerID) *event.Blocker { return h.targetsGate(brokers) }

func (h *Health) SetWholeCluster(v *session.View) { h.fullView = v }
