package plans

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config"
	"ballast/internal/phrase"
)

// Approved is what some reviewed plans approve, address by address. Approvals of one address
// add up.
//
// It compares what a reviewer decides on: declared values, placement rules, records that are
// deleted, warnings, and how much is copied. The planner chooses the brokers, because they
// depend on the state of the cluster at the merge.
type Approved struct {
	// DefaultInEffect reports whether existing topics already have a value that they inherit
	// from defaults. New topics can then get it, too. It can be nil.
	DefaultInEffect func(attribute, value string) bool

	reviews    []*Plan
	allowances map[Address]*allowance
	shown      map[string][]*Change // by topic: all reviewed changes, also of closed addresses
	warnings   map[string]bool      // that reviewers have seen, see warningKey

	throttle      *config.Throttle // of the last review that changes it
	throttleSince int              // the index of that review; the throttles of earlier ones no longer count
}

// allowance is the sum of the open approvals of one address.
type allowance struct {
	topics    []*Change       // in the order of the reviews
	actions   map[string]bool // see Request.Actions
	requested bool            // a review showed any change
	drains    bool            // a review drained the broker, which covers whatever is on it
	copies    int
	unsized   int   // copies of unknown size
	bytes     int64 // reviewed
	used      int64 // copied by earlier runs
}

// NewApproved returns an approval of nothing.
func NewApproved() *Approved {
	return &Approved{allowances: map[Address]*allowance{}, shown: map[string][]*Change{}, warnings: map[string]bool{}}
}

// Add adds a reviewed plan. It approves only the addresses in open, which has the bytes that
// earlier runs have copied for each. Its defaults, rules and apply settings count as reviewed
// even if open is empty.
func (a *Approved) Add(reviewed *Plan, open map[Address]int64) {
	if reviewed.Review != nil && reviewed.Review.ChangesThrottle {
		a.throttle = &reviewed.Apply.Throttle
		a.throttleSince = len(a.reviews)
	}
	a.reviews = append(a.reviews, reviewed)
	for i := range reviewed.Changes {
		c := &reviewed.Changes[i]
		a.shown[c.Topic] = append(a.shown[c.Topic], c)
	}
	for _, w := range warningsOf(reviewed) {
		a.warnings[warningKey(w)] = true
	}
	requests := reviewed.Requests()
	drains := reviewed.Drains()
	for address, used := range open {
		if a.allowances[address] == nil {
			a.allowances[address] = &allowance{actions: map[string]bool{}}
		}
		allowed := a.allowances[address]
		allowed.used += used
		if slices.Contains(drains, address) {
			allowed.drains = true
			allowed.actions[cordonAction] = true
		}
		if request := requests[address]; request != nil {
			allowed.add(request)
		}
	}
}

func (allowed *allowance) add(r *Request) {
	allowed.requested = true
	allowed.copies += r.Copies
	allowed.unsized += r.Unsized
	allowed.bytes += r.Bytes
	for _, action := range r.Actions {
		allowed.actions[action] = true
	}
	if r.Topic != nil {
		allowed.topics = append(allowed.topics, r.Topic)
	}
}

// BytesLeft returns the reviewed bytes of an address that no run has copied yet.
func (a *Approved) BytesLeft(address Address) int64 {
	allowed := cmp.Or(a.allowances[address], &allowance{})
	return max(0, allowed.bytes-allowed.used)
}

// Exceeded returns the addresses at which a plan asks for more than was approved. Each has
// sentences without full stops, such as `topic "a" would also be created`.
func (a *Approved) Exceeded(now *Plan) map[Address][]string {
	settings := a.otherSettings(now)
	warnings := a.newWarnings(now)
	exceeded := map[Address][]string{}
	for address, request := range now.Requests() {
		excess := a.excess(address, request)
		updatesTopic := request.Topic != nil && request.Topic.Action == Update
		if len(excess) == 0 && updatesTopic { // with an excess, new warnings would only repeat it
			excess = warnings[request.Topic.Topic]
		}
		if len(excess) == 0 && request.Copies+request.InFlight > 0 {
			excess = settings
		}
		for _, text := range excess {
			exceeded[address] = append(exceeded[address], address.Words()+" would "+text)
		}
	}
	return exceeded
}

// excess returns what a request asks for beyond its approvals. Each text completes the
// sentence "ADDRESS would …".
func (a *Approved) excess(address Address, r *Request) []string {
	allowed, isOpen := a.allowances[address]
	if !isOpen {
		allowed = &allowance{}
	}
	var excess []string
	if r.Topic != nil {
		excess = a.topicExcess(allowed.topics, r.Topic)
	}
	if len(excess) == 0 && !allowed.drains {
		excess = allowed.copyExcess(r)
	}
	for _, action := range r.Actions {
		if !allowed.actions[action] {
			excess = append(excess, "also "+action)
		}
	}
	// Other leaders need no review if they follow from a topic's rules or from the balance.
	unreviewedBroker := address.IsBroker() && !allowed.requested && !allowed.drains
	if len(excess) == 0 && (!isOpen || unreviewedBroker) {
		return []string{"also move leaders or replicas"}
	}
	return excess
}

// A plan can copy somewhat more than was reviewed, because topics grow until the merge.
const (
	growthPercent = 10
	growthBytes   = 100_000 // for topics that were nearly empty
)

// copyExcess compares the copies of a request with the address's budget.
func (allowed *allowance) copyExcess(r *Request) []string {
	setsFactor := slices.ContainsFunc(allowed.topics, func(c *Change) bool { return c.ReplicationFactor != nil })
	budget := allowed.bytes + max(allowed.bytes/100*growthPercent, growthBytes)
	switch {
	case r.Copies == 0:
		return nil
	case allowed.copies == 0 && !setsFactor:
		return []string{fmt.Sprintf("also have %s copied", phrase.Count(r.Copies, "replica"))}
	case r.Unsized > allowed.unsized:
		return []string{fmt.Sprintf("also have %s of unknown size copied", phrase.Count(r.Unsized-allowed.unsized, "replica"))}
	case allowed.used+r.Bytes > budget:
		return []string{fmt.Sprintf("have %s copied, but only %s were approved",
			phrase.Bytes(allowed.used+r.Bytes), phrase.Bytes(allowed.bytes))}
	}
	return nil
}

// ChangedThrottle returns the throttle of the last reviewed plan that changes it, or nil.
func (a *Approved) ChangedThrottle() *config.Throttle { return a.throttle }

// otherSettings finds the settings of the apply block that no reviewed plan has.
func (a *Approved) otherSettings(now *Plan) []string {
	if len(a.reviews) == 0 {
		return nil
	}
	var reviewed []map[string]any
	for _, p := range a.reviews {
		reviewed = append(reviewed, settingsByName(p))
	}
	settings := settingsByName(now)
	latest := reviewed[len(reviewed)-1]
	var excess []string
	for _, name := range keysOf(latest, settings) {
		valid := reviewed
		if strings.HasPrefix(name, "throttle") {
			valid = reviewed[a.throttleSince:]
		}
		if !slices.ContainsFunc(valid, func(was map[string]any) bool { return was[name] == settings[name] }) {
			is := cmp.Or(settings[name], "none")
			was := cmp.Or(latest[name], "none")
			excess = append(excess, fmt.Sprintf("be applied with %s = %v instead of %v", name, is, was))
		}
	}
	return excess
}

// settingsByName returns the apply settings under their names in the plan document.
func settingsByName(p *Plan) map[string]any {
	settings := map[string]any{}
	doc, _ := json.Marshal(p.Apply) // cannot fail: it has only numbers, strings and bools
	dec := json.NewDecoder(bytes.NewReader(doc))
	dec.UseNumber() // else 20 MB/s is 2e+07
	_ = dec.Decode(&settings)
	return settings
}

// keysOf returns the keys of some maps, sorted.
func keysOf[V any](all ...map[string]V) []string {
	keys := map[string]V{}
	for _, m := range all {
		maps.Copy(keys, m)
	}
	return slices.Sorted(maps.Keys(keys))
}
