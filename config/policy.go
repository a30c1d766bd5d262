package config

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/config/internal/budget"
	"ballast/internal/phrase"
	"ballast/internal/wildcard"
)

// Policy is a condition that every plan must meet.
type Policy struct {
	Name     string
	Topics   []string      // globs of topic names
	Severity diag.Severity // applies if the condition is false
	// OfPlan means that the policy looks at the plan only. One evaluation per plan
	// is enough then, and the diagnostic has no topic.
	OfPlan    bool
	Condition string      // the text of the expression
	Source    diag.Source `json:"-"`

	usesEdits bool
	evaluate  func(PolicyInput) []diag.Diagnostic
}

// Applies reports whether the policy is about a topic.
func (p *Policy) Applies(topic string) bool { return wildcard.MatchAny(p.Topics, topic) }

// Evaluate returns a diagnostic if the condition is false for the topic, or if
// it cannot be evaluated.
func (p *Policy) Evaluate(in PolicyInput) []diag.Diagnostic { return p.evaluate(in) }

// readPolicies reads the policy blocks.
func (l *loader) readPolicies() []Policy {
	var out []Policy
	for _, syntax := range l.unique("policy") {
		b := l.open(syntax, l.ctx)
		p := Policy{Name: syntax.Labels[0], Topics: []string{"*"}, Severity: diag.SeverityError, Source: sourceOf(syntax.DefRange)}
		read(b, "topics", &p.Topics, asTopicGlobs)
		read(b, "severity", &p.Severity, asOneOf(diag.SeverityError, diag.SeverityWarning))
		condition := b.expression("condition")
		message := b.expression("error_message")
		if *b.failed || condition == nil || message == nil || !l.checkPolicy(condition, message) {
			continue
		}
		p.Condition = l.text(condition.Range())
		p.OfPlan = !uses(condition, "topic", "change") && !uses(message, "topic", "change")
		p.usesEdits = usesEdits(condition) || usesEdits(message)
		p.evaluate = func(in PolicyInput) []diag.Diagnostic { return l.evaluatePolicy(p, condition, message, in) }
		out = append(out, p)
	}
	slices.SortFunc(out, func(a, b Policy) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// checkPolicy evaluates the expressions of a policy with unknown values. That
// finds most mistakes without a plan.
func (l *loader) checkPolicy(expressions ...hclsyntax.Expression) bool {
	ctx := l.ctx.NewChild()
	ctx.Variables = PolicyInput{}.Values()
	for name, v := range ctx.Variables {
		ctx.Variables[name] = cty.UnknownVal(v.Type())
	}
	before := len(l.All)
	for _, e := range expressions {
		l.value(e, scope{ctx: ctx, allowsUnknown: true})
	}
	return len(l.All) == before
}

// evaluatePolicy implements Policy.Evaluate.
func (l *loader) evaluatePolicy(p Policy, condition, message hclsyntax.Expression, in PolicyInput) []diag.Diagnostic {
	topic := in.Topic.Name
	if p.OfPlan {
		topic = ""
	}
	ctx := l.ctx.NewChild()
	ctx.Variables = in.Values()
	// Each team has its own budget, so that its topics cannot make the policies of others fail.
	outer := *l.budget
	left, known := l.policyBudgets[in.Topic.Team]
	if !known || p.OfPlan {
		left = budget.Budget{Left: budget.Total}
	}
	*l.budget = budget.Budget{Left: left.Left + budget.PolicyAllowance, Err: left.Err} // a policy that cannot be evaluated never passes
	defer func() {
		if !p.OfPlan {
			l.policyBudgets[in.Topic.Team] = *l.budget
		}
		*l.budget = outer
	}()
	if p.usesEdits && in.Plan.Edits != nil {
		l.budget.Slack = in.Plan.Edits.AddTo(ctx.Variables) // a large drain has more edits than any declared value
		l.budget.Left += l.budget.Slack
	}
	evaluation := *l // a copy, so that it collects only the diagnostics of this evaluation
	evaluation.Set = diag.Set{}
	if text := evaluation.condition(condition, message, scope{ctx: ctx, topic: topic}); text != "" {
		violation := diag.New(p.Severity, "policy", "Policy "+phrase.Quote(p.Name), text, condition.Range())
		evaluation.add(violation.About(topic).Evaluating(condition, ctx))
	}
	return evaluation.All
}

// uses reports whether an expression has a variable of one of the names.
func uses(e hclsyntax.Expression, names ...string) bool {
	return slices.ContainsFunc(e.Variables(), func(t hcl.Traversal) bool { return slices.Contains(names, t.RootName()) })
}
