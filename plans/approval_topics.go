package plans

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/state"
)

// topicExcess returns what a topic's change does beyond its open approvals. Each text
// completes the sentence "the topic would …".
func (a *Approved) topicExcess(approved []*Change, now *Change) []string {
	// Approvals for an earlier topic of the same name do not count.
	approved = slices.DeleteFunc(slices.Clone(approved), func(c *Change) bool { return c.TopicID != "" && c.TopicID != now.TopicID })
	sameAction := slices.DeleteFunc(slices.Clone(approved), func(c *Change) bool { return c.Action != now.Action })
	switch now.Action {
	case Create:
		return a.creationExcess(sameAction, now)
	case Delete:
		return deletionExcess(sameAction, now)
	case Update:
	}
	// A review from an older snapshot shows the update of a new topic as its creation.
	approved = slices.DeleteFunc(slices.Clone(approved), func(c *Change) bool { return c.Action == Delete })
	return slices.Concat(countExcess(approved, now), configExcess(approved, now), a.ruleExcess(approved, now))
}

// attributes returns the declared values of a new topic, named as in config.Topic.Lines.
func (c *Change) attributes() map[string]string {
	values := map[string]string{}
	maps.Copy(values, c.Rules)
	if c.Partitions != nil {
		values["partitions"] = strconv.Itoa(c.Partitions.After)
	}
	if c.ReplicationFactor != nil {
		values["replication_factor"] = strconv.Itoa(c.ReplicationFactor.After)
	}
	for _, k := range c.Config {
		values["config."+k.Name] = cmp.Or(valueOrDefault(k.After), `""`)
	}
	return values
}

// creationExcess compares each attribute of a new topic.
func (a *Approved) creationExcess(approved []*Change, now *Change) []string {
	if len(approved) == 0 {
		return []string{"also be created"}
	}
	latest := approved[len(approved)-1]
	reviewed := latest.attributes()
	values := now.attributes()
	var excess []string
	for _, name := range keysOf(reviewed, values) {
		wasReviewed := slices.ContainsFunc(approved, func(c *Change) bool { return c.attributes()[name] == values[name] })
		inherited := !slices.Contains(latest.Stated, name) && !slices.Contains(now.Stated, name)
		if wasReviewed || (inherited && a.approvesDefault(name, reviewed[name], values[name])) {
			continue
		}
		excess = append(excess, "be created with "+insteadOf(strings.TrimPrefix(name, "config."), values[name], reviewed[name]))
	}
	return excess
}

func insteadOf(attribute, value, reviewed string) string {
	return fmt.Sprintf("%s = %s instead of %s", attribute, cmp.Or(value, "the default"), cmp.Or(reviewed, "the default"))
}

// approvesDefault reports whether a default was allowed to change from one value to another.
// "" means that it is not set.
func (a *Approved) approvesDefault(attribute, from, to string) bool {
	for _, p := range a.reviews {
		values := p.Config.Defaults[attribute]
		removesIt := to == "" && !slices.Contains(values, from)
		if slices.Contains(values, to) || removesIt {
			return true
		}
	}
	return a.DefaultInEffect != nil && a.DefaultInEffect(attribute, to)
}

// DeletionLimit returns the most bytes that a topic can hold and still be deleted without
// another review: twice its reviewed size, plus 1 MB. It is 0 without an approval.
func (a *Approved) DeletionLimit(topic string) int64 {
	return deletionLimit(cmp.Or(a.allowances[TopicAddress(topic)], &allowance{}).topics)
}

func deletionLimit(approved []*Change) (limit int64) {
	for _, c := range approved {
		if c.Action == Delete {
			limit = max(limit, 2*c.HeldBytes+1_000_000)
		}
	}
	return limit
}

// deletionExcess compares the data that is deleted with a topic.
func deletionExcess(approved []*Change, now *Change) []string {
	if len(approved) == 0 {
		return []string{"also be deleted"}
	}
	latest := approved[len(approved)-1]
	var excess []string
	if now.MaxBytes != nil && (latest.MaxBytes == nil || *now.MaxBytes > *latest.MaxBytes) {
		excess = append(excess, "be deleted even if it holds "+phrase.Bytes(*now.MaxBytes))
	}
	if now.HeldBytes > deletionLimit(approved) {
		excess = append(excess, fmt.Sprintf("be deleted with %s, but the review showed %s",
			phrase.Bytes(now.HeldBytes), phrase.Bytes(latest.HeldBytes)))
	}
	if now.AllowRemote && !latest.AllowRemote {
		excess = append(excess, "be deleted with its data in tiered storage")
	}
	return excess
}

// countExcess compares the numbers of partitions and replicas.
func countExcess(approved []*Change, now *Change) []string {
	var partitions, factors, lowered []int
	for _, c := range approved {
		if c.Partitions != nil {
			partitions = append(partitions, c.Partitions.After)
		}
		if c.ReplicationFactor != nil {
			factors = append(factors, c.ReplicationFactor.After)
			if c.ReplicationFactor.After < c.ReplicationFactor.Before {
				lowered = append(lowered, c.ReplicationFactor.After)
			}
		}
	}
	excess := slices.Concat(
		otherCount(partitions, now.Partitions, "partitions"),
		otherCount(factors, now.ReplicationFactor, "replicas per partition"),
	)
	lost := droppedReplicas(now, lowered...)
	for _, c := range approved {
		lost -= droppedReplicas(c, lowered...)
	}
	if lost > 0 && len(excess) == 0 {
		return []string{"also lose " + phrase.Count(lost, "replica")}
	}
	return excess
}

// otherCount describes a count that ends at none of the approved values.
func otherCount(approved []int, now *BeforeAfter, unit string) []string {
	switch {
	case now == nil || slices.Contains(approved, now.After):
		return nil
	case len(approved) == 0:
		return []string{fmt.Sprintf("also have %d instead of %d %s", now.After, now.Before, unit)}
	}
	return []string{fmt.Sprintf("have %d instead of %d %s", now.After, approved[len(approved)-1], unit)}
}

// droppedReplicas counts the replicas that are removed and not replaced. It skips
// partitions that end with one of the given replication factors.
func droppedReplicas(c *Change, exceptFactors ...int) int {
	n := 0
	for _, a := range c.Assignments {
		if !slices.Contains(exceptFactors, len(a.After)) {
			n += max(0, len(a.Before)-len(a.After))
		}
	}
	return n
}

// configExcess compares the values that configs get, and the records that are deleted
// because of them.
func configExcess(approved []*Change, now *Change) []string {
	var excess []string
	for i := range now.Config {
		k := &now.Config[i]
		difference := otherConfig(nil, k)
		for _, c := range approved {
			if reviewed := c.Changed(k.Name); reviewed != nil && difference != "" {
				difference = otherConfig(reviewed, k)
			}
		}
		if difference != "" {
			excess = append(excess, difference)
		}
	}
	return excess
}

// otherConfig describes how a config's change differs from a reviewed one, which can be nil.
// It returns "" if they agree.
func otherConfig(reviewed, now *ConfigChange) string {
	switch lost := unapprovedLoss(reviewed, now); {
	case lost != "":
		return "also lose " + lost
	case reviewed == nil && now.AfterSource == state.SourceTopic:
		return fmt.Sprintf("also get %s = %q", now.Name, valueOrDefault(now.After))
	case reviewed == nil:
		return fmt.Sprintf("also reset %s from %q to %q", now.Name, valueOrDefault(now.Before), valueOrDefault(now.After))
	case !sameOutcome(reviewed, now):
		return fmt.Sprintf("get %s = %q instead of %q", now.Name, valueOrDefault(now.After), valueOrDefault(reviewed.After))
	}
	return ""
}

func valueOrDefault(value *string) string {
	if value == nil {
		return "the default"
	}
	return *value
}

// sameOutcome reports whether two changes of a config lead to the same value. A
// reset leads to whatever is inherited, as far as both plans know it.
func sameOutcome(a, b *ConfigChange) bool {
	if (a.AfterSource == state.SourceTopic) != (b.AfterSource == state.SourceTopic) {
		return false
	}
	return a.After == nil || b.After == nil || config.SameValue(a.Name, *a.After, *b.After)
}

// ruleExcess compares the placement rules of a topic whose replicas are placed. A rule can
// come from any reviewed plan, also from one that is done.
func (a *Approved) ruleExcess(approved []*Change, now *Change) []string {
	placesReplicas := slices.ContainsFunc(now.Assignments, func(assignment Assignment) bool {
		return slices.Contains(assignment.ChargedTo(now.Topic), TopicAddress(now.Topic))
	})
	if len(approved) == 0 || !placesReplicas {
		return nil
	}
	reviewed := approved[len(approved)-1].Rules
	var excess []string
	for _, name := range keysOf(reviewed, now.Rules) {
		if !slices.ContainsFunc(a.shown[now.Topic], func(c *Change) bool { return c.Rules[name] == now.Rules[name] }) {
			excess = append(excess, "be placed by "+insteadOf(name, now.Rules[name], reviewed[name]))
		}
	}
	return excess
}

// unapprovedLoss describes the records that a config change deletes beyond a reviewed change,
// which can be nil. If somebody has raised a retention since the review, these are the
// records beyond the old retention.
func unapprovedLoss(reviewed, now *ConfigChange) string {
	switch {
	case reviewed == nil:
		return now.DataLoss
	case reviewed.Loss.Covers(now.Loss):
		return ""
	case len(reviewed.Loss) == 1 && reviewed.Loss[0].From != nil && reviewed.Loss[0].To == now.Loss[0].To:
		return RecordLoss{{Rule: now.Loss[0].Rule, To: *reviewed.Loss[0].From}}.String()
	}
	return now.DataLoss
}
