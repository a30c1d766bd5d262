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

// allRecords is the loss of a topic that is deleted.
const allRecords = "all of its records"

// lossOf describes the records that a change deletes, or returns "" if it deletes none.
func (r *reviewer) lossOf(c *change) string {
	if c.isUnexpectedLoss { // The merge will refuse the change.
		return ""
	}
	// Suppose that somebody has lowered retention.ms by hand, and the change declares that value. The change deletes
	// nothing, so it needs no consent. With consent, the merge would also lower a retention.ms that is raised again
	// after the snapshot. So the loss is shown only with consent.
	hasConsent := r.isAllowed(c)
	if !hasConsent && r.declaresFixByHand(c) {
		return ""
	}
	_, isInValueBlock := c.Address.Entity() // The key is a value or the consent of a block such as broker_defaults.
	switch {
	case isInValueBlock:
		return r.inheritedLoss(c)
	case c.deletesTopic() && r.mayHaveRecords(c):
		return allRecords
	case c.Field == plans.FieldConsent && topicOf(c.Key) != "":
		return r.lossByNewConsent(c)
	case c.setsLimit(): // It sets a config that can delete records, such as retention.ms.
		return r.configLoss(c)
	}
	return ""
}

// mayHaveRecords reports whether the topic that a change deletes can have records at the merge. That is so if:
//   - its absent_topic block gives consent, such as max_bytes. Somebody can still create the topic before the merge.
//   - the base declares the topic.
//   - the snapshot has the topic.
func (r *reviewer) mayHaveRecords(c *change) bool {
	return r.head.givesConsent(topicOf(c.Key)) || c.before.isDeclared() || r.isOfLiveTopic(c)
}

// givesConsent reports whether a topic's declaration has an attribute that allows deleting records.
func (d *declarations) givesConsent(topic string) bool {
	for key := range d.topicValues(topic) {
		if key.Field == plans.FieldConsent {
			return true
		}
	}
	return false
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
	hasBothBlocks := before != nil && after != nil
	if !hasBothBlocks || !c.before.isDeclared() || !c.target.isDeclared() {
		return ""
	}
	transition := r.transition(before, after)
	loss := transition.Loss(c.Item).String()
	mayElectUncleanly := c.Item == state.UncleanElection && !transition.After.Is(c.Item, false)
	if mayElectUncleanly && r.isAllowed(c) { // Partitions can go offline after the snapshot, and the consent covers them.
		return cmp.Or(loss, "the newest records of partitions that are offline at the merge")
	}
	return loss
}

// lossByNewConsent describes the records that can be deleted because a change gives more consent, such as
// allow_data_loss or a higher max_bytes. It returns "" if there are none. Such a change deletes nothing by
// itself, but a pending change of an earlier merge can be waiting for this consent.
//
// A review cannot tell a pending change from one that was applied and then undone by hand. So it can warn needlessly.
func (r *reviewer) lossByNewConsent(c *change) string {
	lowersMaxBytes := c.Item == "max_bytes" && c.target.own.Int() < c.before.own.Int()
	if !c.target.isDeclared() || lowersMaxBytes {
		return ""
	}
	name := topicOf(c.Key)
	live, block := r.live.Topic(name), r.head.Topic(name)
	isDeclaredAbsent := block == nil
	isMissingInBase := r.base.Topic(name) == nil
	mayBeHiddenByErrors := c.oldVersion == nil // A block with errors is missing in the base, too.
	isNewBlock := isMissingInBase && !mayBeHiddenByErrors
	switch {
	case isDeclaredAbsent && live != nil && live.Size().Known:
		return allRecords + " (" + findings.SizeWords(live) + ")"
	case isDeclaredAbsent:
		return allRecords
	case live == nil: // There are no records yet.
		return ""
	case isNewBlock: // No earlier merge can have left a change pending.
		return ""
	}
	return r.pendingConfigLosses(live, block)
}

// pendingConfigLosses describes the records that a live topic loses once it has the configs of its block. It counts
// only the configs that the block's consent allows, and that the review does not list already.
func (r *reviewer) pendingConfigLosses(live *state.Topic, block *config.Topic) string {
	overrides := live.Overrides()
	transition := r.transition(&config.Topic{Name: live.Name, Config: overrides}, block)
	names := slices.Collect(maps.Keys(overrides))
	names = slices.AppendSeq(names, maps.Keys(block.Config))
	var losses []string
	for _, name := range lists.SortedUnique(names) {
		isAllowed := block.AllowDataLoss.Allows(name, plans.ValueIn(block.Config, name))
		isListed := slices.Contains(r.losses[plans.TopicAddress(live.Name)], name)
		if loss := transition.Loss(name); len(loss) > 0 && isAllowed && !isListed {
			losses = append(losses, loss.String())
		}
	}
	return strings.Join(losses, ", and ")
}

// transition returns how a topic's configs change from its old declaration to its new one. Inherited values
// and partitions come from the snapshot.
func (r *reviewer) transition(before, after *config.Topic) plans.ConfigTransition {
	// t is the topic as the old declaration leaves it. Of the live overrides, it keeps those that ballast does not manage.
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
		_, isStillDeclared := after.Config[name]
		if !isStillDeclared && !topicconfig.IsForeignKey(name, after.IgnoreConfig) {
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
			// With SourceDefault, NewConfigTransition would use the snapshot's default. SourceTopic makes it use text.
			return plans.ConfigChange{Name: name, After: &text, AfterSource: state.SourceTopic}
		}
	}
	return plans.ConfigChange{Name: name, AfterSource: state.SourceDefault}
}

// inheritedLoss is lossOf for a block of defaults that topics inherit, such as broker_defaults.
func (r *reviewer) inheritedLoss(c *change) string {
	entity := entityOf(c.Key)
	block := r.head.ValueBlock(entity)
	if block == nil || !entity.Kind().IsInherited() || !c.target.isDeclared() {
		return ""
	}
	if c.Field == plans.FieldConsent {
		return r.pendingDefaultLosses(c, block.AllowDataLoss)
	}
	return r.editedDefaultLoss(c)
}

// editedDefaultLoss describes the records that topics lose because c changes a default. It assumes that the block's
// other edits are applied too.
func (r *reviewer) editedDefaultLoss(c *change) string {
	const withPending = false
	written := r.writtenDefaults(entityOf(c.Key), withPending)
	r.fillInLosses(&written, r.head.consentAt(c.Address))
	for _, v := range written.Values {
		if v.Name == c.Item && len(v.Losses) > 0 {
			return v.LossWords()
		}
	}
	return ""
}

// pendingDefaultLosses describes the records that topics lose because c gives consent. An earlier merge may have left
// a default pending until this consent is given.
func (r *reviewer) pendingDefaultLosses(c *change, consent config.Consent) string {
	const withPending = true
	entity := entityOf(c.Key)
	written := r.writtenDefaults(entity, withPending)
	r.fillInLosses(&written, consent)
	var losses []string
	for _, v := range written.Values {
		isFromEarlierMerge := !r.editsDefault(plans.ValueKey(entity, v.Name))
		if len(v.Losses) > 0 && isFromEarlierMerge && consent.Allows(v.Name, v.After) {
			losses = append(losses, v.LossWords())
		}
	}
	return strings.Join(losses, ", and ")
}

// fillInLosses sets the losses of each written default, for the topics of the snapshot. If a default deletes no
// records of those topics, it can still delete some of a topic that is created before the merge. Such later topics
// count only if the consent allows that default.
func (r *reviewer) fillInLosses(written *plans.ValueChange, consent config.Consent) {
	later := plans.ValueChange{Entity: written.Entity, Values: slices.Clone(written.Values)}
	later.FindInheritingTopics(r.withLaterTopics(), r.plan.Changes)
	written.FindInheritingTopics(r.live, r.plan.Changes)
	for i, v := range written.Values {
		if len(v.Losses) == 0 && consent.Allows(v.Name, v.After) {
			written.Values[i] = later.Values[i]
		}
	}
}

// writtenDefaults returns the defaults that the merge writes. Those are the ones that the pull request edits. If
// withPending is true, they also include the ones that the cluster does not have yet.
//
// The old value of an edited default is the one in the base, because the merge expects to find it in the cluster.
// If the base sets none, the old value is the one in the snapshot.
func (r *reviewer) writtenDefaults(entity state.Entity, withPending bool) plans.ValueChange {
	written := plans.ValueChange{Entity: entity}
	live, _ := r.live.ValuesOf(entity)
	for _, info := range entity.Kind().Keys {
		key := plans.ValueKey(entity, info.Name)
		target, isEdited := r.head.value(key), r.editsDefault(key)
		isWritten := target.isDeclared() && (isEdited || withPending)
		if !isWritten {
			continue
		}
		edit := plans.StepConfig{Name: info.Name, Before: plans.ValueIn(live, info.Name), After: target.own.Text()}
		if inBase := r.base.value(key).own.Text(); isEdited && inBase != nil {
			edit.Before = inBase
		}
		if before, after := edit.Own(); !key.Same(before, after) {
			written.Values = append(written.Values, plans.ValueEdit{StepConfig: edit})
		}
	}
	return written
}

// editsDefault reports whether the pull request sets, changes or removes a default.
func (r *reviewer) editsDefault(key plans.Key) bool {
	isSetOnEitherSide := r.base.value(key).own.Text() != nil || r.head.value(key).own.Text() != nil
	return isSetOnEitherSide && differs(key, r.base, r.head)
}

// withLaterTopics returns the snapshot, with a placeholder for the topics that are created after it was taken.
// The placeholder is an unread topic, because nothing is known about its configs.
func (r *reviewer) withLaterTopics() *state.Snapshot {
	s := *r.live
	s.Unread = append(slices.Clip(s.Unread), state.Unread{What: state.PartTopic, Name: plans.LaterTopics})
	return &s
}

// isAllowed reports whether the head lets the change of a config or a default delete records.
func (r *reviewer) isAllowed(c *change) bool {
	return r.head.consentAt(c.Address).Allows(c.Item, c.target.own.Text())
}

// declaresFixByHand reports whether a change only declares a value that somebody has already set by hand.
//
// That is certain only if the base's value was applied before the snapshot was taken. Suppose that the snapshot shows a
// retention of 1 day, and a later merge has raised it to 7 days. A change back to 1 day matches the snapshot, but
// deletes records.
func (r *reviewer) declaresFixByHand(c *change) bool {
	matchesSnapshot := c.verdict == done
	if !c.setsLimit() || !matchesSnapshot {
		return false
	}
	if c.Field == plans.FieldConfig && !r.isOfLiveTopic(c) {
		return false
	}
	applied := r.applied()
	wasBaseValueApplied := applied != nil && !differs(c.Key, applied, r.base)
	return wasBaseValueApplied
}

// checkConsent adds an error to the plan for each config or default that deletes records without consent. It
// warns if the base already had the line that gives the consent.
func (r *reviewer) checkConsent() {
	losing := lists.Filter(r.plan.Review.Keys, func(k plans.KeyChange) bool {
		return k.Loss != "" && (k.Field == plans.FieldConfig || k.Field == plans.FieldValue)
	})
	lineInBase, lineInHead := r.base.consentTexts(), r.head.consentTexts()
	for _, keys := range lists.GroupBy(losing, func(k plans.KeyChange) plans.Address { return k.Address }) {
		needed := config.Consent{Values: map[string]*string{}}
		for _, k := range keys {
			needed.Values[k.Item] = r.head.value(k.Key).own.Text()
		}
		address := keys[0].Address
		given := r.head.consentAt(address)
		for _, k := range keys {
			if !given.Allows(k.Item, needed.Values[k.Item]) {
				r.reportMissingConsent(k, needed)
			}
		}
		if !given.Covers(needed) {
			continue
		}
		bothAllowAnyLoss := given.Any && r.base.consentAt(address).Any
		// Compare the texts, not the values: a line with a variable can allow a new value without being edited.
		if bothAllowAnyLoss || lineInBase(address) == lineInHead(address) {
			r.warnOfReusedConsent(address, needed)
		}
	}
}

// warnOfReusedConsent warns that a block deletes records with a consent that the base already had.
func (r *reviewer) warnOfReusedConsent(address plans.Address, needed config.Consent) {
	r.report(consentKey(address), diag.Diagnostic{
		Severity: diag.SeverityWarning,
		Code:     "consent_reused",
		Summary:  "An older allow_data_loss lets " + address.Words() + " delete records",
		Detail:   "This pull request does not add that line.",
		Remedies: []diag.Remedy{{Purpose: "To agree to only this change", In: "its block", Declare: needed.Line()}},
	})
}

// checkUnexpectedLosses adds an error for each change that would unexpectedly delete records, and has no consent.
// The merge refuses such a change as a conflict, so adding consent alone would not help.
func (r *reviewer) checkUnexpectedLosses(changes []*change) {
	const advice = "Declare the live value first. Then change it, with allow_data_loss."
	for _, c := range changes {
		if c.isUnexpectedLoss && !r.isAllowed(c) {
			r.report(c.Key, diag.Diagnostic{
				Severity: diag.SeverityError,
				Code:     "data_loss",
				Summary:  "The merge would not change " + c.Words(),
				Detail:   "In the snapshot, " + c.conflict + ". " + advice,
			})
		}
	}
}

// reportMissingConsent adds the error for a key that deletes records. The argument needed is the consent for all such
// keys of its block.
func (r *reviewer) reportMissingConsent(k plans.KeyChange, needed config.Consent) {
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
	d.Address, d.Topic = string(key.Address), topicOf(key)
	d.File, d.Line = at.File, at.Line
	r.plan.Diagnostics = append(r.plan.Diagnostics, d)
}

// lineOf returns where a config, a plain value or consent is declared.
func (d *declarations) lineOf(key plans.Key) diag.Source {
	t, b := d.Topic(topicOf(key)), d.ValueBlock(entityOf(key))
	switch {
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
	type file struct{ commit, name string }
	textsByLine := map[file]map[int]string{} // Each file is parsed once.
	return func(address plans.Address) string {
		key := consentKey(address)
		var version *Version
		if topic := topicOf(key); topic != "" {
			version = d.versions.ofTopic(topic)
		} else {
			version = d.versions.latest()
		}
		if version == nil {
			return ""
		}
		at := d.lineOf(key)
		f := file{commit: version.Commit, name: at.File}
		if textsByLine[f] == nil {
			textsByLine[f] = version.ConsentTexts(at.File)
		}
		return textsByLine[f][at.Line]
	}
}
