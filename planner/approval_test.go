package planner_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"ballast/config"
	"ballast/planner"
	"ballast/plans"
	"ballast/state"
)

// refused returns the parts of a plan that need review, given those that were approved.
func refused(now *plans.Plan, reviewed ...*plans.Plan) []string {
	open := map[plans.Address]int64{}
	for address := range now.Requests() {
		open[address] = 0
	}
	approved := plans.NewApproved()
	for _, p := range reviewed {
		approved.Add(p, open)
	}
	var out []string
	for _, texts := range approved.Exceeded(now) {
		out = append(out, texts...)
	}
	slices.Sort(out)
	return out
}

func drawPlan(t *rapid.T) (*config.Desired, *state.Snapshot, *plans.Plan) {
	s := drawCluster(t)
	d := drawDesired(t, s)
	return d, s, planner.Make(d, s, planner.Options{})
}

func TestAnApprovedPlanStaysApprovedWhileItIsApplied(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := ended(withOnlyReplicasOnDisks(drawCluster(t)))
		d := drawDesired(t, s)
		approved := planner.Make(d, s, planner.Options{})
		for i := 0; ; i++ {
			now := planner.Make(d, s, planner.Options{})
			// A step can override the only value that showed what topics inherit. Unknown needs a review.
			texts := slices.DeleteFunc(refused(now, approved), func(text string) bool { return strings.Contains(text, "an unknown number of records") })
			if len(texts) > 0 && !now.Errored {
				t.Fatalf("after %d of %d steps: %s", i, len(approved.Steps), strings.Join(texts, "\n"))
			}
			if i == len(approved.Steps) {
				return
			}
			s = planner.Replay(s, approved.Steps[i])
		}
	})
}

// Somebody else's topic arrives between the review and the deploy, so that new
// replicas go to other brokers.
func TestOnlyPlacementMayDiffer(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawCluster(t)
		d := drawDesired(t, s)
		d.Unmanaged.Replicas = config.UnmanagedKeep
		for i := range s.Brokers {
			s.Brokers[i].LogDirs = nil // on a full disk, another placement can make room for a copy that needs a review
		}
		approved := planner.Make(d, s, planner.Options{})
		later := *s
		later.Topics = append(slices.Clone(s.Topics), state.Topic{Name: "zz", Config: map[string]state.ConfigValue{}})
		for i := range rapid.IntRange(1, 9).Draw(t, "partitions of another topic") {
			p := drawPartition(t, s, int32(i))
			p.Adding, p.Removing = nil, nil
			if s.Broker(p.Replicas[0]) == nil { // the topic adds load, not a broker that is down
				p.Replicas = on(0)
				p.ISR = on(0)
				p.Leader = 0
			}
			later.Topics[len(s.Topics)].Partitions = append(later.Topics[len(s.Topics)].Partitions, p)
		}
		now := planner.Make(d, &later, planner.Options{})
		texts := slices.DeleteFunc(refused(now, approved), func(text string) bool { return losesIgnoredRack(d, text) })
		if len(texts) > 0 && !now.Errored {
			t.Fatal(strings.Join(texts, "\n"))
		}
	})
}

// losesIgnoredRack reports whether a refusal is about fewer racks for a topic with rack_spread = "none".
// Other brokers can mean that, and it rightly needs a review.
func losesIgnoredRack(d *config.Desired, refusal string) bool {
	return strings.Contains(refusal, "will span fewer racks") && slices.ContainsFunc(d.Topics, func(t config.Topic) bool {
		return t.Replicas.RackSpread == config.SpreadNone && strings.HasPrefix(refusal, plans.TopicAddress(t.Name).Words())
	})
}

// additions each make a plan do or say one thing more than was approved, most of
// them in one of its changes. They return false if that is impossible.
var additions = map[string]func(p *plans.Plan, c *plans.Change) bool{
	"a topic is created": func(p *plans.Plan, _ *plans.Change) bool {
		p.Changes = append(p.Changes, plans.Change{Topic: "added", Action: plans.Create, Partitions: &plans.BeforeAfter{After: 1}})
		return true
	},
	"a topic is deleted": func(p *plans.Plan, _ *plans.Change) bool {
		p.Changes = append(p.Changes, plans.Change{Topic: "added", Action: plans.Delete})
		return true
	},
	"a deleted topic may hold more": func(_ *plans.Plan, c *plans.Change) bool {
		if c.MaxBytes == nil {
			return false
		}
		*c.MaxBytes++
		return true
	},
	"a deleted topic may have data in tiered storage": func(_ *plans.Plan, c *plans.Change) bool {
		changed := c.Action == plans.Delete && !c.AllowRemote
		c.AllowRemote = changed || c.AllowRemote
		return changed
	},
	"a config is set": func(_ *plans.Plan, c *plans.Change) bool {
		c.Config = append(c.Config, plans.ConfigChange{Name: "segment.ms", After: new("1"), AfterSource: state.SourceTopic})
		return true
	},
	"a config gets another value": func(_ *plans.Plan, c *plans.Change) bool {
		if len(c.Config) == 0 {
			return false
		}
		c.Config[0].After, c.Config[0].AfterSource = new("123"), state.SourceTopic
		return true
	},
	"records are deleted": func(_ *plans.Plan, c *plans.Change) bool {
		c.Config = append(c.Config, plans.ConfigChange{Name: "retention.bytes", After: new("1"), AfterSource: state.SourceTopic, Loss: plans.RecordLoss{{Rule: plans.LossBySize, To: 1}}, DataLoss: "everything"})
		return true
	},
	"partitions are added": func(_ *plans.Plan, c *plans.Change) bool {
		c.Partitions = &plans.BeforeAfter{Before: 1, After: 77}
		return true
	},
	"the replication factor changes": func(_ *plans.Plan, c *plans.Change) bool {
		c.ReplicationFactor = &plans.BeforeAfter{Before: 1, After: 77}
		return true
	},
	"a replica is copied": func(_ *plans.Plan, c *plans.Change) bool {
		c.Assignments = append(c.Assignments, plans.Assignment{Partition: 99, Before: on(1), After: on(1, 2)})
		return c.Action == plans.Update
	},
	"a replica is removed": func(_ *plans.Plan, c *plans.Change) bool {
		c.Assignments = append(c.Assignments, plans.Assignment{Partition: 99, Before: on(1, 2), After: on(1)})
		return c.Action == plans.Update && c.ReplicationFactor == nil
	},
	"more bytes are copied": func(_ *plans.Plan, c *plans.Change) bool {
		for i := range c.Assignments {
			if a := &c.Assignments[i]; a.Bytes != nil && len(a.Causes) == 0 {
				*a.Bytes += 1_000_000
				return true
			}
		}
		return false
	},
	"a placement rule is another": func(_ *plans.Plan, c *plans.Change) bool {
		c.Rules = map[string]string{"replicas.pin": `{"0":[9]}`}
		return slices.ContainsFunc(c.Assignments, func(a plans.Assignment) bool { return len(a.Causes) == 0 })
	},
	"a change has a risk": func(p *plans.Plan, c *plans.Change) bool {
		c.Risks = append(c.Risks, plans.Risk{Code: "added", Message: "Careful."})
		return updatesItself(p, c)
	},
	"a policy fails": func(p *plans.Plan, c *plans.Change) bool {
		p.Diagnostics = append(p.Diagnostics, config.Diagnostic{Severity: config.SeverityWarning, Code: "policy", Topic: c.Topic, Summary: `Policy "added"`})
		return updatesItself(p, c)
	},
	"copies are faster": func(p *plans.Plan, _ *plans.Change) bool {
		p.Apply.BytesPerSecond++
		return p.Summary.ReplicasAdded > 0
	},
	"a deleted topic holds far more": func(_ *plans.Plan, c *plans.Change) bool {
		c.HeldBytes = 3*c.HeldBytes + 2_000_000
		return true
	},
}

// updatesItself reports whether an existing topic changes because of its own declaration.
func updatesItself(p *plans.Plan, c *plans.Change) bool {
	request := p.Requests()[plans.TopicAddress(c.Topic)]
	return c.Action == plans.Update && request != nil && request.Topic != nil
}

func TestWhateverIsAddedToAPlanNeedsReview(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		_, _, approved := drawPlan(t)
		doc, err := json.Marshal(approved)
		if err != nil {
			t.Fatal(err)
		}
		for name, add := range additions {
			now := &plans.Plan{}
			if err := json.Unmarshal(doc, now); err != nil {
				t.Fatal(err)
			}
			ofDeletion := strings.HasPrefix(name, "a deleted topic")
			i := slices.IndexFunc(now.Changes, func(c plans.Change) bool { return (c.Action == plans.Delete) == ofDeletion })
			if i < 0 || !add(now, &now.Changes[i]) {
				continue
			}
			if len(refused(now, approved)) == 0 {
				t.Fatalf("%s, and nobody is asked", name)
			}
			if texts := refused(approved, now, approved); len(texts) > 0 {
				t.Fatalf("%s, and less than that is refused: %s", name, texts)
			}
		}
	})
}

func TestPlansDoWhatTheirConfigurationAsksFor(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s, p := drawPlan(t)
		if what := planner.Undeclared(d, p); what != "" && !p.Errored {
			t.Fatalf("it %s", what)
		}
		other := drawDesired(t, s) // of somebody who forges a journal
		forged := planner.Make(other, s, planner.Options{})
		for _, c := range forged.Changes {
			if c.Action == plans.Create && !slices.ContainsFunc(d.Topics, func(x config.Topic) bool { return x.Name == c.Topic }) && planner.Undeclared(d, forged) == "" {
				t.Fatalf("topic %q would be created", c.Topic)
			}
		}
	})
}

func TestWhatAConfigurationDoesNotAskForIsNamed(t *testing.T) {
	s := cluster(3, 0, topic("t", on(1, 2)))
	declared := desired(want("t", 1, 2))
	for expected, other := range map[string]*config.Desired{
		``:                                declared,
		`changes segment.ms of topic "t"`: desired(want("t", 1, 2, "segment.ms", "5")),
		`adds partitions to topic "t"`:    desired(want("t", 2, 2)),
		`changes the number of replicas of topic "t"`: desired(want("t", 1, 1)),
		`changes topic "u"`:                           desired(want("t", 1, 2), want("u", 1, 1)),
	} {
		if got := planner.Undeclared(declared, planOf(other, s)); got != expected {
			t.Errorf("%q, want %q", got, expected)
		}
	}
}

// Somebody who can write to the journal moves a topic from brokers 1 and 2 to 1 and 3.
func TestForgedMovesMustFollowTheRules(t *testing.T) {
	s := cluster(4, 0, topic("t", on(1, 2)))
	for i, rack := range []string{"a", "b", "a", "b"} {
		s.Brokers[i].Rack = rack
	}
	forged := desired(want("t", 1, 2))
	forged.Topics[0].Replicas = config.Replicas{Brokers: on(1, 3), RackSpread: config.SpreadNone}
	p := planOf(forged, s)
	change(t, p, "t")
	for name, c := range map[string]struct {
		rules    config.Replicas
		drains   []state.BrokerID
		expected string
	}{
		"no rules":               {config.Replicas{}, nil, ``},
		"the same brokers":       {config.Replicas{Brokers: on(1, 2, 3)}, nil, ``},
		"other brokers":          {config.Replicas{Brokers: on(1, 2, 4)}, nil, `uses broker 3 for topic "t"`},
		"other racks":            {config.Replicas{Racks: []string{"b"}}, nil, `uses broker 3 for topic "t"`},
		"one replica per rack":   {config.Replicas{RackSpread: config.SpreadDistinct}, nil, `uses broker 3 for topic "t"`},
		"fewer replicas in a":    {config.Replicas{PerRack: map[string]int{"a": 1, "b": 1}}, nil, `uses broker 3 for topic "t"`},
		"a pin":                  {config.Replicas{Pin: map[int32][]state.BrokerID{0: on(1, 2)}}, nil, `does not follow the pins of topic "t"`},
		"a broker being drained": {config.Replicas{}, on(3), `uses broker 3 for topic "t"`},
	} {
		d := drain(desired(want("t", 1, 2)), c.drains...)
		d.Topics[0].Replicas = c.rules
		if got := planner.Undeclared(d, p); got != c.expected {
			t.Errorf("%s: %q, want %q", name, got, c.expected)
		}
	}
}

func TestCordonsMustBeDeclared(t *testing.T) {
	s, yes := cluster(2, 0, topic("t", on(1))), true
	p := planOf(desired(want("t", 1, 1)), s)
	p.Brokers[1].Cordons = &yes
	if got := planner.Undeclared(desired(want("t", 1, 1)), p); got != "changes the cordon of broker 2" {
		t.Errorf("it %s", got)
	}
	if got := planner.Undeclared(drain(desired(want("t", 1, 1)), 2), p); got != "" {
		t.Errorf("it %s", got)
	}
}

func TestUndeclaredTopicsOnlyLeaveBrokersThatDrain(t *testing.T) {
	d := drain(desired(), 1)
	d.Unmanaged.Replicas = config.UnmanagedDrain
	p := planOf(d, cluster(3, 0, topic("t", on(1, 2))))
	change(t, p, "t")
	if got := planner.Undeclared(d, p); got != "" {
		t.Errorf("it %s", got)
	}
	if got := planner.Undeclared(desired(), p); got != `moves replicas of topic "t"` {
		t.Errorf("it %s", got)
	}
}

func TestDifferencesReadAsSentences(t *testing.T) {
	payments := func(retention string) state.Topic { return with(topic("payments", on(1)), "retention.ms", retention) }
	wanted := want("payments", 2, 1, "retention.ms", "604800000")
	wanted.AllowDataLoss = true
	tests := []struct {
		name            string
		reviewed, fresh *plans.Plan
		want            string
	}{
		{"somebody raised the retention", planOf(desired(wanted), cluster(1, 0, payments("604800000"))), planOf(desired(wanted), cluster(1, 0, payments("2592000000"))),
			`topic "payments" would also lose records older than 7 days`},
		{"somebody raised a retention that was to fall", planOf(desired(wanted), cluster(1, 0, payments("1209600000"))), planOf(desired(wanted), cluster(1, 0, payments("2592000000"))),
			`topic "payments" would also lose records older than 14 days`},
		{"another topic", planOf(desired(), cluster(1, 0)), planOf(desired(want("audit", 1, 1)), cluster(1, 0)),
			`topic "audit" would also be created`},
		{"a topic that was deleted meanwhile", planOf(desired(wanted), cluster(1, 0, payments("604800000"))), planOf(desired(wanted), cluster(1, 0)),
			`topic "payments" would also be created`},
		{"an override that somebody set", planOf(desired(want("t", 2, 1)), cluster(1, 0, topic("t", on(1)))), planOf(desired(want("t", 2, 1)), cluster(1, 0, with(topic("t", on(1)), "segment.ms", "5"))),
			`topic "t" would also reset segment.ms from "5" to "the default"`},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if got := strings.Join(refused(test.fresh, test.reviewed), "\n"); got != test.want {
				t.Errorf("got\n%s\nwant\n%s", got, test.want)
			}
		})
	}
}

// Two pull requests each add a topic and raise the copies of another one. Both
// were reviewed before either was applied.
func TestApprovalsAddUp(t *testing.T) {
	s := cluster(4, 0, topic("a", on(1)), topic("b", on(2)))
	one := planOf(desired(want("a", 1, 2), want("new-a", 1, 1)), s)
	two := planOf(desired(want("b", 1, 3), want("new-b", 1, 1)), s)
	both := planOf(desired(want("a", 1, 2), want("b", 1, 3), want("new-a", 1, 1), want("new-b", 1, 1)), s)
	if texts := refused(both, one, two); len(texts) > 0 {
		t.Error(texts)
	}
	if texts := refused(both, one); len(texts) != 2 {
		t.Error(texts)
	}
}

func TestApprovalsOfOneTopicAddUp(t *testing.T) {
	s := cluster(2, 0, topic("t", on(1)))
	segments := planOf(desired(want("t", 1, 1, "segment.ms", "2")), s)
	replicas := planOf(desired(want("t", 1, 2)), s)
	partitions := planOf(desired(want("t", 3, 1)), s)
	if texts := refused(planOf(desired(want("t", 3, 2, "segment.ms", "2")), s), segments, replicas, partitions); len(texts) > 0 {
		t.Error(texts)
	}
	got := fmt.Sprint(refused(planOf(desired(want("t", 1, 2, "segment.ms", "1")), s), segments, replicas))
	if want := `[topic "t" would get segment.ms = "1" instead of "2"]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAReviewedThrottleReplacesEarlierOnes(t *testing.T) {
	planWith := func(rate int64) *plans.Plan {
		d := desired(want("t", 1, 2))
		d.Apply.BytesPerSecond = rate
		p := planOf(d, cluster(2, 0, topic("t", on(1))))
		p.Review = &plans.Review{ChangesThrottle: true}
		return p
	}
	if texts := refused(planWith(0), planWith(1000), planWith(0)); len(texts) > 0 {
		t.Error(texts)
	}
	if len(refused(planWith(0), planWith(0), planWith(1000))) == 0 {
		t.Error("an old review switches the throttle off")
	}
}

func TestAllowRemoteNeedsItsOwnApproval(t *testing.T) {
	deletion := func(allowRemote bool) *plans.Plan {
		old := topic("old", on(1))
		old.Partitions[0].Size = state.KnownSize(0)
		d := desired()
		d.Absent = []config.AbsentTopic{{Name: "old", AllowRemote: allowRemote}}
		return planOf(d, cluster(1, 0, old))
	}
	if got := refused(deletion(true), deletion(true)); len(got) > 0 {
		t.Errorf("the reviewed deletion is refused: %q", got)
	}
	if len(refused(deletion(true), deletion(false))) == 0 {
		t.Error("allow_remote was added after the review, and passes")
	}
}

func TestAForgedPlanWithoutBrokersIsUndeclared(t *testing.T) {
	d := desired(want("a", 1, 1))
	p := planOf(d, cluster(1, 0))
	p.Bound.Brokers = nil
	if got := planner.Undeclared(d, p); !strings.Contains(got, "uses broker 1") {
		t.Errorf("got %q", got)
	}
}
