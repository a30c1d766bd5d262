package render

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/planner/plans"
	"ballast/state"
)

// planChangingRetention returns a plan that changes the default retention, which the topic "orders" inherits.
func planChangingRetention(losesData bool) *plans.Plan {
	edit := plans.ValueEdit{
		StepConfig: plans.StepConfig{Name: "log.retention.ms", Before: new("-1"), After: new("86400000")},
		Topics:     []string{"orders"},
	}
	if losesData {
		edit.Losses = []plans.InheritedLoss{
			{Topics: edit.Topics, Loss: plans.RecordLoss{{Rule: plans.LossByAge, To: 86400000}}},
		}
	}
	return &plans.Plan{
		Values: []plans.ValueChange{{Entity: state.Entity{Block: "broker_defaults"}, Values: []plans.ValueEdit{edit}}},
	}
}

func TestEveryFormatWarnsOfADefaultThatDeletesRecords(t *testing.T) {
	const lost = "records older than 1 day in topic"
	for _, losesData := range []bool{true, false} {
		t.Run(fmt.Sprintf("losesData=%v", losesData), func(t *testing.T) {
			p := planChangingRetention(losesData)
			text, markdown, page := draw(t, p, layout.Options{}), comment(t, p), pageOf(t, p)
			checkShownIf(t, losesData, text, "This plan deletes data:", "Deletes "+lost, "To allow this",
				"deletes data from 1 topic")
			assert.Contains(t, unwrapped(text), "inherited by 1 topic: orders")
			assert.Contains(t, unwrapped(text), "changes the broker defaults.")
			checkShownIf(t, losesData, markdown, ": deletes data; change", "To allow this", "deletes "+lost)
			checkShownIf(t, !losesData, markdown, "inherited by topic")
			checkShownIf(t, losesData, page, `<h1 class="loss">`, "deletes "+lost)
		})
	}
}

func TestALossThatIsAllowedIsNotCalledRefused(t *testing.T) {
	p := planChangingRetention(true)
	p.Values[0].AllowDataLoss = true
	text := draw(t, p, layout.Options{Quiet: true})
	assert.Contains(t, unwrapped(text), "This cannot be undone.")
	assert.NotContains(t, unwrapped(text), "To allow this")
}

func TestValuesAreShownBesideOtherChanges(t *testing.T) {
	p := sample()
	assert.NotContains(t, pageOf(t, p), ">Values<")
	p.Values = planChangingRetention(false).Values
	assert.Contains(t, pageOf(t, p), ">Values<")
	assert.Contains(t, pageOf(t, p), "log.retention.ms")
	inOrder(t, comment(t, p), "inherited by topic", `+ topic "audit"`)
}

func TestManyQuotasAreCountedAndFolded(t *testing.T) {
	quota := plans.ValueChange{
		Entity: state.Entity{Block: "quota", Name: "User:app"},
		Values: []plans.ValueEdit{{StepConfig: plans.StepConfig{Name: "request_percentage", After: new("50")}}},
	}
	p := &plans.Plan{Values: slices.Repeat([]plans.ValueChange{quota}, layout.FoldTopics+2)}
	shown := unwrapped(draw(t, p, layout.Options{}))
	assert.Contains(t, shown, "2 more blocks")
	assert.Contains(t, shown, "quotas.")
	assert.NotContains(t, unwrapped(comment(t, p)), "inherited by")
}

func TestStepsCountQuotasButNotTheBrokerDefaults(t *testing.T) {
	steps := []plans.Step{
		{Kind: plans.SetValues, Address: "broker_defaults"},
		{Kind: plans.SetValues, Address: "quota.User:app"},
	}
	assert.Equal(t, "change broker_defaults, change 1 quota", stepsWords(steps))
}

func TestTheSummaryCountsQuotasButNotTheDefaults(t *testing.T) {
	p := planChangingRetention(false)
	for _, name := range []string{"User:a", "User:b"} {
		p.Values = append(p.Values, plans.ValueChange{Entity: state.Entity{Block: "quota", Name: name}})
	}
	assert.Contains(t, unwrapped(Changes(p)), "changes the broker defaults and changes 2 quotas.")
}
