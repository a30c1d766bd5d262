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
	"ballast/planner/plans"
	"ballast/state"
)

// PullRequest is the input of `plan -base`, which shows what merging a pull request would do.
type PullRequest struct {
	// Head is the last commit of the pull request. It must have no SharedErrors.
	Head *Version
	// Target is the commit that the pull request is merged into. It can have errors. It is empty if that
	// commit does not have the configuration.
	Target *Version
	// Base is what Head is compared with, as ReadBase returns it. It begins with Target, unless Target is
	// unusable.
	Base Versions
	// Live is a snapshot of the cluster, or nil if there is none yet.
	Live *state.Snapshot
}

// Review returns the plan that merging the pull request would apply, if the cluster is still as in the
// snapshot. The snapshot can be older than the base. So the plan's field Review lists every changed key, even
// one for which the plan has no step. For the same reason, a conflict is only a prediction.
func (pr *PullRequest) Review(makePlan Planner) *plans.Plan {
	live := cmp.Or(pr.Live, &state.Snapshot{})
	m := &Merge{Head: pr.Head, Base: pr.Base, Live: live}
	r := &reviewer{live: live, inheritance: state.NewInheritance(live)}
	r.base, r.head = m.declarations()
	changes := m.newChanges(r.base, r.head)
	judge(changes, r.head, live)
	for _, c := range changes {
		r.planAnyway(c)
		if pr.Live == nil {
			c.conflict = ""
		}
	}
	deferUnreadable(changes, r.head)
	r.plan = skippingStuckTopics(makePlan, live)(desiredFor(changes, &r.head.Desired), scopeOf(unitsOf(changes, r.head, live)))
	r.plan.Review = &plans.Review{Blocks: config.ChangedBlocks(cmp.Or(pr.Base.latest(), pr.Target).Loaded, pr.Head.Loaded)}
	r.plan.Diagnostics = slices.Concat(
		ownErrors(pr.Target, pr.Head), r.plan.Diagnostics, newWarnings(pr.Target, pr.Head, r.plan.Scope, r.plan.Diagnostics))
	r.plan.Diagnostics = append(r.plan.Diagnostics, config.UnusedEdits(pr.Target.Loaded, pr.Head.Loaded)...)
	r.listKeys(changes)
	r.warnOfChanges(changes)
	r.warnOfBase(pr, changes)
	r.checkConsent()
	r.checkValueConsent()
	r.checkSites()
	r.plan.Errored = diag.HasErrors(r.plan.Diagnostics)
	return r.plan
}

// reviewer completes the plan of a pull request. It adds the changed keys, losses and warnings that follow
// from comparing the head with the base instead of with the snapshot.
type reviewer struct {
	base, head  *declarations
	live        *state.Snapshot
	inheritance *state.Inheritance
	plan        *plans.Plan
	// losses lists, per address, the Key.Item of each change that deletes records. listKeys fills it.
	losses map[plans.Address][]string
}

// planAnyway puts a change into the review's plan even if it conflicts or waits according to the snapshot.
// The cluster may have the expected value at the time of the merge, so whoever reviews the pull request must
// see the cost and the errors.
//
// The exception is a conflicting config that can delete records. No merge overwrites the unexpected value,
// so planning from it would show a loss that cannot happen. lossOf uses the value in the base instead.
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

// listKeys fills Review.Keys with the changes that a reviewer should see, the most dangerous first.
func (r *reviewer) listKeys(changes []*change) {
	// This set has the topics whose block is added or removed.
	whole := map[plans.Address]bool{}
	for _, c := range changes {
		whole[c.Address] = whole[c.Address] || c.Field == plans.FieldExists
	}
	var keys []plans.KeyChange
	r.losses = map[plans.Address][]string{}
	for _, c := range changes {
		k := plans.KeyChange{Key: c.Key, Before: r.words(c.Key, c.before), After: r.words(c.Key, c.target), Loss: r.lossOf(c), Conflict: c.conflict}
		if c.isRemovedWithBlock() {
			k.After = formatValue(c.Key, plans.Absent)
		}
		if r.isListed(c, whole[c.Address], k.Loss != "") {
			keys = append(keys, k)
		}
		if k.Loss != "" {
			// isListed and allowedLoss read this list for keys such as allow_data_loss. It is complete by
			// then, because the keys of configs are sorted first.
			r.losses[c.Address] = append(r.losses[c.Address], c.Item)
		}
	}
	slices.SortStableFunc(keys, func(a, b plans.KeyChange) int { return cmp.Compare(rank(&a), rank(&b)) })
	r.plan.Review.Keys = keys
}

// isListed reports whether a change needs its own line in the review. isWhole is true if the block of its
// topic is added or removed. The argument loses is true if the change deletes records.
func (r *reviewer) isListed(c *change, isWhole, loses bool) bool {
	switch {
	case c.Field == plans.FieldConsent:
		isImplicit := isWhole || (c.Item == allowDataLoss && len(r.losses[c.Address]) > 0)
		return !isImplicit || (loses && (c.oldVersion == nil || c.Item == allowDataLoss))
	case c.oldVersion == nil && c.verdict == closes:
		return false // The old value is unknown, and the snapshot needs no change.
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
	return formatValue(key, v.text)
}

// rank returns the position of a change in the review: revocations come first, then losses of records,
// then likely conflicts, then the rest.
func rank(k *plans.KeyChange) int {
	return slices.Index([]bool{k.Revokes(), k.Loss != "", k.Conflict != "", true}, true)
}

// lossOf describes the records that a change deletes, or returns "" if it deletes none. It takes the loss
// from the plan if the plan has one. Otherwise it compares the declarations in the base and the head.
func (r *reviewer) lossOf(c *change) string {
	if _, isEntity := c.Address.Entity(); isEntity {
		return r.inheritedLoss(c)
	}
	name := topicOf(c.Key)
	if c.Field == plans.FieldExists && c.target.text == plans.Absent && (c.before.isDeclared() || !r.isNew(c)) {
		return "all of its records"
	}
	if c.Field == plans.FieldConsent && name != "" {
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
	if before == nil || after == nil || !c.before.isDeclared() || !c.target.isDeclared() {
		return ""
	}
	return r.transition(before, after).Loss(c.Item).String()
}

// allowedLoss describes the records that can be deleted because a change gives more consent, such as
// allow_data_loss or a higher max_bytes. It returns "" if there are none. Such a change deletes nothing by
// itself, but a pending change of an earlier merge can be waiting for this consent.
func (r *reviewer) allowedLoss(c *change) string {
	name := topicOf(c.Key)
	live, want := r.live.Topic(name), r.head.Topic(name)
	before, _ := strconv.ParseInt(c.before.text, 10, 64) // Only max_bytes is a number. Other consent parses as 0.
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

// transition returns how a topic's configs change from its old declaration to its new one. Inherited values
// and partitions come from the snapshot.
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

// reset returns the change that removes a topic's own value of a config. If the base declares a broker
// default for it, the topic gets that value, even if the snapshot is older and shows a different default.
func (r *reviewer) reset(name string) plans.ConfigChange {
	key, _ := topicconfig.KnownKey(name)
	if defaults := r.base.ValueBlock(state.Entity{Block: state.BrokerDefaults.Block}); defaults != nil {
		if text, isDeclared := defaults.Values[key.Broker]; isDeclared {
			return plans.ConfigChange{Name: name, After: &text, AfterSource: state.SourceTopic}
		}
	}
	return plans.ConfigChange{Name: name, AfterSource: state.SourceDefault}
}

// checkConsent adds an error to the plan for each topic config that deletes records without
// allow_data_loss.
func (r *reviewer) checkConsent() {
	for _, k := range r.plan.Review.Keys {
		name := topicOf(k.Key)
		t := r.head.Topic(name)
		if k.Loss == "" || k.Field != plans.FieldConfig || (t != nil && t.AllowDataLoss) {
			continue
		}
		d := topicWarning(name, "data_loss", fmt.Sprintf("Topic %q would lose %s", name, k.Loss),
			fmt.Sprintf("The merge would not change %s. If you agree to the loss, add allow_data_loss = true to the topic's block.", k.Item))
		d.Severity = diag.SeverityError
		if t != nil {
			at := t.At("config." + k.Item)
			d.File, d.Line = at.File, at.Line
		}
		r.plan.Diagnostics = append(r.plan.Diagnostics, d)
	}
}

// topicWarning returns a warning about a topic, or about the whole plan if topic is "".
func topicWarning(topic, code, summary, detail string) diag.Diagnostic {
	d := diag.Diagnostic{Severity: diag.SeverityWarning, Code: code, Topic: topic, Summary: summary, Detail: detail}
	if topic != "" {
		d.Address = string(plans.TopicAddress(topic))
	}
	return d
}

func (r *reviewer) warn(topic, code, summary, detail string) {
	r.plan.Diagnostics = append(r.plan.Diagnostics, topicWarning(topic, code, summary, detail))
}

// warnOfChanges warns of changes that do less than a reviewer might expect, such as removing a topic's
// block, which does not delete the topic.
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

// warnOfBase warns if some part of the head was not compared with the target commit, and says what it was
// compared with instead.
func (r *reviewer) warnOfBase(pr *PullRequest, changes []*change) {
	const withSnapshot = "The snapshot names no applied commit that can, so this review compares with the snapshot. " +
		"Removals are not shown: the merge can also revoke ACLs and reset configs."
	var commits []string
	for _, c := range changes {
		if c.oldVersion != nil && c.oldVersion != pr.Target {
			commits = append(commits, c.oldVersion.Commit)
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

// Outside counts the drifted addresses and the errors that the plan p leaves alone. The argument drift is a
// plan for the whole configuration.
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
