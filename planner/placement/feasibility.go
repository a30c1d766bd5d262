package placement

// Feasible reports whether a topic can meet its rules on some brokers.
func Feasible(brokers []Broker, racks int, t *Topic) bool {
	m := newBrokerModel(&Problem{Brokers: brokers, Racks: racks})
	return m.firstInfeasible(&topic{Topic: t, brokerSet: m.newBrokerSet(t)}) == nil
}

// firstInfeasible returns the first partition of a topic that cannot meet its rules, or nil.
func (m *model) firstInfeasible(t *topic) *Infeasible {
	if t.Fixed {
		return nil
	}
	checkedRF := int16(none)
	for i := range t.Partitions {
		p := &t.Partitions[i]
		isUsual := !m.hasOwnRules(p)
		if p.Frozen || (isUsual && p.RF == checkedRF) {
			continue
		}
		if broken := m.infeasible(t, p); broken != nil {
			broken.Partition = int32(i)
			broken.RF = int(p.RF)
			return broken
		}
		if isUsual {
			checkedRF = p.RF
		}
	}
	return nil
}

// infeasible returns the rule that a partition cannot meet, or nil if it can meet all.
func (m *model) infeasible(t *topic, p *Partition) *Infeasible {
	if p.Pin != nil {
		return m.infeasiblePin(t, p)
	}
	bounds, brokersIn := m.rackBounds(t, p)
	rf := int(p.RF)
	var brokers, least, most int
	for _, n := range brokersIn {
		brokers += int(n)
	}
	if rf < 1 || brokers < rf {
		return &Infeasible{Rule: RuleEnoughBrokers, Need: rf, Have: brokers, Rack: none}
	}
	for r, bound := range bounds {
		if brokersIn[r] < bound.Lo {
			return &Infeasible{Rule: t.spreadRule(), Need: int(bound.Lo), Have: int(brokersIn[r]), Rack: r}
		}
		least += int(bound.Lo)
		most += int(min(bound.Hi, brokersIn[r]))
	}
	if least > rf {
		return &Infeasible{Rule: t.spreadRule(), Need: least, Have: rf, Rack: none}
	}
	if most < rf {
		return &Infeasible{Rule: t.spreadRule(), Need: rf, Have: most, Rack: none}
	}
	if t.LeaderRequired && !m.admitsRequiredLeader(t, p, bounds, least < rf) {
		return &Infeasible{Rule: RuleLeaderRequired, Need: 1, Rack: none}
	}
	return nil
}

// admitsRequiredLeader reports whether the rack bounds admit a replica on a broker that
// leaders must be on. spare means that the lower bounds leave a replica for any rack.
func (m *model) admitsRequiredLeader(t *topic, p *Partition, bounds []Bound, spare bool) bool {
	for i := range m.Brokers {
		b := int16(i)
		canGet := t.eligible[b] && !has(p.Lost, b)
		canKeep := p.wasOn(b) && m.isExempt(p, b)
		bound := bounds[m.rackOf[b]]
		rackAdmits := bound.Hi > 0 && (bound.Lo > 0 || spare)
		if (canGet || canKeep) && rackAdmits && t.rank(b) < t.LeaderRanks {
			return true
		}
	}
	return false
}

// infeasiblePin returns RulePin unless the pin lists distinct brokers that can hold the partition.
func (m *model) infeasiblePin(t *topic, p *Partition) *Infeasible {
	usable := 0
	for i, b := range p.Pin {
		isUnknown := b < 0 || int(b) >= len(m.Brokers)
		if isUnknown || has(p.Pin[:i], b) {
			continue
		}
		if t.eligible[b] || (p.wasOn(b) && m.isExempt(p, b)) {
			usable++
		}
	}
	if usable < len(p.Pin) || usable == 0 {
		return &Infeasible{Rule: RulePin, Need: len(p.Pin), Have: usable, Rack: none}
	}
	return nil
}

func (t *Topic) spreadRule() Rule {
	if t.Spread == SpreadDistinct {
		return RuleDistinct
	}
	if t.Spread == SpreadPerRack {
		return RulePerRack
	}
	return RuleEven
}
