package chaos

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// undeclaredTopics are the topics that no block declares. They must keep their replication factor and min ISR.
var undeclaredTopics = map[string]topicRequest{
	"app-events": {partitions: 3, factor: 3, minISR: 2},
}

// internalFactor is the replication factor of the offsets topic and of ballast's journal.
const internalFactor = 3

// mismatches returns each way in which the cluster differs from the request, or has a throttle. The excused
// brokers were down during the run. They can still have a throttle, and the run did not have to use them.
func mismatches(seen *observation, want request, excused []int32) []string {
	found := leftoverThrottles(seen, excused)
	partitions := map[string]int{}
	for _, p := range seen.partitions {
		partitions[p.topic]++
		if problem := partitionMismatch(p, want, excused); problem != "" {
			found = append(found, fmt.Sprintf("%s on %v %s", p.partitionID, p.replicas, problem))
		}
	}
	for _, topics := range []map[string]topicRequest{want.topics, undeclaredTopics} {
		for name, topic := range topics {
			if partitions[name] != topic.partitions {
				found = append(found, fmt.Sprintf("%s has %d partitions, not %d", name, partitions[name], topic.partitions))
			} else if seen.minISR[name] != topic.minISR {
				found = append(found, fmt.Sprintf("%s has min ISR %d, not %d", name, seen.minISR[name], topic.minISR))
			}
		}
	}
	slices.Sort(found)
	return found
}

// leftoverThrottles describes ballast's throttles, except those of the excused brokers.
func leftoverThrottles(seen *observation, excused []int32) (found []string) {
	for _, throttle := range seen.throttles {
		if !slices.Contains(excused, throttle.broker) && !throttle.isByHand() {
			found = append(found, fmt.Sprintf("%s is %q", throttle.setting, throttle.value))
		}
	}
	return found
}

// partitionMismatch says how a partition differs from the request, or returns "".
func partitionMismatch(p partition, want request, excused []int32) string {
	topic, isDeclared := want.topics[p.topic]
	factor := internalFactor
	if isDeclared {
		factor = topic.factor
	} else if undeclared, found := undeclaredTopics[p.topic]; found {
		factor = undeclared.factor
	}
	switch {
	case p.isMoving():
		return "is still moving"
	case len(p.replicas) != factor:
		return fmt.Sprintf("should have %d replicas", factor)
	case slices.ContainsFunc(p.replicas, func(id int32) bool { return want.brokers[id].mustBeEmpty() }):
		return "is on a broker that should be empty"
	case factor > 1 && want.brokers[p.replicas[0]].demoted:
		return "prefers a demoted leader"
	case isDeclared:
		return rackMismatch(p, topic, want, excused)
	}
	return ""
}

// leaderMismatches returns the partitions that the wrong broker leads. It skips those with a replica on a hurt broker,
// because Kafka then chooses leaders by itself. If allElected is true, only the preferred leader is right.
func leaderMismatches(seen *observation, want request, hurt []int32, allElected bool) (found []string) {
	for _, p := range seen.partitions {
		switch {
		case len(among(p.replicas, hurt)) > 0:
		case !slices.Contains(p.isr, p.leader):
			found = append(found, fmt.Sprintf("%s on %v has no leader", p.partitionID, p.replicas))
		case len(p.replicas) > 1 && want.brokers[p.leader].demoted:
			found = append(found, fmt.Sprintf("%s on %v is led by the demoted broker %d", p.partitionID, p.replicas, p.leader))
		case allElected && p.leader != p.replicas[0]:
			found = append(found, fmt.Sprintf("%s on %v is led by broker %d", p.partitionID, p.replicas, p.leader))
		}
	}
	return found
}

// rackMismatch says how a partition breaks its topic's rules for racks, or returns "".
func rackMismatch(p partition, topic topicRequest, want request, excused []int32) string {
	replicasByRack := map[string]int{}
	canLeadInPreferredRack := false
	for _, id := range p.replicas {
		if !slices.Contains(topic.racks, rackOf(id)) {
			return fmt.Sprintf("should be in racks %v", topic.racks)
		}
		replicasByRack[rackOf(id)]++
		if rackOf(id) == topic.leaderRack && !want.brokers[id].demoted {
			canLeadInPreferredRack = true
		}
	}
	usableRacks := map[string]bool{}
	for _, id := range without(allBrokers, excused) {
		if slices.Contains(topic.racks, rackOf(id)) && !want.brokers[id].mustBeEmpty() {
			usableRacks[rackOf(id)] = true
		}
	}
	// A rack has at most two brokers, so the spread is even if the replicas use as many racks as they can.
	if len(replicasByRack) < min(len(usableRacks), topic.factor) {
		return "is in too few racks"
	}
	if canLeadInPreferredRack && rackOf(p.replicas[0]) != topic.leaderRack {
		return "should prefer a leader in rack " + topic.leaderRack
	}
	return ""
}

var (
	blame = regexp.MustCompile(`(?i)\b(another\s+tool|other\s+tools|somebody|someone|conflicts?:|conflicts\s+with)`)
	crash = regexp.MustCompile(`panic:|fatal error:|bug\s+in\s+ballast|is\s+not\s+safe\s+to\s+apply`)
	// movesContinue finds the words of a run that leaves the work of earlier runs unfinished.
	movesContinue = regexp.MustCompile(
		`(?m)^Stopped:|^An earlier merge is|^Earlier (merges|work)|of an earlier run still in progress`)
	// afterDeclaration finds a command that applies only after an edit, such as declaring a broker dead.
	afterDeclaration = regexp.MustCompile(`}\s+Then run: .*`)
	// override finds a command that opens a closed gate. The test heals its faults instead.
	override = regexp.MustCompile(`ballast apply .*-ignore-outage.*`)
	// advisedCommand finds a command that ends a line, and that would finish or repair something.
	advisedCommand = regexp.MustCompile(`(?m)(?:: |^\s+)ballast ((?:apply|elect|throttle clear)\b.*)$`)
)

// lineWith returns the line of the output in which the pattern first matches, or "".
func lineWith(pattern *regexp.Regexp, output string) string {
	match := pattern.FindStringIndex(output)
	if match == nil {
		return ""
	}
	start := strings.LastIndex(output[:match[0]], "\n") + 1
	rest, _, _ := strings.Cut(output[match[1]:], "\n")
	return output[start:match[1]] + rest
}

// adviceIn returns the arguments of the last command that the output advises, or "".
func adviceIn(output string) string {
	output = override.ReplaceAllString(afterDeclaration.ReplaceAllString(output, ""), "")
	matches := advisedCommand.FindAllStringSubmatch(output, -1)
	if len(matches) == 0 {
		return ""
	}
	return matches[len(matches)-1][1]
}

func TestTheCheckerFindsEachMismatch(t *testing.T) {
	want := request{
		topics: map[string]topicRequest{
			"orders": {partitions: 1, factor: 2, minISR: 2, racks: []string{"r1", "r2"}, leaderRack: "r2"},
			"single": {partitions: 1, factor: 1, minISR: 2, racks: allRacks},
		},
		brokers: map[int32]brokerRequest{4: {drained: true}, 6: {demoted: true}},
	}
	matching := func() *observation {
		return &observation{
			partitions: []partition{
				{partitionID: partitionID{"orders", 0}, replicas: []int32{3, 1}},
				{partitionID: single, replicas: []int32{6}},
				{partitionID: partitionID{"app-events", 0}, replicas: []int32{1, 3, 5}},
				{partitionID: partitionID{"app-events", 1}, replicas: []int32{1, 2, 6}},
				{partitionID: partitionID{"app-events", 2}, replicas: []int32{5, 3, 1}},
			},
			minISR: map[string]int{"orders": 2, "single": 2, "app-events": 2},
		}
	}
	require.Empty(t, mismatches(matching(), want, nil))
	for expected, spoil := range map[string]func(*observation){
		"is still moving":          func(o *observation) { o.partitions[0].adding = []int32{1} },
		"should have 3 replicas":   func(o *observation) { o.partitions[2].replicas = []int32{1, 3} },
		"should be empty":          func(o *observation) { o.partitions[1].replicas = []int32{4} },
		"prefers a demoted leader": func(o *observation) { o.partitions[2].replicas = []int32{6, 1, 3} },
		"should be in racks":       func(o *observation) { o.partitions[0].replicas = []int32{3, 5} },
		"is in too few racks":      func(o *observation) { o.partitions[0].replicas = []int32{1, 2} },
		"a leader in rack r2":      func(o *observation) { o.partitions[0].replicas = []int32{1, 3} },
		"has 0 partitions":         func(o *observation) { o.partitions = o.partitions[1:] },
		"has min ISR 1":            func(o *observation) { o.minISR["single"] = 1 },
		`of broker 1 is "7"`: func(o *observation) {
			o.throttles = []throttle{{setting{broker: 1}, "7"}, {setting{broker: 2}, "7"}, {setting{broker: 3}, raisedRate}}
		},
		"of orders is": func(o *observation) {
			o.throttles = []throttle{{setting{topic: "orders"}, "0:1," + addedEntry}, {setting{topic: "single"}, addedEntry}}
		},
	} {
		t.Run(expected, func(t *testing.T) {
			seen := matching()
			spoil(seen)
			found := mismatches(seen, want, []int32{2})
			require.Len(t, found, 1)
			assert.Contains(t, found[0], expected)
		})
	}
}

func TestTheCheckerChecksTheActualLeaders(t *testing.T) {
	want := request{brokers: map[int32]brokerRequest{3: {demoted: true}}}
	for name, c := range map[string]struct {
		leader     int32
		hurt       []int32
		allElected bool
		isWrong    bool
	}{
		"preferred":                {leader: 1, allElected: true},
		"not elected":              {leader: 2, allElected: true, isWrong: true},
		"no election was promised": {leader: 2},
		"demoted":                  {leader: 3, isWrong: true},
		"none":                     {leader: -1, isWrong: true},
		"after a failover":         {leader: 3, hurt: []int32{1}, allElected: true},
		"after a fault elsewhere":  {leader: 2, hurt: []int32{4}, allElected: true, isWrong: true},
	} {
		t.Run(name, func(t *testing.T) {
			seen := &observation{partitions: []partition{{leader: c.leader, replicas: []int32{1, 2, 3}, isr: []int32{1, 2, 3}}}}
			found := leaderMismatches(seen, want, c.hurt, c.allElected)
			assert.Equal(t, c.isWrong, len(found) > 0, "%q", found)
		})
	}
}
