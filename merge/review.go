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
	"ballast/plans"
	"ballast/state"
)

// Review returns the plan of a pull request: what its merge will do if the cluster is still as in
// the snapshot. The snapshot can be older than the base, so the plan's Review lists every key that
// differs, and conflicts are only likely. Neither configuration can have SharedErrors.
func Review(base, head *config.Loaded, live *state.Snapshot, makePlan Planner) *plans.Plan {
	readable := NewRecall(head.Desired)
	readable.From(base.Desired)
	before, after := declare(base.Desired, live), declare(readable.Desired, live)
	m := &Merge{Live: live}
	var changes []*change
	for _, key := range diff(before, after) {
		changes = append(changes, m.opened(key, before.value(key), after.value(key)))
	}
	judge(changes, after, live)
	r := &reviewer{base: before, head: after, live: live, inheritance: state.NewInheritance(live)}
	for _, c := range changes {
		r.planAnyway(c)
	}
	r.plan = makePlan(desiredFor(changes, after.Desired), scopeOf(unitsOf(changes, after, live)))
	r.plan.Review = &plans.Review{Blocks: config.ChangedBlocks(base, head)}
	r.plan.Diagnostics = append(errorsToReview(base, head), r.plan.Diagnostics...)
	r.listKeys(changes)
	r.warnOfRemovedBlocks(changes)
	r.warnOfNewConsent()
	r.warnOfUnreadableTeams()
	r.checkConsent()
	r.plan.Errored = diag.HasErrors(r.plan.Diagnostics)
	return r.plan
}

// errorsToReview returns the errors that a pull request adds, and all those of the teams whose files
// it changes. An old error could otherwise hide any change of such a team from its reviewers.
func errorsToReview(base, head *config.Loaded) []diag.Diagnostic {
	texts := func(l *config.Loaded, team string) map[string]string {
		all := map[string]string{}
		for _, name := range l.Desired.Files {
			if strings.HasPrefix(name, (&config.Team{Name: team}).Folder()) {
				all[name] = string(l.Text(name))
			}
		}
		return all
	}
	byTeam := map[string][]diag.Diagnostic{}
	for _, d := range base.Diagnostics {
		team := plans.Address(d.Address).Team(head.Desired)
		byTeam[team] = append(byTeam[team], d)
	}
	var excused []diag.Diagnostic
	for team, diags := range byTeam {
		if maps.Equal(texts(base, team), texts(head, team)) {
			excused = append(excused, diags...)
		}
	}
	return NewErrors(excused, head.Diagnostics)
}

// reviewer adds to the plan of a pull request what only the base shows.
type reviewer struct {
	base, head  *declarations
	live        *state.Snapshot
	inheritance *state.Inheritance
	plan        *plans.Plan
}

// planAnyway puts a key into the plan even if the snapshot shows a conflict. The merge
// can find another value, so the reviewer must see the cost, the errors and the loss.
func (r *reviewer) planAnyway(c *change) {
	exists := r.live.Topic(topicOf(c.Key)) != nil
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
	for _, c := range changes {
		isImplicit := whole[c.Address] && c.Field != plans.FieldExists && (c.verdict != writes || r.isNew(c) || c.target.text == "{}")
		isUnknown := cannotRead(r.base.Desired, topicOf(c.Key)) && c.verdict == closes
		if !isImplicit && !isUnknown {
			keys = append(keys, plans.KeyChange{
				Key:      c.Key,
				Before:   r.words(c.Key, c.was),
				After:    r.words(c.Key, c.target),
				Loss:     r.lossOf(c),
				Conflict: c.conflict,
			})
		}
	}
	slices.SortStableFunc(keys, func(a, b plans.KeyChange) int { return cmp.Compare(rank(&a), rank(&b)) })
	r.plan.Review.Keys = keys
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
	name := topicOf(c.Key)
	if c.Field == plans.FieldExists && c.target.text == plans.Absent && (c.was.isDeclared() || !r.isNew(c)) {
		return "all of its records"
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
			changes = append(changes, plans.ConfigChange{Name: name, AfterSource: state.SourceDefault})
		}
	}
	for name, text := range after.Config {
		changes = append(changes, plans.ConfigChange{Name: name, After: &text, AfterSource: state.SourceTopic})
	}
	return plans.NewConfigTransition(t, changes, r.inheritance)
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

func (r *reviewer) warnOfRemovedBlocks(changes []*change) {
	for _, c := range changes {
		if name := topicOf(c.Key); c.Field == plans.FieldExists && !c.target.isDeclared() && !r.isNew(c) {
			r.warn(name, "no_longer_declared", fmt.Sprintf("Topic %q is no longer declared, stays in the cluster", name),
				"To delete it, declare it with an absent_topic block.")
		}
	}
}

// warnOfNewConsent names topics that get allow_data_loss for no loss of this pull request. An
// earlier merge can wait for just that.
func (r *reviewer) warnOfNewConsent() {
	loses := map[string]bool{}
	for _, k := range r.plan.Review.Keys {
		loses[topicOf(k.Key)] = loses[topicOf(k.Key)] || k.Loss != ""
	}
	for i := range r.head.Topics {
		t := &r.head.Topics[i]
		if before := r.base.Topic(t.Name); t.AllowDataLoss && before != nil && !before.AllowDataLoss && !loses[t.Name] {
			r.warn(t.Name, "consent_added", fmt.Sprintf("Topic %q now allows data loss", t.Name),
				"If an earlier merge waits for that consent, this one deletes records. To see what is pending: ballast drift")
		}
	}
}

func (r *reviewer) warnOfUnreadableTeams() {
	for _, team := range r.base.Teams {
		if team.Broken && !r.head.Desired.IsBrokenTeam(team.Name) {
			r.warn("", "base_unreadable", "The base cannot read the folder of team "+strconv.Quote(team.Name),
				"So this plan compares all of that team with the snapshot. The merge applies only what has changed since the folder "+
					"could last be read, and that includes revocations which are not shown here.")
		}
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
	return plans.Outside{Drifted: len(drifted), Errors: len(NewErrors(p.Diagnostics, drift.Diagnostics))}
}
