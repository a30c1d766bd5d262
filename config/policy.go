package config

import (
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"ballast/config/diag"
	"ballast/config/internal/budget"
	"ballast/internal/phrase"
	"ballast/internal/wildcard"
)

// Policy is a policy block: a condition that every plan must meet. Load only checks its expressions. The
// planner calls Evaluate once the changes are known.
type Policy struct {
	Name string
	// Topics has globs of the topic names that the policy applies to.
	Topics []string
	// Severity says whether a false condition is an error or a warning.
	Severity diag.Severity
	// OfPlan means that the policy uses neither of the variables "topic" and "change". It is then
	// evaluated once per plan, and its diagnostic names no topic.
	OfPlan bool
	// Condition is the source text of the expression.
	Condition string
	Source    diag.Source `json:"-"`

	// usesEdits is true if the condition or the message can read plan.edits.
	usesEdits bool
	reads     []policyRead
	evaluate  func(PolicyInput) []diag.Diagnostic
}

// Policy returns the policy with the given name, or nil.
func (d *Desired) Policy(name string) *Policy {
	if i := slices.IndexFunc(d.Policies, func(p Policy) bool { return p.Name == name }); i >= 0 {
		return &d.Policies[i]
	}
	return nil
}

// Applies reports whether the policy is about a topic.
func (p *Policy) Applies(topic string) bool { return wildcard.MatchAny(p.Topics, topic) }

// Evaluate returns a diagnostic if the condition is false for the topic, or if
// it cannot be evaluated. All policies of a configuration share their budgets, so calls must not be concurrent.
func (p *Policy) Evaluate(in PolicyInput) []diag.Diagnostic { return p.evaluate(in) }

// readPolicies reads the policy blocks.
func (l *loader) readPolicies() []Policy {
	var out []Policy
	for _, syntax := range l.uniqueBlocks("policy") {
		b := l.open(syntax, l.ctx)
		p := Policy{
			Name:     syntax.Labels[0],
			Topics:   []string{"*"},
			Severity: diag.SeverityError,
			Source:   sourceOf(syntax.DefRange),
		}
		read(b, "topics", &p.Topics, asTopicGlobs)
		read(b, "severity", &p.Severity, asOneOf(diag.SeverityError, diag.SeverityWarning))
		condition := b.expression("condition")
		message := b.expression("error_message")
		if *b.failed || condition == nil || message == nil {
			continue
		}
		if !l.checkPolicy(condition, message) {
			continue
		}
		p.Condition = l.text(condition.Range())
		p.OfPlan = !usesVariable(condition, "topic", "change") && !usesVariable(message, "topic", "change")
		p.usesEdits = usesEdits(condition) || usesEdits(message)
		p.reads = l.readsOf(condition)
		p.evaluate = func(in PolicyInput) []diag.Diagnostic { return l.evaluatePolicy(p, condition, message, in) }
		out = append(out, p)
	}
	slices.SortFunc(out, func(a, b Policy) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// checkPolicy evaluates the expressions of a policy with unknown values. That
// finds most mistakes without a plan. It returns false after a mistake, so
// that no plan reports it again.
func (l *loader) checkPolicy(condition, message hclsyntax.Expression) bool {
	ctx := l.ctx.NewChild()
	ctx.Variables = unknownPolicyValues()
	before := len(l.All)
	within := scope{ctx: ctx, allowsUnknown: true}
	// Each of these calls adds the mistakes that it finds to l.All. Their results are not needed.
	l.isFalse(condition, within)
	l.evaluate(message, within)
	l.checkPolicyWords(condition)
	l.checkPolicyWords(message)
	return len(l.All) == before
}

// evaluatePolicy implements Policy.Evaluate.
func (l *loader) evaluatePolicy(p Policy, condition, message hclsyntax.Expression, in PolicyInput) []diag.Diagnostic {
	topic := in.Topic.Name
	if p.OfPlan {
		topic = ""
	}
	ctx := l.ctx.NewChild()
	ctx.Variables = in.variables()
	restoreBudget := l.usePolicyBudget(p, in.Topic.Team)
	defer restoreBudget()
	if p.usesEdits && in.Plan.Edits != nil {
		// Raise the limits in proportion to the length of plan.edits. A large drain can have more
		// edits than the usual limits allow.
		allowance := in.Plan.Edits.addTo(ctx.Variables)
		l.budget.Slack = allowance // This raises the limit for a single value.
		l.budget.Left += allowance
	}
	// Use a copy of the loader with no diagnostics, so that evaluation.All gets only those of this evaluation.
	// The copy still spends l.budget.
	evaluation := *l
	evaluation.Set = diag.Set{}
	isWithoutCluster := in.declared != nil // Only the values that the files declare are known then.
	within := scope{ctx: ctx, topic: topic, allowsUnknown: isWithoutCluster}
	if whyFalse := evaluation.evaluateCondition(condition, message, within); whyFalse != "" {
		summary := "Policy " + phrase.Quote(p.Name)
		if topic != "" {
			summary += " fails for topic " + strconv.Quote(topic)
		}
		violation := diag.New(p.Severity, "policy", summary, whyFalse, condition.Range())
		evaluation.add(violation.About(topic).Evaluating(condition, ctx))
	}
	return evaluation.All
}

// usePolicyBudget replaces l.budget for one evaluation of a policy, and returns a function that restores it.
//
// A policy about the whole plan gets a fresh budget. Other policies spend the budget of the topic's team, so that
// one team's topics cannot make policies fail for other teams. Each evaluation adds budget.PolicyAllowance.
func (l *loader) usePolicyBudget(p Policy, team string) (restore func()) {
	original := *l.budget
	available, teamHasBudget := l.policyBudgets[team]
	if p.OfPlan || !teamHasBudget {
		available = budget.Budget{Left: budget.Total}
	}
	// An exhausted budget stays exhausted, so that a policy that cannot be evaluated never passes.
	*l.budget = budget.Budget{Left: available.Left + budget.PolicyAllowance, Err: available.Err}
	return func() {
		if !p.OfPlan {
			l.policyBudgets[team] = *l.budget
		}
		*l.budget = original
	}
}

// usesVariable reports whether an expression refers to one of the named top-level variables, such as "each".
func usesVariable(e hclsyntax.Expression, names ...string) bool {
	return slices.ContainsFunc(e.Variables(), func(t hcl.Traversal) bool { return slices.Contains(names, t.RootName()) })
}
