package chaos

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// unlimited is the rate of a copy without a throttle.
const unlimited = math.MaxInt64

type replica struct {
	partitionID
	broker int32
}

func (r replica) String() string { return fmt.Sprintf("%s on broker %d", r.partitionID, r.broker) }

// copyWatch checks that each running copy has a throttle. One reading without it is a finding, because such a copy
// ends within a second or two.
type copyWatch struct {
	observer *observer
	outages  *outages

	mutex sync.Mutex
	// exempted has the copies that the test has started or unthrottled. Without a partition, an entry covers its broker.
	exempted []replica
	findings []string
	checks   int
}

func (w *copyWatch) exempt(r replica) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.exempted = append(w.exempted, r)
}

// excuse is like exempt, but also drops the findings that the copy already has.
func (w *copyWatch) excuse(r replica) {
	w.exempt(r)
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.findings = slices.DeleteFunc(w.findings, func(f string) bool { return strings.HasSuffix(f, " "+r.String()) })
}

func (w *copyWatch) endExemptions() {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.exempted = nil
}

// check reads the throttles of all running copies once. It skips brokers that do not respond.
func (w *copyWatch) check(ctx context.Context) {
	moves, _ := w.observer.moves(ctx)
	received := map[int32][]partitionID{}
	for id, p := range moves {
		// Kafka does not list the earlier receivers of a redirected move as being added.
		for _, broker := range p.replicas {
			if w.outages.isNew(replica{id, broker}) {
				received[broker] = append(received[broker], id)
			}
		}
	}
	for broker, partitions := range received {
		rates, _ := w.observer.copyRates(ctx, broker, partitions...)
		for id, rate := range rates {
			w.checkRate(replica{id, broker}, rate)
		}
	}
}

func (w *copyWatch) checkRate(r replica, rate int64) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if slices.Contains(w.exempted, r) || slices.Contains(w.exempted, replica{broker: r.broker}) || !w.outages.isNew(r) {
		return
	}
	w.checks++
	if rate == unlimited {
		w.findings = append(w.findings, fmt.Sprintf("%s %s", timeOfDay(), r))
	}
}

// takeFindings returns the unthrottled copies and the number of checks since the last call.
func (w *copyWatch) takeFindings() (findings []string, checks int) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	findings, checks = w.findings, w.checks
	w.findings, w.checks = nil, 0
	return findings, checks
}

// copyRates returns the throttle, in bytes per second, of each of the partitions that a broker is still copying. It
// asks only that broker, so the result is true however far the broker is behind.
func (o *observer) copyRates(ctx context.Context, broker int32, ids ...partitionID) (map[partitionID]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(broker), ConfigNames: []string{followerRate}},
	}
	var topics []string
	for _, id := range ids {
		if !slices.Contains(topics, id.topic) {
			topics = append(topics, id.topic)
			request.Resources = append(request.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: id.topic, ConfigNames: []string{followerList},
			})
		}
	}
	before, err := o.askBroker(ctx, broker, topics...)
	if err != nil {
		return nil, err
	}
	response, err := request.RequestWith(ctx, o.watcher.SeedBrokers()[broker-1])
	if err != nil {
		return nil, err
	}
	after, err := o.askBroker(ctx, broker, topics...)
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for _, resource := range response.Resources {
		if err := kerr.ErrorForCode(resource.ErrorCode); err != nil {
			return nil, err
		}
		for _, config := range resource.Configs {
			if config.Value != nil {
				values[resource.ResourceName] = *config.Value
			}
		}
	}
	rates := ratesBetween(before, after, broker, values)
	maps.DeleteFunc(rates, func(id partitionID, _ int64) bool { return !slices.Contains(ids, id) })
	return rates, nil
}

// ratesBetween returns the throttles of the copies to a broker that run in both observations. The values were read in
// between. They are the broker's rate and the topics' lists, by the name of their resource.
func ratesBetween(before, after *observation, broker int32, values map[string]string) map[partitionID]int64 {
	isCopying := func(p partition) bool { return slices.Contains(without(p.replicas, p.isr), broker) }
	rates := map[partitionID]int64{}
	for _, p := range after.partitions {
		if !isCopying(p) {
			continue
		}
		// A cancel changes the epoch, so a move that was submitted again does not count as the same copy.
		if was := before.partition(p.partitionID); !isCopying(was) || was.leaderEpoch != p.leaderEpoch {
			continue
		}
		isListed := slices.Contains(strings.Split(values[p.topic], ","), fmt.Sprintf("%d:%d", p.partition, broker))
		rate, err := strconv.ParseInt(values[fmt.Sprint(broker)], 10, 64)
		if err != nil || !isListed {
			rate = unlimited
		}
		rates[p.partitionID] = rate
	}
	return rates
}

func TestTheCheckerFindsACopyWithoutAThrottle(t *testing.T) {
	showing := func(epoch int32, isr ...int32) *observation {
		p := partition{partitionID: single, leaderEpoch: epoch, replicas: []int32{1, 2}, isr: isr}
		return &observation{partitions: []partition{p}}
	}
	copying := showing(0, 1)
	for name, c := range map[string]struct {
		rate, list string
		after      *observation
		exempted   replica
		isFinding  bool
	}{
		"throttled":             {rate: "1000", list: "1:3,0:2", after: copying},
		"no rate":               {list: "0:2", after: copying, isFinding: true},
		"not in the list":       {rate: "1000", list: "10:2,0:1", after: copying, isFinding: true},
		"it has just ended":     {after: showing(0, 1, 2)},
		"it was started again":  {after: showing(1, 1)},
		"another tool's copy":   {after: copying, exempted: replica{single, 2}},
		"unthrottled by hand":   {after: copying, exempted: replica{broker: 2}},
		"beside another's copy": {after: copying, exempted: replica{single, 3}, isFinding: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := &copyWatch{outages: newOutages()}
			w.exempt(c.exempted)
			for id, rate := range ratesBetween(copying, c.after, 2, map[string]string{"2": c.rate, single.topic: c.list}) {
				w.checkRate(replica{id, 2}, rate)
			}
			found, _ := w.takeFindings()
			assert.Equal(t, c.isFinding, len(found) > 0, "%q", found)
		})
	}
}
