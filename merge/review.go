package merge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// PullRequest is the input of a review.
type PullRequest struct {
	Head *Version // without SharedErrors
	// Target is the commit that it is merged into, with any errors that it has. If its configuration
	// cannot be found, it is empty.
	Target *Version
	Base   Versions        // see ReadBase; they begin with Target, unless that cannot be used
	Live   *state.Snapshot // nil if there is no snapshot of the cluster yet
}

// Review returns the plan of a pull request: what its merge will do if the cluster is still as in
// the snapshot. The snapshot can be older than the base, so the plan's Review lists every key that
// differs, and conflicts are only likely.
func (pr *PullRequest) Review(makePlan Planner) *plans.Plan {
	live := cmp.Or(pr.Live, &state.Snapshot{})
	m := &Merge{Head: pr.Head, Base: pr.Base, Live: live}
	r := &reviewer{live: live, inheritance: state.NewInheritance(live)}
	r.base, r.head = m.declarations()
	changes := m.opened(r.base, r.head)
	judge(changes, r.head, live)
	for _, c := range changes {
		r.planAnyway(c)
		if pr.Live == nil {
			c.conflict = ""
		}
	}
	deferUnreadable(changes, r.head)
	r.plan = topicByTopic(makePlan, live)(desiredFor(changes, &r.head.Desired), scopeOf(unitsOf(changes, r.head, live)))
	r.plan.Review = &plans.Review{Blocks: config.ChangedBlocks(cmp.Or(pr.Base.latest(), pr.Target).Loaded, pr.Head.Loaded)}
	r.plan.Diagnostics = slices.Concat(
		ownErrors(pr.Target, pr.Head), r.plan.Diagnostics, newWarnings(pr.Target, pr.Head, r.plan.Scope, r.plan.Diagnostics))
	r.listKeys(changes)
	r.warnOfChanges(changes)
	r.warnOfBase(pr, changes)
	r.checkConsent()
	r.checkValueConsent()
	r.checkSites()
	r.plan.Errored = diag.HasErrors(r.plan.Diagnostics)
	return r.plan
}

// reviewer adds to the plan of a pull request what only the base shows.
type reviewer struct {
	base, head  *declarations
	live        *state.Snapshot
	inheritance *state.Inheritance
	plan        *plans.Plan
	losses      map[plans.Address][]string // the items of the keys that listKeys has found a loss for
}

// planAnyway puts a key into the plan even if the snapshot shows a conflict. The merge can find the
// expected value, so the reviewer must see the cost and the errors. But no merge deletes the records that
// only an unexpected value keeps: lossOf then asks the base.
func (r *reviewer) planAnyway(c *change) {
	if c.conflict != "" && c.Field == plans.FieldConfig && plans.CanDeleteRecords(c.Item) {
		return
	}
	if c.conflict != "" && c.Field == plans.FieldValue && plans.CanDeleteRecords(entityOf(c.Key).Kind().Key(c.Item).Topic) {
		return
	}
	exists := r.live.Topic(topicOf(c.Key)) != nil || c.Field == plans.FieldValue
	if (c.verdict == waits && (c.target.isDeclared() || exists)) || (c.conflict != "" && exists && c.Field != plans.FieldExists) {
		c.verdict = writes
		c.Closed = nil
	}
}

func (r *reviewer) listKeys(changes []*change) {
	whole := map[plans.Address]bool{} // topics whose block is new or removed
	for _, c := range changes {
		whole[c.Address] = whole[c.Address] || c.Field == plans.FieldExists
	}
	var keys []plans.KeyChange
	r.losses = map[plans.Address][]string{}
	for _, c := range changes {
		k := plans.KeyChange{Key: c.Key, Before: r.words(c.Key, c.was), After: r.words(c.Key, c.target), Loss: r.lossOf(c), Conflict: c.conflict}
		if c.goesWithBlock() {
			k.After = show(c.Key, plans.Absent)
		}
		if r.isListed(c, whole[c.Address], k.Loss != "") {
			keys = append(keys, k)
		}
		if k.Loss != "" {
			r.losses[c.Address] = append(r.losses[c.Address], c.Item) // configs are sorted before consent
		}
	}
	slices.SortStableFunc(keys, func(a, b plans.KeyChange) int { return cmp.Compare(rank(&a), rank(&b)) })
	r.plan.Review.Keys = keys
}

// isListed reports whether a change needs a line. isWhole says that the block of its topic is new or removed.
func (r *reviewer) isListed(c *change, isWhole, loses bool) bool {
	switch {
	case c.Field == plans.FieldConsent:
		isImplicit := isWhole || (c.Item == allowDataLoss && len(r.losses[c.Address]) > 0)
		return !isImplicit || (loses && (c.since == nil || c.Item == allowDataLoss))
	case c.since == nil && c.verdict == closes:
		return false // it is compared with the snapshot, which has the same
	case isWhole && c.Field != plans.FieldExists:
		return c.verdict == writes && !r.isNew(c) && c.target.text != "{}"
	}
	return true
}

// isNew reports whether the snapshot lacks the topic of a key.
func (r *reviewer) isNew(c *change) bool { return r.live.Topic(topicOf(c.Key)) == nil }

func (r *reviewer) words(key plans.Key, v value) string {
	if !v.isDeclared() {
		return ""
	}
	return show(key, v.text)
}

// rank puts revocations first, then losses, then likely conflicts.
func rank(k *plans.KeyChange) int {
	return slices.Index([]bool{k.Revokes(), k.Loss != "", k.Conflict != "", true}, true)
}

// lossOf returns the records that a key deletes, by the snapshot or else by the base, or "".
func (r *reviewer) lossOf(c *change) string {
	if _, isEntity := c.Address.Entity(); isEntity {
		return r.inheritedLoss(c)
	}
	name := topicOf(c.Key)
	if c.Field == plans.FieldExists && c.target.text == plans.Absent && (c.was.isDeclared() || !r.isNew(c)) {
		return "all of its records"
	}
	if c.Field == plans.FieldConsent {
		return r.allowedLoss(c)
	}
	if c.Field != plans.FieldConfig || !plans.CanDeleteRecords(c.Item) {
		return ""
	}
	i, planned := slices.BinarySearchFunc(r.plan.Changes, name, func(c plans.Change, name string) int { return cmp.Compare(c.Topic, name) })
	if planned {
		if k := r.plan.Changes[i].Changed(c.Item); k != nil && k.LosesData() {
			return k.DataLoss
		}
	}
	before, after := r.base.Topic(name), r.head.Topic(name)
	if before == nil || after == nil || !c.was.isDeclared() || !c.target.isDeclared() {
		return ""
	}
	return r.transition(before, after).Loss(c.Item).String()
}

// allowedLoss returns the records that a wider consent allows to delete, or "". An earlier merge can be
// waiting for just that.
func (r *reviewer) allowedLoss(c *change) string {
	name := topicOf(c.Key)
	live, want := r.live.Topic(name), r.head.Topic(name)
	before, _ := strconv.ParseInt(c.was.text, 10, 64) // it is 0 unless it is a max_bytes
	after, _ := strconv.ParseInt(c.target.text, 10, 64)
	switch {
	case !c.target.isDeclared(), after < before:
		return ""
	case want == nil && live != nil && live.Size().Known:
		return "all of its records (" + phrase.Bytes(live.Size().Bytes) + ")"
	case want == nil:
		return "all of its records"
	case live == nil:
		return ""
	}
	transition := r.transition(&config.Topic{Name: name, Config: live.Overrides()}, want)
	var losses []string
	for _, key := range lists.SortedUnique(slices.AppendSeq(slices.Collect(maps.Keys(want.Config)), maps.Keys(live.Overrides()))) {
		if loss := transition.Loss(key); len(loss) > 0 && !slices.Contains(r.losses[c.Address], key) {
			losses = append(losses, loss.String())
		}
	}
	return strings.Join(losses, ", and ")
}

// transition returns what the merge does to the configs of a topic that is as the base declares.
func (r *reviewer) transition(before, after *config.Topic) plans.ConfigTransition {
	t := &state.Topic{Name: before.Name, Config: map[string]state.ConfigValue{}}
	if live := r.live.Topic(before.Name); live != nil {
		t.Partitions = live.Partitions
		for name, v := range live.Config {
			if v.Source != state.SourceTopic || topicconfig.IsForeignKey(name, before.IgnoreConfig) {
				t.Config[name] = v
			}
		}
	}
	var changes []plans.ConfigChange
	for name, text := range before.Config {
		t.Config[name] = state.ConfigValue{Value: text, Source: state.SourceTopic}
		if _, stays := after.Config[name]; !stays && !topicconfig.IsForeignKey(name, after.IgnoreConfig) {
			changes = append(changes, r.reset(name))
		}
	}
	for name, text := range after.Config {
		changes = append(changes, plans.ConfigChange{Name: name, After: &text, AfterSource: state.SourceTopic})
	}
	return plans.NewConfigTransition(t, changes, r.inheritance)
}

// reset returns the change that removes a topic's own value of a config. If the base declares a broker default
// for it, the topic gets that value, although an older snapshot still shows another one.
func (r *reviewer) reset(name string) plans.ConfigChange {
	key, _ := topicconfig.KnownKey(name)
	if defaults := r.base.ValueBlock(state.Entity{Block: state.BrokerDefaults.Block}); defaults != nil {
		if text, isDeclared := defaults.Values[key.Broker]; isDeclared {
			return plans.ConfigChange{Name: name, After: &text, AfterSource: state.SourceTopic}
		}
	}
	return plans.ConfigChange{Name: name, AfterSource: state.SourceDefault}
}

// checkConsent fails the plan for each config that deletes records without allow_data_loss.
func (r *reviewer) checkConsent() {
	for _, k := range r.plan.Review.Keys {
		name := topicOf(k.Key)
		t := r.head.Topic(name)
		if k.Loss == "" || k.Field != plans.FieldConfig || (t != nil && t.AllowDataLoss) {
			continue
		}
		d := about(name, "data_loss", fmt.Sprintf("Topic %q would lose %s", name, k.Loss),
			fmt.Sprintf("The merge would not change %s. If you agree to the loss, add allow_data_loss = true to the topic's block.", k.Item))
		d.Severity = diag.SeverityError
		if t != nil {
			at := t.At("config." + k.Item)
			d.File, d.Line = at.File, at.Line
		}
		r.plan.Diagnostics = append(r.plan.Diagnostics, d)
	}
}

// about returns a warning. The topic can be "".
func about(topic, code, summary, detail string) diag.Diagnostic {
	d := diag.Diagnostic{Severity: diag.SeverityWarning, Code: code, Topic: topic, Summary: summary, Detail: detail}
	if topic != "" {
		d.Address = string(plans.TopicAddress(topic))
	}
	return d
}

func (r *reviewer) warn(topic, code, summary, detail string) {
	r.plan.Diagnostics = append(r.plan.Diagnostics, about(topic, code, summary, detail))
}

// warnOfChanges names the changes that do less than a reviewer could expect.
func (r *reviewer) warnOfChanges(changes []*change) {
	for _, c := range changes {
		switch name := topicOf(c.Key); {
		case c.Reason == hasErrors:
			r.warn(name, "awaits_repair", "The merge cannot change "+c.Words()+" yet",
				"A block or a folder that can also declare it has errors. The change is pending until a merge fixes them.")
		case c.Field == plans.FieldExists && !c.target.isDeclared() && !r.isNew(c):
			r.warn(name, "no_longer_declared", fmt.Sprintf("Topic %q is no longer declared, stays in the cluster", name),
				"To delete it, declare it with an absent_topic block.")
		}
	}
}

// warnOfBase says what the review has compared with, if that is not the target.
func (r *reviewer) warnOfBase(pr *PullRequest, changes []*change) {
	const withSnapshot = "The snapshot names no applied commit that can, so this review compares with the snapshot. " +
		"Removals are not shown: the merge can also revoke ACLs and reset configs."
	var commits []string
	for _, c := range changes {
		if c.since != nil && c.since != pr.Target {
			commits = append(commits, c.since.Commit)
		}
	}
	switch unknown := r.base.unknownIn(pr.Head); {
	case len(pr.Base) == 0:
		r.warn("", "base_unreadable", "The base cannot read this configuration", withSnapshot)
	case len(unknown) > 0:
		r.warn("", "base_unreadable", "The base cannot read "+phrase.List("%s", unknown), withSnapshot)
	case pr.Base[0] != pr.Target:
		commits = append(commits, pr.Base[0].Commit)
	}
	if len(commits) > 0 {
		r.warn("", "base_replaced", "This review also shows earlier merges that are not applied yet",
			"The base cannot read all of the configuration. For those parts, it compares with the last applied commit: "+
				phrase.List("%.12s", lists.SortedUnique(commits))+".")
	}
}

// Outside counts the drift and the errors that a plan leaves alone. drift is a plan for everything.
func Outside(p, drift *plans.Plan) plans.Outside {
	drifted := map[plans.Address]bool{}
	for e := range drift.Edits() {
		if !p.Scope.Covers(&e) {
			drifted[e.Causes[0]] = true
		}
	}
	type message struct{ address, summary, detail string }
	messageOf := func(d diag.Diagnostic) message { return message{d.Address, d.Summary, d.Detail} }
	shown := lists.Set(lists.Map(p.Diagnostics, messageOf))
	others := lists.Filter(drift.Diagnostics, func(d diag.Diagnostic) bool { return d.Severity == diag.SeverityError && !shown[messageOf(d)] })
	return plans.Outside{Drifted: len(drifted), Errors: len(others)}
}
