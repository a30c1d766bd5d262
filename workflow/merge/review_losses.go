package merge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
)

// This file finds the records that merging a pull request can delete, and checks the consent for them. The
// cluster can change between the snapshot and the merge. So if a block gives consent, the review shows every
// loss that the merge could then cause. losses.go prevents all other losses.

// lossOf describes the records that a change deletes, or returns "" if it deletes none.
func (r *reviewer) lossOf(c *change) string {
	switch _, isEntity := c.Address.Entity(); {
	case c.isUnexpectedLoss, !r.isAllowed(c) && r.recordsFixByHand(c):
		return ""
	case isEntity:
		return r.inheritedLoss(c)
	case c.Field == plans.FieldExists && c.target.own == plans.Absent && r.mayHaveRecords(c):
		return "all of its records"
	case c.Field == plans.FieldConsent && topicOf(c.Key) != "":
		return r.allowedLoss(c)
	case c.setsLimit():
		return r.configLoss(c)
	}
	return ""
}

// mayHaveRecords reports whether the topic that a change deletes can have records. A topic that is in neither
// the base nor the snapshot can still be created before the merge. Such a topic counts if its block has
// consent such as max_bytes.
func (r *reviewer) mayHaveRecords(c *change) bool {
	for key := range r.head.topicValues(topicOf(c.Key)) {
		if key.Field == plans.FieldConsent {
			return true
		}
	}
	return c.before.isDeclared() || !r.isNew(c)
}

// configLoss is lossOf for a topic's config. It takes the loss from the plan if the plan has one. Otherwise it
// compares the declarations in the base and the head.
func (r *reviewer) configLoss(c *change) string {
	name := topicOf(c.Key)
	if planned := r.plan.ChangeOf(name); planned != nil {
		if k := planned.Changed(c.Item); k != nil && k.LosesData() {
			return k.DataLoss
		}
	}
	before, after := r.base.Topic(name), r.head.Topic(name)
	if before == nil || after == nil || !c.before.isDeclared() || !c.target.isDeclared() {
		return ""
	}
	transition := r.transition(before, after)
	loss := transition.Loss(c.Item).String()
	if c.Item == state.UncleanElection && r.isAllowed(c) && !transition.After.Is(c.Item, false) {
		return cmp.Or(loss, "the newest records of partitions that are offline at the merge")
	}
	return loss
}

// allowedLoss describes the records that can be deleted because a change gives more consent, such as
// allow_data_loss or a higher max_bytes. It returns "" if there are none. Such a change deletes nothing by
// itself, but a pending change of an earlier merge can be waiting for this consent.
// Somebody may instead have undone that change by hand. A review cannot tell, so its warning can be needless.
func (r *reviewer) allowedLoss(c *change) string {
	name := topicOf(c.Key)
	live, want := r.live.Topic(name), r.head.Topic(name)
	before, after := c.before.own.Int(), c.target.own.Int() // Only max_bytes is a number. Other consent gives 0.
	switch {
	case !c.target.isDeclared(), after < before:
		return ""
	case want == nil && live != nil && live.Size().Known:
		return "all of its records (" + findings.SizeWords(live) + ")"
	case want == nil:
		return "all of its records"
	case live == nil, r.base.Topic(name) == nil && c.oldVersion != nil: // A new block has no pending changes.
		return ""
	}
	transition := r.transition(&config.Topic{Name: name, Config: live.Overrides()}, want)
	var losses []string
	for _, key := range lists.SortedUnique(slices.AppendSeq(slices.Collect(maps.Keys(want.Config)), maps.Keys(live.Overrides()))) {
		isAllowed := want.AllowDataLoss.Allows(key, plans.ValueIn(want.Config, key))
		if loss := transition.Loss(key); len(loss) > 0 && isAllowed && !slices.Contains(r.losses[c.Address], key) {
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

// inheritedLoss describes the records that topics lose because they inherit a changed default, or returns "".
// The change c is about either a plain value or allow_data_loss in its block.
//
// If c is about a value, the result is the loss from that value, with the block's other changes also applied.
// The old value is the one in the base, because the merge expects to find it in the cluster. If the base sets
// none, the old value is the one in the snapshot.
//
// If c adds allow_data_loss, the result is the loss from the values that the pull request does not edit, but
// that the cluster does not have yet. An earlier merge may have left them pending until this consent is given.
func (r *reviewer) inheritedLoss(c *change) string {
	e := entityOf(c.Key)
	b := r.head.ValueBlock(e)
	if b == nil || !e.Kind().IsInherited() || !c.target.isDeclared() {
		return ""
	}
	live, _ := r.live.ValuesOf(e)
	merged := plans.ValueChange{Entity: e}
	isChanged := map[string]bool{}
	for _, k := range e.Kind().Keys {
		key := plans.ValueKey(e, k.Name)
		was, target := r.base.value(key), r.head.value(key)
		v := plans.StepConfig{Name: k.Name, Before: plans.ValueIn(live, k.Name), After: target.own.Text()}
		isChanged[k.Name] = (was.own.Text() != nil || v.After != nil) && differs(key, r.base, r.head)
		if isChanged[k.Name] && was.own.Text() != nil {
			v.Before = was.own.Text()
		}
		if target.isDeclared() && (isChanged[k.Name] || c.Field == plans.FieldConsent) && !config.SameValue(&k, v.Before, v.After) {
			merged.Values = append(merged.Values, plans.ValueEdit{StepConfig: v})
		}
	}
	merged.FindInheritingTopics(r.live, r.plan.Changes)
	if !merged.LosesData() && r.isAllowed(c) {
		merged.FindInheritingTopics(r.withLaterTopics(), r.plan.Changes)
	}
	counted := lists.Filter(merged.Values, func(v plans.ValueEdit) bool {
		isReleased := c.Field == plans.FieldConsent && !isChanged[v.Name] && b.AllowDataLoss.Allows(v.Name, v.After)
		return len(v.Losses) > 0 && (v.Name == c.Item || isReleased)
	})
	return strings.Join(lists.Map(counted, func(v plans.ValueEdit) string { return v.LossWords() }), ", and ")
}

// withLaterTopics returns the snapshot, with a placeholder for the topics that are created after it was taken.
func (r *reviewer) withLaterTopics() *state.Snapshot {
	s := *r.live
	s.Unread = append(slices.Clip(s.Unread), state.Unread{What: state.PartTopic, Name: plans.LaterTopics})
	return &s
}

// isAllowed reports whether the head lets the change of a config or a default delete records.
func (r *reviewer) isAllowed(c *change) bool {
	return r.head.consentAt(c.Address).Allows(c.Item, c.target.own.Text())
}

// recordsFixByHand reports whether a change only declares a value that somebody has already set by hand. The
// old declaration must have been applied before the snapshot was taken. Otherwise the change could be a
// revert to the older value that the snapshot still shows.
func (r *reviewer) recordsFixByHand(c *change) bool {
	if !c.setsLimit() || c.verdict != done {
		return false
	}
	if c.Field == plans.FieldConfig && r.isNew(c) {
		return false
	}
	applied := r.applied()
	return applied != nil && !differs(c.Key, applied, r.base)
}

// checkConsent adds an error to the plan for each config or default that deletes records without consent. It
// warns if the base already had the line that gives the consent. If that line uses a variable, it can allow a
// new value without being edited.
func (r *reviewer) checkConsent() {
	losing := lists.Filter(r.plan.Review.Keys, func(k plans.KeyChange) bool {
		return k.Loss != "" && (k.Field == plans.FieldConfig || k.Field == plans.FieldValue)
	})
	before, after := r.base.consentTexts(), r.head.consentTexts()
	for _, keys := range lists.GroupBy(losing, func(k plans.KeyChange) plans.Address { return k.Address }) {
		needed := config.Consent{Values: map[string]*string{}}
		for _, k := range keys {
			needed.Values[k.Item] = r.head.value(k.Key).own.Text()
		}
		address := keys[0].Address
		given := r.head.consentAt(address)
		for _, k := range keys {
			if !given.Allows(k.Item, needed.Values[k.Item]) {
				r.refuseLoss(k, needed)
			}
		}
		if given.Covers(needed) && (before(address) == after(address) || (given.Any && r.base.consentAt(address).Any)) {
			r.report(consentKey(address), diag.Diagnostic{
				Severity: diag.SeverityWarning,
				Code:     "consent_reused",
				Summary:  "An older allow_data_loss lets " + address.Words() + " delete records",
				Detail:   "This pull request does not add that line.",
				Remedies: []diag.Remedy{{Purpose: "To agree to only this change", In: "its block", Declare: needed.Line()}},
			})
		}
	}
}

// checkUnexpectedLosses adds an error for each change that conflicts because it would delete records, and has no
// consent either. Its author did not know of the loss, and consent alone would not help.
func (r *reviewer) checkUnexpectedLosses(changes []*change) {
	for _, c := range changes {
		if c.isUnexpectedLoss && !r.isAllowed(c) {
			r.report(c.Key, diag.Diagnostic{
				Severity: diag.SeverityError,
				Code:     "data_loss",
				Summary:  "The merge would not change " + c.Words(),
				Detail:   "In the snapshot, " + c.conflict + ". Declare the live value first. Then change it, with allow_data_loss.",
			})
		}
	}
}

// refuseLoss adds the error for a key that deletes records. needed is the consent for all such keys of its block.
func (r *reviewer) refuseLoss(k plans.KeyChange, needed config.Consent) {
	summary := fmt.Sprintf("%s would delete %s", k.Item, k.Loss)
	if name := topicOf(k.Key); name != "" {
		summary = fmt.Sprintf("Topic %q would lose %s", name, k.Loss)
	}
	r.report(k.Key, diag.Diagnostic{
		Severity: diag.SeverityError,
		Code:     "data_loss",
		Summary:  summary,
		Detail:   "The merge would not change " + k.Item + ".",
		Remedies: []diag.Remedy{{Purpose: "If you agree to the loss", In: "its block", Declare: needed.Line()}},
	})
}

// report adds a diagnostic at the line that declares a key.
func (r *reviewer) report(key plans.Key, d diag.Diagnostic) {
	at := r.head.lineOf(key)
	d.Address, d.Topic, d.File, d.Line = string(key.Address), topicOf(key), at.File, at.Line
	r.plan.Diagnostics = append(r.plan.Diagnostics, d)
}

// lineOf returns where a config, a plain value or consent is declared.
func (d *declarations) lineOf(key plans.Key) diag.Source {
	switch t, b := d.Topic(topicOf(key)), d.ValueBlock(entityOf(key)); {
	case t != nil && key.Field == plans.FieldConfig:
		return t.At("config." + key.Item)
	case t != nil:
		return t.At(key.Item)
	case b != nil:
		return b.At(key.Item)
	}
	return diag.Source{}
}

// consentTexts returns a function that gives the source text of a block's allow_data_loss, or "".
func (d *declarations) consentTexts() func(plans.Address) string {
	byFile := map[[2]string]map[int]string{}
	return func(address plans.Address) string {
		v, at := d.source(consentKey(address), value{}), d.lineOf(consentKey(address))
		if v == nil {
			return ""
		}
		file := [2]string{v.Commit, at.File}
		if byFile[file] == nil {
			byFile[file] = v.ConsentTexts(at.File)
		}
		return byFile[file][at.Line]
	}
}
