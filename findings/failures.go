package findings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/dustin/go-humanize/english"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// This file works out what the failure of one broker or one rack does to partitions.

// effect is what a failure does to a partition.
type effect int

const (
	goesOffline   effect = iota // no in-sync replica is left
	refusesWrites               // too few are left for acks=all
	effects                     // the number of effects
	survives      = effects
)

// domains are the brokers, or the racks: the things that can fail.
type domains struct {
	losses   []plans.Loss
	numberOf state.ByBroker[int] // the place in losses, from 1
	// exposed lists, by effect, the partitions that suffer it in some failure, and that no other
	// finding explains.
	exposed [effects][]state.TopicPartition
}

// maxNamedOffline is how many offline partitions a plans.Loss names.
const maxNamedOffline = 5

// failureDomains returns the losses of each broker and each rack.
func failureDomains(c *cluster) (brokers, racks *domains) {
	brokers, racks = newDomains(c)
	for i := range c.snapshot.Topics {
		t := &c.snapshot.Topics[i]
		minISR := max(1, c.minISR(t))
		existing := len(cmp.Or(c.live.Topic(t.Name), &state.Topic{}).Partitions)
		var inSync []state.BrokerID
		for j := range t.Partitions {
			p := &t.Partitions[j]
			tp := state.TopicPartition{Topic: t.Name, Partition: p.ID}
			needed := c.snapshot.RequiredISR(p, minISR)
			inSync = slices.DeleteFunc(append(inSync[:0], p.ISR...), func(id state.BrokerID) bool { return !c.alive.Get(id) })
			ofBroker := brokers.count(tp, inSync, needed)
			ofRack := racks.count(tp, inSync, needed)
			// A new partition can only be exposed to one broker if its topic is weak.
			if ofBroker != survives && j < existing {
				brokers.exposed[ofBroker] = append(brokers.exposed[ofBroker], tp)
			}
			if ofRack < ofBroker {
				racks.exposed[ofRack] = append(racks.exposed[ofRack], tp)
			}
		}
	}
	return brokers, racks
}

func newDomains(c *cluster) (brokers, racks *domains) {
	brokers, racks = &domains{}, &domains{}
	members := map[string][]state.BrokerID{}
	for i := range c.snapshot.Brokers {
		b := &c.snapshot.Brokers[i]
		brokers.numberOf.Set(b.ID, i+1)
		brokers.losses = append(brokers.losses, plans.Loss{Broker: &b.ID})
		if rack := c.rack(b); rack != "" {
			members[rack] = append(members[rack], b.ID)
		}
	}
	for i, rack := range slices.Sorted(maps.Keys(members)) {
		racks.losses = append(racks.losses, plans.Loss{Rack: rack})
		for _, id := range members[rack] {
			racks.numberOf.Set(id, i+1)
		}
	}
	return brokers, racks
}

// count adds a partition to the loss of each domain whose failure harms it, and returns the worst effect.
func (d *domains) count(tp state.TopicPartition, inSync []state.BrokerID, needed int) effect {
	var buffer [8]int
	places := buffer[:0]
	for _, id := range inSync {
		if n := d.numberOf.Get(id); n > 0 {
			places = append(places, n-1)
		}
	}
	slices.Sort(places)
	worst := survives
	for len(places) > 0 {
		lost, _ := slices.BinarySearch(places, places[0]+1)
		loss := &d.losses[places[0]]
		places = places[lost:]
		switch remaining := len(inSync) - lost; {
		case remaining == 0:
			worst = goesOffline
			if loss.Offline++; loss.Offline <= maxNamedOffline {
				loss.Partitions = append(loss.Partitions, tp.String())
			}
		case len(inSync) >= needed && remaining < needed:
			worst = refusesWrites
			loss.BelowMinISR++
		}
	}
	return worst
}

// WorstFailures returns the damage of the broker and of the rack whose failure takes the most
// partitions offline, or else stops the most writes. Each is nil if the cluster has fewer than two.
func WorstFailures(d *config.Desired, s *state.Snapshot) (broker, rack *plans.Loss) {
	worst := func(all *domains) *plans.Loss {
		if len(all.losses) < 2 {
			return nil
		}
		return new(slices.MaxFunc(all.losses, func(a, b plans.Loss) int {
			return cmp.Or(cmp.Compare(a.Offline, b.Offline), cmp.Compare(a.BelowMinISR, b.BelowMinISR))
		}))
	}
	brokers, racks := failureDomains(newCluster(d, s, s))
	return worst(brokers), worst(racks)
}

func failures(c *cluster) (found []Finding) {
	brokers, racks := failureDomains(c)
	for e := range effects {
		found = append(found, brokers.finding(e, "broker", "Give them more replicas, and keep these in sync.")...)
		found = append(found, racks.finding(e, "rack", "Spread their replicas over more racks.")...)
	}
	return found
}

// finding returns the worst failure for one effect, if there is one.
func (d *domains) finding(e effect, noun, advice string) []Finding {
	if len(d.losses) < 2 {
		return nil
	}
	harmed := func(l plans.Loss) int { return [effects]int{l.Offline, l.BelowMinISR}[e] }
	worst := slices.MaxFunc(d.losses, func(a, b plans.Loss) int { return cmp.Compare(harmed(a), harmed(b)) })
	who := fmt.Sprintf("rack %q", worst.Rack)
	if worst.Broker != nil {
		who = fmt.Sprintf("broker %d", *worst.Broker)
	}
	n := harmed(worst)
	if n == 0 {
		return nil
	}
	does := english.PluralWord(n, "goes", "go") + " offline"
	if e == refusesWrites {
		does = english.PluralWord(n, "refuses", "refuse") + " acks=all writes"
	}
	detailOf := func(list []state.TopicPartition) string {
		var topics []string
		for _, tp := range list {
			topics = append(topics, tp.Topic)
		}
		return fmt.Sprintf("The worst is %s. Topics at risk: %s. %s", who, fewNames(slices.Compact(topics)), advice)
	}
	return []Finding{{
		Code:       noun + "_failure",
		Kind:       Risky,
		Summary:    fmt.Sprintf("If a %s fails, up to %s %s", noun, phrase.Count(n, "partition"), does),
		Detail:     detailOf(d.exposed[e]),
		Partitions: d.exposed[e],
		subject:    fmt.Sprint(e),
		figure:     count(n),
		detailOf:   detailOf,
	}}
}

// fewNames quotes the first names of a list, and counts the others.
func fewNames(names []string) string {
	return phrase.Fold(names, 3, func(name string) string { return fmt.Sprintf("%q", name) })
}
