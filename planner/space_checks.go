package planner

import (
	"fmt"
	"math"
	"slices"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/planner/schedule"
	"ballast/plans"
	"ballast/state"
)

// warnNoRoom warns of topics with balance = "topic" that stay uneven for lack of disk space.
func warnNoRoom(c *cluster, topics []*topic, _ *plans.Plan, r *report) {
	names := make([][]string, len(c.brokers))
	for _, t := range topics {
		for _, at := range t.noRoom {
			names[at] = append(names[at], t.name)
		}
	}
	for at, list := range names {
		if b := &c.brokers[at]; len(list) > 0 {
			r.warn("no_room", "", b.source,
				fmt.Sprintf("Broker %d has too little disk space for its share of %s", b.ID, phrase.Count(len(list), "topic")),
				fmt.Sprintf("These stay uneven despite balance = \"topic\": %s. "+
					"Free some space, or give the other brokers a higher weight.", phrase.List("%q", list)))
		}
	}
}

// failDiskFull reports the first broker that lacks the disk space for its copies, in any order of
// the moves.
func failDiskFull(c *cluster, sim *simulation, r *report) {
	headroom := c.config.Apply.DiskHeadroom
	full := int32(schedule.None)
	smallest := int64(math.MaxInt64)
	var blocked []string
	for _, i := range sim.Blocked {
		m := sim.moves[i]
		needs := int64(float64(m.Bytes) * headroom)
		for _, to := range m.To {
			fits := sim.Free[to] < 0 || sim.Free[to] >= needs
			isAnother := full != schedule.None && full != to
			if fits || isAnother {
				continue
			}
			full = to
			smallest = min(smallest, needs)
			blocked = append(blocked, partitionName(m.topic.name, m.assignment.Partition))
		}
	}
	if full != schedule.None {
		r.fail("disk_full", "", config.Source{},
			fmt.Sprintf("Broker %d has too little disk space for this plan", c.brokers[full].ID),
			fmt.Sprintf("It has %s free, but the smallest copy needs %s (disk_headroom = %g), in any order of the moves. "+
				"Blocked: %s. Free some space, or allow other brokers.",
				phrase.Bytes(sim.Free[full]), phrase.Bytes(smallest), headroom, phrase.List("%s", blocked)))
	}
}

// lowSpacePercent is the share of a broker's capacity below which its free space is a risk.
const lowSpacePercent = 10

// checkDisks adds a risk to each topic that copies to a broker with little disk space at its peak,
// and warns of brokers whose disk space is unknown.
func checkDisks(c *cluster, topics []*topic, table []plans.Broker, sim *simulation, r *report) {
	lowSpace := map[state.BrokerID]string{}
	var unknown []state.BrokerID
	for i := range table {
		b := &table[i]
		free := sim.brokers[i].Free
		growth := b.Peak.Bytes - b.Before.Bytes
		reserve := spaceOf(c, &c.brokers[i]).capacity / 100 * lowSpacePercent
		switch {
		case b.BytesIn == 0:
		case free < 0:
			unknown = append(unknown, b.ID)
		case sim.Tight[i] || free-growth < reserve:
			lowSpace[b.ID] = fmt.Sprintf("Low disk space: broker %d has %s free and gets up to %s more.",
				b.ID, phrase.Bytes(free), phrase.Bytes(growth))
		}
	}
	for _, t := range topics {
		for _, id := range receivers(t.assignments()) {
			if message, isLow := lowSpace[id]; isLow {
				risk := plans.Risk{Code: "disk_headroom", Severity: config.SeverityWarning, Message: message}
				t.change.Risks = append(t.change.Risks, risk)
			}
		}
	}
	if len(unknown) > 0 {
		r.warn("disk_unchecked", "", config.Source{}, "Unknown free disk space on "+nounAndList("broker", "%d", unknown),
			"The snapshot does not have their log dirs, so ballast cannot check whether there is enough space.")
	}
}

// receivers returns the brokers that get copies of known size, sorted.
func receivers(assignments []plans.Assignment) (ids []state.BrokerID) {
	for _, a := range assignments {
		if a.Bytes != nil {
			ids = append(ids, state.Without(a.After, a.Before)...)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
