package render

import (
	"slices"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file shows the changes of plain values in all formats. A plain value is a setting that is only a key
// with a value, such as a quota or a broker default.
//
// A plan has one ValueChange for each block that changes. That change has one ValueEdit for each key that changes.

// valuesLoseData reports whether the plan deletes records by changing a broker default.
func valuesLoseData(p *plans.Plan) bool {
	return slices.ContainsFunc(p.Values, func(c plans.ValueChange) bool { return c.LosesData() })
}

// valueEditWords returns the old and new value, such as "7 days -> 1 day".
func valueEditWords(c *plans.ValueChange, v *plans.ValueEdit) string {
	before, after := c.Words(v)
	switch {
	case !c.IsLogin():
		return before + " -> " + after
	case v.Before == nil:
		return after + " is set"
	}
	words := after + " replaces " + before
	if v.After == nil {
		words = before + " is deleted"
	}
	if plans.IsForeignPassword(v.Before) {
		words += irreversible
	}
	return words
}

// valueAction returns what happens to the entity of a change.
func valueAction(c *plans.ValueChange) plans.Action {
	switch {
	case c.IsDeleted:
		return plans.Delete
	case c.IsNew:
		return plans.Create
	}
	return plans.Update
}

// blockNoun returns the word with which summaries count the blocks of a type.
func blockNoun(block string) string {
	if block == state.ScramCredentials.Block {
		return "login"
	}
	return block
}

// valueEffectWords says which quota takes effect, or how a changed default affects the topics that inherit it. It
// returns "" if there is nothing to say.
func valueEffectWords(v *plans.ValueEdit) string {
	switch {
	case len(v.Losses) > 0:
		return "deletes " + v.LossWords()
	case len(v.Topics) > 0:
		return "inherited by " + phrase.NounAndList("topic", "%q", v.Topics)
	case v.InEffect != "":
		return inEffectWords(v.InEffect)
	}
	return ""
}

func inEffectWords(limits string) string { return "in effect: " + limits }

// These constants choose which changes writeValues writes.
const (
	destructiveValues    = true
	nonDestructiveValues = false
)

// writeValues writes either the changes of values that delete records, or the other ones.
func writeValues(t *layout.Writer, p *plans.Plan, destructive bool) {
	const valueIndent, effectIndent = "      ", "        "
	list := lists.Filter(p.Values, func(c plans.ValueChange) bool { return c.LosesData() == destructive })
	n := t.ShownCount(len(list), layout.FoldTopics)
	for i := range list[:n] {
		c := &list[i]
		s := actionStyles[valueAction(c)]
		t.Line("  %s %s %s%s", t.Paint(s.colour, s.sign), t.Paint(layout.Bold, c.Entity.Words()), s.verb,
			t.Paint(layout.Dim, sourceSuffix(c.Source.File, c.Source.Line)))
		for j := range c.Values {
			v := &c.Values[j]
			t.Line(valueIndent+"%s: %s", v.Name, valueEditWords(c, v))
			if v.InEffect != "" {
				t.Wrapped(effectIndent, inEffectWords(v.InEffect))
			}
			if len(v.Losses) > 0 {
				t.Painted(layout.BoldRed, effectIndent, effectIndent, "Deletes "+v.LossWords()+". This cannot be undone.")
			}
			if len(v.Topics) > 0 {
				t.Wrapped(effectIndent, "inherited by "+phrase.Count(len(v.Topics), "topic")+": "+t.List(v.Topics))
			}
		}
		if destructive && !c.AllowDataLoss {
			advice := "To allow this, add this line to the block: " + c.NeededConsent().Line()
			t.Painted(layout.BoldRed, valueIndent, valueIndent, advice)
		}
		t.Blank()
	}
	if n < len(list) {
		t.Folded("  ", len(list)-n, "block")
		t.Blank()
	}
}

// valueTable returns a table for the HTML page with one row for each changed value, or no table if there are
// none.
func valueTable(p *plans.Plan) []layout.TitledTable {
	if len(p.Values) == 0 {
		return nil
	}
	rows := layout.NewTable(layout.Left("block"), layout.Left("key"), layout.Left("change"), layout.Left("effect"))
	for e := range p.Edits() {
		blockChange, keyEdit := e.Values, e.Value
		if blockChange == nil {
			continue // The edit is not about a plain value.
		}
		rows.Add(blockChange.Entity.Words(), e.Item, valueEditWords(blockChange, keyEdit), valueEffectWords(keyEdit))
	}
	return []layout.TitledTable{{Title: "Values", Table: rows}}
}
