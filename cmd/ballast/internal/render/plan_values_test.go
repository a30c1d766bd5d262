package render

import (
	"slices"
	"testing"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/planner/plans"
	"ballast/state"
)

// planChangingRetention returns a plan that changes the default retention, which the topic "orders" inherits.
func planChangingRetention(losesData bool) *plans.Plan {
	edit := plans.ValueEdit{StepConfig: plans.StepConfig{Name: "log.retention.ms", Before: new("-1"), After: new("86400000")}, Topics: []string{"orders"}}
	if losesData {
		edit.Losses = []plans.InheritedLoss{{Topics: edit.Topics, Loss: plans.RecordLoss{{Rule: plans.LossByAge, To: 86400000}}}}
	}
	return &plans.Plan{Values: []plans.ValueChange{{Entity: state.Entity{Block: "broker_defaults"}, Values: []plans.ValueEdit{edit}}}}
}

func TestEveryFormatWarnsOfADefaultThatDeletesRecords(t *testing.T) {
	const lost = "records older than 1 day in topic"
	for _, losesData := range []bool{true, false} {
		p := planChangingRetention(losesData)
		text, markdown, page := draw(t, p, layout.Options{}), comment(t, p), pageOf(t, p)
		checkShown(t, text, losesData, "This plan deletes data:", "Deletes "+lost, "To allow this", "deletes data from 1 topic")
		checkShown(t, text, true, "inherited by 1 topic: orders", "changes the broker defaults.")
		checkShown(t, markdown, losesData, ": deletes data; change", "To allow this", "deletes "+lost)
		checkShown(t, markdown, !losesData, "inherited by topic")
		checkShown(t, page, losesData, `<h1 class="loss">`, "deletes "+lost)
	}
}

func TestALossThatIsAllowedIsNotCalledRefused(t *testing.T) {
	p := planChangingRetention(true)
	p.Values[0].AllowDataLoss = true
	text := draw(t, p, layout.Options{Quiet: true})
	checkShown(t, text, true, "This cannot be undone.")
	checkShown(t, text, false, "To allow this")
}

func TestValuesAreShownBesideOtherChanges(t *testing.T) {
	p := sample()
	checkShown(t, pageOf(t, p), false, ">Values<")
	p.Values = planChangingRetention(false).Values
	checkShown(t, pageOf(t, p), true, ">Values<", "log.retention.ms")
	inOrder(t, comment(t, p), "inherited by topic", `+ topic "audit"`)
}

func TestManyQuotasAreCountedAndFolded(t *testing.T) {
	quota := plans.ValueChange{
		Entity: state.Entity{Block: "quota", Name: "User:app"},
		Values: []plans.ValueEdit{{StepConfig: plans.StepConfig{Name: "request_percentage", After: new("50")}}},
	}
	p := &plans.Plan{Values: slices.Repeat([]plans.ValueChange{quota}, layout.FoldTopics+2)}
	checkShown(t, draw(t, p, layout.Options{}), true, "2 more blocks", "quotas.")
	checkShown(t, comment(t, p), false, "inherited by")
}

func TestStepsCountQuotasButNotTheBrokerDefaults(t *testing.T) {
	steps := []plans.Step{{Kind: plans.SetValues, Address: "broker_defaults"}, {Kind: plans.SetValues, Address: "quota.User:app"}}
	if got, want := stepsWords(steps), "change broker_defaults, change 1 quota"; got != want {
		t.Errorf("got %+v, want %q", got, want)
	}
}

func TestTheSummaryCountsQuotasButNotTheDefaults(t *testing.T) {
	p := planChangingRetention(false)
	for _, name := range []string{"User:a", "User:b"} {
		p.Values = append(p.Values, plans.ValueChange{Entity: state.Entity{Block: "quota", Name: name}})
	}
	checkShown(t, Changes(p), true, "changes the broker defaults and changes 2 quotas.")
}
