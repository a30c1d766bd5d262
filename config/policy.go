package config

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/gocty"
)

// Policy is a condition that every plan must meet.
type Policy struct {
	Name     string
	Topics   []string // globs of topic names
	Severity Severity // of the diagnostic if the condition is false
	// OfPlan means that the policy looks at the plan only. One evaluation per plan
	// is enough then, and the diagnostic has no topic.
	OfPlan    bool
	Condition string // the text of the expression
	Source    Source `json:"-"`

	usesEdits bool
	evaluate  func(PolicyInput) []Diagnostic
}

// PolicyInput is what the expressions of a policy see. The names in the language
// are the cty tags.
type PolicyInput struct {
	Topic  PolicyTopic  `cty:"topic"`
	Change PolicyChange `cty:"change"`
	Plan   PolicyPlan   `cty:"plan"`
}

// PolicyTopic is a topic as it will be after the plan.
type PolicyTopic struct {
	Name              string            `cty:"name"`
	Team              string            `cty:"team"` // "" if it has none
	Partitions        int               `cty:"partitions"`
	ReplicationFactor int               `cty:"replication_factor"`  // the largest of any partition
	MinInsyncReplicas int               `cty:"min_insync_replicas"` // the effective value
	Keyed             bool              `cty:"keyed"`
	Config            map[string]string `cty:"config"`            // effective values, if known
	ReplicasPerRack   map[string]int    `cty:"replicas_per_rack"` // of all partitions
}

// PolicyChange is what the plan does to the topic.
type PolicyChange struct {
	Action          string   `cty:"action"` // "create", "update", "delete" or "none"
	Bytes           int64    `cty:"bytes"`  // to copy, of the partitions whose size is known
	PartitionsAdded int      `cty:"partitions_added"`
	ReplicasAdded   int      `cty:"replicas_added"`
	ReplicasRemoved int      `cty:"replicas_removed"`
	LeadersMoved    int      `cty:"leaders_moved"`
	Configs         []string `cty:"configs"` // keys that change
	// The topic before the change. All are zero for a new one.
	PartitionsBefore        int               `cty:"partitions_before"`
	ReplicationFactorBefore int               `cty:"replication_factor_before"`
	ConfigBefore            map[string]string `cty:"config_before"` // effective values, if known
	Risks                   []string          `cty:"risks"`         // codes, as in the plan document
	DeletesRecords          bool              `cty:"deletes_records"`
}

// PolicyPlan is the plan as a whole.
type PolicyPlan struct {
	BytesToCopy     int64 `cty:"bytes_to_copy"`
	Seconds         int64 `cty:"seconds"` // estimated
	TopicsCreate    int   `cty:"topics_create"`
	TopicsUpdate    int   `cty:"topics_update"`
	TopicsDelete    int   `cty:"topics_delete"`
	PartitionsAdded int   `cty:"partitions_added"`
	ReplicasAdded   int   `cty:"replicas_added"`
	ReplicasRemoved int   `cty:"replicas_removed"`
	LeadersMoved    int   `cty:"leaders_moved"`
	ACLsGranted     int   `cty:"acls_granted"`
	ACLsRevoked     int   `cty:"acls_revoked"`
	CordonsChanged  int   `cty:"cordons_changed"`
	LogDirMoves     int   `cty:"log_dir_moves"`

	Edits *PolicyEdits // plan.edits; nil for none
}

// Applies reports whether the policy is about a topic.
func (p *Policy) Applies(topic string) bool { return MatchesAny(p.Topics, topic) }

// Evaluate returns a diagnostic if the condition is false for the topic, or if
// it cannot be evaluated.
func (p *Policy) Evaluate(in PolicyInput) []Diagnostic { return p.evaluate(in) }

// values returns the variables of a policy's expressions.
func (in PolicyInput) values() map[string]cty.Value {
	t, err := gocty.ImpliedType(in)
	if err != nil {
		panic(err) // a field without a tag
	}
	v, err := gocty.ToCtyValue(in, t)
	if err != nil {
		panic(err)
	}
	// Go's nil maps and slices become null, on which lookup and contains would fail.
	v, _ = cty.Transform(v, func(_ cty.Path, v cty.Value) (cty.Value, error) {
		switch t := v.Type(); {
		case v.IsNull() && t.IsMapType():
			return cty.MapValEmpty(t.ElementType()), nil
		case v.IsNull() && t.IsListType():
			return cty.ListValEmpty(t.ElementType()), nil
		}
		return v, nil
	})
	variables := v.AsValueMap()
	setEdits(variables, cty.ListValEmpty(editType))
	return variables
}

// readPolicies reads the policy blocks.
func (l *loader) readPolicies() []Policy {
	var out []Policy
	for _, syntax := range l.unique("policy") {
		b := l.open(syntax, l.ctx)
		p := Policy{Name: syntax.Labels[0], Topics: []string{"*"}, Severity: SeverityError, Source: sourceOf(syntax.DefRange)}
		read(b, "topics", &p.Topics, asTopicGlobs)
		read(b, "severity", &p.Severity, oneOf(SeverityError, SeverityWarning))
		condition := b.expression("condition")
		message := b.expression("error_message")
		if *b.failed || condition == nil || message == nil || !l.checkPolicy(condition, message) {
			continue
		}
		p.Condition = l.text(condition.Range())
		p.OfPlan = !uses(condition, "topic", "change") && !uses(message, "topic", "change")
		p.usesEdits = usesEdits(condition) || usesEdits(message)
		p.evaluate = func(in PolicyInput) []Diagnostic { return l.evaluatePolicy(p, condition, message, in) }
		out = append(out, p)
	}
	slices.SortFunc(out, func(a, b Policy) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// checkPolicy evaluates the expressions of a policy with unknown values. That
// finds most mistakes without a plan.
func (l *loader) checkPolicy(expressions ...hclsyntax.Expression) bool {
	ctx := l.ctx.NewChild()
	ctx.Variables = PolicyInput{}.values()
	for name, v := range ctx.Variables {
		ctx.Variables[name] = cty.UnknownVal(v.Type())
	}
	before := len(l.diagnostics)
	for _, e := range expressions {
		l.value(e, scope{ctx: ctx, allowsUnknown: true})
	}
	return len(l.diagnostics) == before
}

// evaluatePolicy implements Policy.Evaluate.
func (l *loader) evaluatePolicy(p Policy, condition, message hclsyntax.Expression, in PolicyInput) []Diagnostic {
	topic := in.Topic.Name
	if p.OfPlan {
		topic = ""
	}
	ctx := l.ctx.NewChild()
	ctx.Variables = in.values()
	// Each team has its own budget, so that its topics cannot make the policies of others fail.
	outer := *l.budget
	left, known := l.policyBudgets[in.Topic.Team]
	if !known || p.OfPlan {
		left = budget{left: totalBudget}
	}
	*l.budget = budget{left: left.left + policyAllowance, err: left.err} // a policy that cannot be evaluated never passes
	defer func() {
		if !p.OfPlan {
			l.policyBudgets[in.Topic.Team] = *l.budget
		}
		*l.budget = outer
	}()
	if p.usesEdits && in.Plan.Edits != nil {
		l.budget.slack = in.Plan.Edits.addTo(ctx.Variables) // a large drain has more edits than any declared value
		l.budget.left += l.budget.slack
	}
	evaluation := *l // a copy, so that it collects only the diagnostics of this evaluation
	evaluation.findings = findings{}
	if text := evaluation.condition(condition, message, scope{ctx: ctx, topic: topic}); text != "" {
		violation := newDiagnostic(p.Severity, "policy", "Policy "+quote(p.Name), text, condition.Range())
		evaluation.add(violation.about(topic).evaluating(condition, ctx))
	}
	return evaluation.diagnostics
}

// uses reports whether an expression has a variable of one of the names.
func uses(e hclsyntax.Expression, names ...string) bool {
	return slices.ContainsFunc(e.Variables(), func(t hcl.Traversal) bool { return slices.Contains(names, t.RootName()) })
}

// BuiltinPolicies are the switches of the policies that come with ballast.
type BuiltinPolicies struct {
	FewReplicas     bool // fewer than three replicas
	NoSpareReplica  bool // min.insync.replicas is all of the replicas
	BrokerLoad      bool // too many partitions on a broker
	UncleanElection bool // an out-of-sync replica can become leader
}

// readBuiltinPolicies reads the builtin_policies block. All are on unless it
// switches them off.
func (l *loader) readBuiltinPolicies() BuiltinPolicies {
	on := BuiltinPolicies{FewReplicas: true, NoSpareReplica: true, BrokerLoad: true, UncleanElection: true}
	b := l.single("builtin_policies")
	read(b, "few_replicas", &on.FewReplicas, asBool)
	read(b, "no_spare_replica", &on.NoSpareReplica, asBool)
	read(b, "broker_load", &on.BrokerLoad, asBool)
	read(b, "unclean_election", &on.UncleanElection, asBool)
	return on
}
