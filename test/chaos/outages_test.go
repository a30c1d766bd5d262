package chaos

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// observationLag is how far apart a refused write and the observation that explains it can be.
const observationLag = 10 * time.Second

type span struct{ from, to time.Time }

func (s span) isNear(other span) bool {
	return s.from.Sub(other.to) <= observationLag && other.from.Sub(s.to) <= observationLag
}

// outages decides which refused writes a fault explains. A fault touches a partition by taking replicas away from it.
// It explains refusals only while the remaining replicas are fewer than the min ISR from the time of that loss.
//
// A replica is lost if the test has stopped its broker, or if it has fallen out of the ISR. The latter covers faults
// that have no known victim, such as busy processors. A new replica that is still copying is not lost.
type outages struct {
	mutex sync.Mutex
	down  []int32
	// minISR has the highest min ISR that each topic can have now.
	minISR     map[string]int
	partitions map[partitionID]*history
	// hurtAt is when each broker last had a lost replica.
	hurtAt   map[int32]time.Time
	refusals []refusal
}

// history is what outages remembers of a partition.
type history struct {
	healthy []int32
	lost    []int32
	// minISR is that of the topic when the partition last lost a replica.
	minISR int
	// isShort is true from a loss that leaves too few replicas, until there are enough again.
	isShort bool
	excuses []span
}

// refusal is a write that was refused for too few replicas, from its request to its response.
type refusal struct {
	partitionID
	span
}

func newOutages() *outages {
	o := &outages{minISR: map[string]int{}, partitions: map[partitionID]*history{}, hurtAt: map[int32]time.Time{}}
	o.noteRequest(request{topics: undeclaredTopics}, true)
	return o
}

// noteRequest takes the min ISRs of a request. Until it is applied, a higher earlier value can still be in effect.
func (o *outages) noteRequest(r request, isApplied bool) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	for name, topic := range r.topics {
		if isApplied || topic.minISR > o.minISR[name] {
			o.minISR[name] = topic.minISR
		}
	}
}

func (o *outages) noteDown(brokers []int32) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	o.down = append(o.down, brokers...)
}

func (o *outages) noteUp(brokers []int32) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	o.down = without(o.down, brokers)
}

func (o *outages) runningBrokers() []int32 {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	return without(allBrokers, o.down)
}

// noteStall notes that the whole machine stood still. That freezes every broker, and the checker too.
func (o *outages) noteStall(during span) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	for _, id := range allBrokers {
		o.hurtAt[id] = during.to
	}
	for _, h := range o.partitions {
		h.excuses = append(h.excuses, during)
	}
}

// excuse allows a partition to refuse writes for a while, although it has lost no replica.
func (o *outages) excuse(id partitionID, during span) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	h := o.historyOf(id)
	h.excuses = append(h.excuses, during)
}

func (o *outages) historyOf(id partitionID) *history {
	if o.partitions[id] == nil {
		o.partitions[id] = &history{}
	}
	return o.partitions[id]
}

// observe takes the state of some partitions.
func (o *outages) observe(now time.Time, seen *observation) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	for _, p := range seen.partitions {
		h := o.historyOf(p.partitionID)
		healthy := without(p.isr, o.down)
		if p.leader < 0 {
			healthy = nil // Kafka can keep the last replica in the ISR.
		}
		lost := among(without(p.replicas, healthy), slices.Concat(h.healthy, h.lost, o.down))
		if len(without(lost, h.lost)) > 0 {
			h.minISR = o.minISR[p.topic]
		}
		h.healthy, h.lost = healthy, lost
		for _, id := range lost {
			o.hurtAt[id] = now
		}
		h.isShort = (h.isShort || len(lost) > 0) && len(healthy) < min(h.minISR, len(p.replicas))
		if h.isShort {
			h.excuses = append(h.excuses, span{now, now})
		}
	}
}

// hurtSince returns the brokers that have had a lost replica since a time.
func (o *outages) hurtSince(since time.Time) []int32 {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	return slices.DeleteFunc(slices.Clone(allBrokers), func(id int32) bool { return !o.hurtAt[id].After(since) })
}

// isNew reports whether a replica has neither been in sync nor been lost.
func (o *outages) isNew(r replica) bool {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	h := o.historyOf(r.partitionID)
	return !slices.Contains(slices.Concat(h.healthy, h.lost, o.down), r.broker)
}

func (o *outages) noteRefusal(id partitionID, during span) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	o.refusals = append(o.refusals, refusal{id, during})
}

// checkRefusals evaluates and forgets the refusals up to a time.
func (o *outages) checkRefusals(until time.Time) (unexplained []string, excused int) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	var later []refusal
	for _, r := range o.refusals {
		switch {
		case r.to.After(until):
			later = append(later, r)
		case slices.ContainsFunc(o.historyOf(r.partitionID).excuses, r.isNear):
			excused++
		default:
			unexplained = append(unexplained, fmt.Sprintf("%s %s", r.to.Format(time.TimeOnly), r.partitionID))
		}
	}
	o.refusals = later
	return unexplained, excused
}

func TestAFaultExcusesOnlyTheRefusalsThatItExplains(t *testing.T) {
	type ids = []int32
	type moment struct {
		minISR              int
		replicas, isr, down ids
	}
	all := ids{1, 2, 3}
	// The moments are a minute apart, and a write is refused in the last one.
	for name, c := range map[string]struct {
		isExcused bool
		moments   []moment
	}{
		"no fault":               {moments: []moment{{minISR: 3, replicas: all, isr: all}}},
		"a fault elsewhere":      {moments: []moment{{minISR: 2, replicas: ids{1, 2}, isr: ids{1}, down: ids{4}}}},
		"enough replicas remain": {moments: []moment{{minISR: 2, replicas: all, isr: ids{1, 2}, down: ids{3}}}},
		"too few remain": {
			isExcused: true, moments: []moment{{minISR: 2, replicas: all, isr: ids{1}, down: ids{2, 3}}},
		},
		"the metadata is late": {isExcused: true, moments: []moment{{minISR: 3, replicas: all, isr: all, down: ids{3}}}},
		"the broker catches up": {
			isExcused: true,
			moments: []moment{
				{minISR: 3, replicas: all, isr: ids{1, 2}, down: ids{3}},
				{minISR: 3, replicas: all, isr: ids{1, 2}},
			},
		},
		"the broker has caught up": {
			moments: []moment{{minISR: 3, replicas: all, isr: ids{1, 2}, down: ids{3}}, {minISR: 3, replicas: all, isr: all}},
		},
		"the replica was replaced": {
			moments: []moment{
				{minISR: 2, replicas: ids{1, 3}, isr: ids{1}, down: ids{3}},
				{minISR: 2, replicas: ids{1, 2}, isr: ids{1, 2}, down: ids{3}},
			},
		},
		"a busy broker drops out": {
			isExcused: true,
			moments:   []moment{{minISR: 3, replicas: all, isr: all}, {minISR: 3, replicas: all, isr: ids{1, 2}}},
		},
		"a copy needs more replicas": {
			moments: []moment{
				{minISR: 2, replicas: ids{1}, isr: ids{1}},
				{minISR: 2, replicas: ids{1, 2}, isr: ids{1}},
			},
		},
		"a raise during the fault": {
			moments: []moment{
				{minISR: 2, replicas: all, isr: ids{1, 2}, down: ids{3}},
				{minISR: 3, replicas: all, isr: ids{1, 2}, down: ids{3}},
			},
		},
		"a cut is not applied yet": {
			isExcused: true,
			moments:   []moment{{minISR: 3, replicas: all, isr: all}, {minISR: 1, replicas: all, isr: ids{1, 2}, down: ids{3}}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOutages()
			id := partitionID{"orders", 0}
			var now time.Time
			for _, m := range c.moments {
				now = now.Add(time.Minute)
				o.noteUp(allBrokers)
				o.noteDown(m.down)
				o.noteRequest(request{topics: map[string]topicRequest{id.topic: {minISR: m.minISR}}}, false)
				o.observe(now, &observation{partitions: []partition{{partitionID: id, replicas: m.replicas, isr: m.isr}}})
			}
			o.noteRefusal(id, span{now, now})
			unexplained, _ := o.checkRefusals(now)
			assert.Equal(t, c.isExcused, len(unexplained) == 0, "%q", unexplained)
		})
	}
}

func TestAnExcuseCoversOnePartitionForItsTime(t *testing.T) {
	o := newOutages()
	var start time.Time
	soon, late := start.Add(reactionTime/2), start.Add(time.Hour)
	o.excuse(single, span{start, start.Add(reactionTime)})
	o.noteRefusal(single, span{soon, soon})
	o.noteRefusal(partitionID{"orders", 0}, span{start, start})
	o.noteRefusal(single, span{late, late})
	got, excused := o.checkRefusals(soon)
	assert.Equal(t, []string{"00:00:00 orders-0"}, got, "at first")
	assert.Equal(t, 1, excused, "at first")
	got, _ = o.checkRefusals(late)
	assert.Equal(t, []string{"01:00:00 single-0"}, got)
}
