package merge

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/specialtopics"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file has the advice for declaring the live values of an existing object, such as a topic.

// adopts reports whether the pull request adds the block of a topic that already exists.
func (r *reviewer) adopts(topic string) bool {
	return r.base.Topic(topic) == nil && r.head.Topic(topic) != nil && r.live.Topic(topic) != nil
}

// adviseToDeclareLive says how a new block gets the live value of a key. An import without -topic would also revert the
// other merges that are not applied yet. So only the first import gets that command, since it has none to lose.
func (r *reviewer) adviseToDeclareLive(d *diag.Diagnostic, key plans.Key) {
	command := phrase.Ballast("import", "-update")
	switch topic := topicOf(key); {
	case len(r.base.Topics) == 0:
	case topic != "":
		command = command.With("-topic", topic)
	default:
		live, _ := r.live.ValuesOf(entityOf(key))
		if value, isSet := live[key.Item]; isSet {
			d.Detail += fmt.Sprintf("\nTo keep the live value, set %s to %q in the new block.", key.Item, value)
		} else {
			d.Detail += fmt.Sprintf("\nTo keep the live value, remove %s from the new block.", key.Item)
		}
		return
	}
	keep := diag.Remedy{Purpose: "To declare the live values, run this on this branch", Command: command}
	d.Remedies = slices.Insert(d.Remedies, 0, keep)
}

// warnOfOmittedConfigs warns of each new block that lacks some overrides of its existing topic.
func (r *reviewer) warnOfOmittedConfigs(changes []*change) {
	for _, c := range changes {
		name := topicOf(c.Key)
		if c.Field != plans.FieldExists || !r.adopts(name) || specialtopics.IsKafkasOwn(name) {
			continue
		}
		if lines := r.omittedLines(name); len(lines) > 0 {
			d := topicWarning(name, "configs_omitted", fmt.Sprintf("Topic %q has configs that its new block omits", name),
				omittedAdvice(lines))
			r.report(c.Key, d)
		}
	}
}

// warnOfOmittedACLs warns of the live ACLs that a principal block begins to manage, but does not declare.
func (r *reviewer) warnOfOmittedACLs() {
	wasManaged := map[state.ACL]bool{}
	for _, a := range r.base.Access(r.live.ACLs()) {
		maps.Copy(wasManaged, lists.Set(a.Live))
	}
	for _, a := range r.head.Access(r.live.ACLs()) {
		omitted := lists.Filter(a.Surplus(), func(acl state.ACL) bool { return !wasManaged[acl] })
		if len(omitted) > 0 && !a.Broken && r.head.AbsentPrincipal(a.Principal) == nil {
			omitted = config.WithoutImplied(omitted, omitted)
			r.warn("", "configs_omitted", fmt.Sprintf("Principal %q has ACLs that its new block omits", a.Principal),
				"The merge keeps them, but they count as drift, and a plain apply revokes them. To keep them, "+
					"declare them in the block. They are:\n"+strings.Join(lists.Map(omitted, state.ACL.String), "\n"))
		}
	}
}

// warnOfOmittedValues warns of the live values that a new quota or broker_defaults block does not declare.
func (r *reviewer) warnOfOmittedValues() {
	for _, b := range r.head.Values {
		if b.IsLogin() {
			r.checkOmittedPasswords(&b)
			continue
		}
		live, _ := r.live.ValuesOf(b.Entity)
		var lines []string
		for _, name := range slices.Sorted(maps.Keys(live)) {
			_, isDeclared := b.Values[name]
			if !isDeclared && b.Kind().Removes(name) && loweredMinISR(plans.ValueKey(b.Entity, name), r.live) == nil {
				format := "%s = %q"
				if b.Kind().InConfig {
					format = "%q = %q"
				}
				lines = append(lines, fmt.Sprintf(format, name, live[name]))
			}
		}
		if len(lines) > 0 && r.base.ValueBlock(b.Entity) == nil {
			r.warn("", "configs_omitted", "The new block for "+b.Describe()+" omits live values", omittedAdvice(lines))
		}
	}
}

// omittedAdvice returns the detail of a warning about omitted lines.
func omittedAdvice(lines []string) string {
	return "The merge keeps them, but they count as drift, and a plain apply resets them. To keep them, add:\n`" +
		strings.Join(lines, "`\n`") + "`"
}

// omittedLines returns the lines that a topic's block needs so that no plan resets an override.
func (r *reviewer) omittedLines(topic string) (lines []string) {
	block, overrides := r.head.Topic(topic), r.live.Topic(topic).Overrides()
	var invalid []string
	for _, key := range slices.Sorted(maps.Keys(overrides)) {
		_, isDeclared := block.Config[key]
		isFixed := r.live.Topic(topic).Config[key].Fixed || slices.Contains(r.live.NotOffered.ConfigResets, key)
		switch {
		case isDeclared || isFixed || topicconfig.IsForeignKey(key, block.IgnoreConfig):
		case topicconfig.IsClean(key, overrides[key]):
			lines = append(lines, fmt.Sprintf("%q = %q", key, topicconfig.WithUnit(key, overrides[key])))
		default:
			invalid = append(invalid, fmt.Sprintf("%q", key))
		}
	}
	if len(lines) > 0 {
		lines = []string{"config = { " + strings.Join(lines, ", ") + " }"}
	}
	if len(invalid) > 0 {
		lines = append(lines, "ignore_config = ["+strings.Join(invalid, ", ")+"]")
	}
	return lines
}

// changesAdoptedTopic reports whether an edit of a plain plan changes a value that a new block declares. A merge does
// not reset the configs that such a block omits.
func changesAdoptedTopic(e *plans.Edit) bool {
	return e.Config == nil || (e.Config.AfterSource == state.SourceTopic && !e.Config.Pins)
}
