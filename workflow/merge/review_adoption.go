package merge

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config/diag"
	"ballast/config/specialtopics"
	"ballast/config/topicconfig"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file has the advice for declaring the live values of an existing topic. A later pull request can then change it.

// adopts reports whether the pull request adds the block of a topic that already exists.
func (r *reviewer) adopts(topic string) bool {
	return r.base.Topic(topic) == nil && r.head.Topic(topic) != nil && r.live.Topic(topic) != nil
}

// importAgain returns the remedy that writes the live values into the new block of a topic, or into all blocks if
// topic is "". The first import gets one command for all of its blocks, since it has no other edits to lose.
func (r *reviewer) importAgain(topic string) diag.Remedy {
	command := phrase.Ballast("import", "-update")
	if topic != "" && len(r.base.Topics) > 0 {
		command = command.With("-topic", topic)
	}
	return diag.Remedy{Purpose: "To declare the live values, run this on this branch", Command: command}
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
				"The merge keeps them, but they count as drift, and a plain apply resets them. To keep them, add:\n`"+
					strings.Join(lines, "`\n`")+"`")
			r.report(c.Key, d)
		}
	}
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
