package plans

import (
	"slices"
	"strings"
	"testing"

	"ballast/config"
	"ballast/state"
)

// wantOnly checks that there is one sentence, and that it has a text. For "" there must be none.
func wantOnly(t *testing.T, name string, sentences []string, text string) {
	t.Helper()
	if text == "" && len(sentences) == 0 {
		return
	}
	if text == "" || len(sentences) != 1 || !strings.Contains(sentences[0], text) {
		t.Errorf("%s: got %q, want %q", name, sentences, text)
	}
}

// exceeded judges a plan by one review, whose approvals of topic "a" and broker 1 are open.
func exceeded(reviewed, now *Plan, usedBytes int64) []string {
	approved := NewApproved()
	approved.Add(reviewed, map[Address]int64{"topic.a": usedBytes, "broker.1": usedBytes})
	approved.DefaultInEffect = func(_, _ string) bool { return false }
	excess := approved.Exceeded(now)
	return slices.Concat(excess["topic.a"], excess["broker.1"], excess[BalanceAddress])
}

// planOf returns a plan that changes topic "a".
func planOf(action Action, c Change) *Plan {
	c.Topic = "a"
	c.Action = action
	return &Plan{Changes: []Change{c}}
}

func brokers(ids ...state.BrokerID) []state.BrokerID { return ids }

// moveTo returns the move of a partition from brokers 1 and 2.
func moveTo(after ...state.BrokerID) []Assignment {
	return []Assignment{{Before: brokers(1, 2), After: after}}
}

func retention(before, after, loss string) []ConfigChange {
	k := ConfigChange{Name: state.RetentionMs, Before: &before, After: &after, AfterSource: state.SourceTopic, DataLoss: loss}
	if loss != "" {
		k.Loss = RecordLoss{{Rule: LossByAge, From: new(Limit(before)), To: Limit(after)}}
	}
	return []ConfigChange{k}
}

func TestAnApprovalOfAnUpdate(t *testing.T) {
	racks := map[string]string{"replicas.racks": "r1"}
	risks := []Risk{{Code: "keyed"}}
	reset := []ConfigChange{{Name: state.RetentionMs}}
	for name, c := range map[string]struct {
		reviewed, now Change
		want          string
	}{
		"the same topic":       {Change{TopicID: "1", Config: reset}, Change{TopicID: "1", Config: reset}, ""},
		"an unknown id":        {Change{Config: reset}, Change{TopicID: "1", Config: reset}, ""},
		"a later topic":        {Change{TopicID: "1", Config: reset}, Change{TopicID: "2", Config: reset}, "also reset"},
		"a config":             {Change{}, Change{Config: retention("1", "2", "")}, "also get"},
		"another value":        {Change{Config: retention("1", "2", "")}, Change{Config: retention("1", "3", "")}, "instead of"},
		"a reset instead":      {Change{Config: retention("1", "2", "")}, Change{Config: reset}, "instead of"},
		"the same loss":        {Change{Config: retention("3", "2", "old")}, Change{Config: retention("3", "2", "old")}, ""},
		"a new loss":           {Change{Config: retention("1", "2", "")}, Change{Config: retention("3", "2", "old")}, "also lose"},
		"a larger loss":        {Change{Config: retention("3", "2", "old")}, Change{Config: retention("4", "2", "old")}, "also lose"},
		"more partitions":      {Change{Partitions: &BeforeAfter{1, 2}}, Change{Partitions: &BeforeAfter{1, 3}}, "3 instead of 2 partitions"},
		"another factor":       {Change{}, Change{ReplicationFactor: &BeforeAfter{3, 2}}, "2 instead of 3 replicas"},
		"a lost replica":       {Change{}, Change{Assignments: moveTo(1)}, "also lose 1 replica"},
		"another lost one":     {Change{Assignments: moveTo(2)}, Change{Assignments: moveTo(1)}, ""},
		"a lowered factor":     {Change{ReplicationFactor: &BeforeAfter{2, 1}}, Change{Assignments: moveTo(1)}, ""},
		"other brokers":        {Change{Assignments: moveTo(1, 3)}, Change{Assignments: moveTo(1, 4)}, ""},
		"another rule":         {Change{Assignments: moveTo(1, 3)}, Change{Assignments: moveTo(1, 3), Rules: racks}, "be placed by"},
		"an unused rule":       {Change{Config: reset}, Change{Config: reset, Rules: racks}, ""},
		"the same rule":        {Change{Assignments: moveTo(1, 3), Rules: racks}, Change{Assignments: moveTo(1, 4), Rules: racks}, ""},
		"the same factor":      {Change{ReplicationFactor: &BeforeAfter{3, 2}}, Change{ReplicationFactor: &BeforeAfter{3, 2}}, ""},
		"a loss after a raise": {Change{ReplicationFactor: &BeforeAfter{1, 2}}, Change{Assignments: []Assignment{{Before: brokers(1, 2, 3), After: brokers(1, 2)}}}, "also lose 1 replica"},
		"a reworded warning":   {Change{Config: reset, Risks: risks}, Change{Config: reset, Risks: []Risk{{Code: "keyed", Message: "new"}}}, ""},
		"a new warning":        {Change{Config: reset}, Change{Config: reset, Risks: risks}, "new warning"},
		"the same warnings":    {Change{Config: reset, Risks: risks}, Change{Config: reset, Risks: risks}, ""},
	} {
		wantOnly(t, name, exceeded(planOf(Update, c.reviewed), planOf(Update, c.now), 0), c.want)
	}
}

func TestAnApprovalOfADeletion(t *testing.T) {
	reviewed := planOf(Delete, Change{TopicID: "1", MaxBytes: new(int64(9)), HeldBytes: 5})
	for want, now := range map[string]Change{
		"":                  {TopicID: "1", MaxBytes: new(int64(9)), HeldBytes: 1_000_010},
		"also be deleted":   {TopicID: "2"},
		"even if it holds":  {TopicID: "1", MaxBytes: new(int64(10))},
		"the review showed": {TopicID: "1", HeldBytes: 1_000_011},
		"tiered storage":    {TopicID: "1", AllowRemote: true},
	} {
		wantOnly(t, "a deletion", exceeded(reviewed, planOf(Delete, now), 0), want)
	}
	wantOnly(t, "a reviewed creation", exceeded(planOf(Create, Change{}), reviewed, 0), "also be deleted")
}

func TestOnlyInheritedValuesOfANewTopicFollowTheDefaults(t *testing.T) {
	stated := []string{"partitions"}
	for name, c := range map[string]struct {
		statedThen, statedNow []string
		reviewedDefault, want string
	}{
		"a reviewed default":   {nil, nil, "6", ""},
		"another default":      {nil, nil, "3", "partitions = 6"},
		"a third default":      {nil, nil, "9", "partitions = 6"},
		"stated in the review": {stated, nil, "6", "partitions = 6"},
		"stated now":           {nil, stated, "6", "partitions = 6"},
	} {
		reviewed := planOf(Create, Change{Partitions: &BeforeAfter{After: 3}, Stated: c.statedThen})
		reviewed.Config.Defaults = map[string][]string{"partitions": {c.reviewedDefault}}
		now := planOf(Create, Change{Partitions: &BeforeAfter{After: 6}, Stated: c.statedNow})
		wantOnly(t, name, exceeded(reviewed, now, 0), c.want)
	}
}

func TestAnApprovalOfMovesAndCordons(t *testing.T) {
	moves := func(cause Address, after ...state.BrokerID) *Plan {
		assignments := moveTo(after...)
		assignments[0].Causes = []Address{cause}
		return planOf(Update, Change{Assignments: assignments})
	}
	copies := func(bytes int64) *Plan {
		p := moves("broker.1", 3, 2)
		p.Changes[0].Assignments[0].Bytes = &bytes
		return p
	}
	cordons := func(on bool) *Plan { return &Plan{Brokers: []Broker{{ID: 1, Cordons: &on}}} }
	drain := &Plan{Brokers: []Broker{{ID: 1, Drains: true}}}
	faster := copies(1)
	faster.Apply = config.Apply{MaxMovesPerBroker: 99}
	for name, c := range map[string]struct {
		reviewed, now *Plan
		used          int64
		want          string
	}{
		"10% more":              {copies(10e6), copies(11e6), 0, ""},
		"partly used":           {copies(10e6), copies(11e6), 1, "were approved"},
		"unknown size":          {copies(10e6), moves("broker.1", 3, 2), 0, "unknown size"},
		"no reviewed copy":      {&Plan{}, copies(1), 0, "1 replica copied"},
		"other settings":        {copies(1), faster, 0, "be applied with"},
		"copies of a drain":     {drain, copies(1e12), 0, ""},
		"a broker that stays":   {&Plan{Brokers: []Broker{{ID: 1}}}, copies(1), 0, "1 replica copied"},
		"the cordon of a drain": {drain, cordons(true), 0, ""},
		"the same cordon":       {cordons(false), cordons(false), 0, ""},
		"the opposite cordon":   {cordons(true), cordons(false), 0, "lose its cordon"},
		"leaders of a topic":    {&Plan{}, moves("topic.a", 2, 1), 0, ""},
		"leaders of a broker":   {&Plan{}, moves("broker.1", 2, 1), 0, "also move leaders"},
		"a closed approval":     {moves(BalanceAddress, 2, 1), moves(BalanceAddress, 2, 1), 0, "also move leaders"},
	} {
		wantOnly(t, name, exceeded(c.reviewed, c.now, c.used), c.want)
	}
}

func TestAPlanApprovesItself(t *testing.T) {
	for _, action := range []Action{Create, Update, Delete} {
		p := planOf(action, Change{Partitions: &BeforeAfter{1, 2}, AllowRemote: true})
		wantOnly(t, string(action), exceeded(p, p, 0), "")
	}
}

func TestEachPolicyWarningNeedsItsOwnReview(t *testing.T) {
	warnedBy := func(policy string) *Plan {
		return planOf(Update, Change{Config: retention("1", "2", ""), Risks: []Risk{{Code: "policy", Message: policy}}})
	}
	wantOnly(t, "another policy", exceeded(warnedBy("size"), warnedBy("owner"), 0), "new warning: owner")
}

func TestWhatSeveralReviewsApprove(t *testing.T) {
	update := func(c Change) *Plan { return planOf(Update, c) }
	sets := func(value string) *Plan { return update(Change{Config: retention("1", value, "")}) }
	resets := func(to *string) *Plan {
		return update(Change{Config: []ConfigChange{{Name: state.RetentionMs, After: to}}})
	}
	creates := func(factor int, risks ...Risk) *Plan {
		return planOf(Create, Change{ReplicationFactor: &BeforeAfter{After: factor}, Risks: risks})
	}
	copies := func(rate int64, changesThrottle bool) *Plan {
		p := update(Change{Assignments: moveTo(1, 3)})
		p.Changes[0].Assignments[0].Bytes = new(int64(1))
		p.Apply.Throttle.BytesPerSecond = rate
		p.Review = &Review{ChangesThrottle: changesThrottle}
		return p
	}
	parallel := copies(5, false)
	parallel.Apply.MaxMovesPerBroker = 9
	throttled := sets("2")
	throttled.Apply.Throttle.BytesPerSecond = 9
	for name, c := range map[string]struct {
		reviews []*Plan
		now     *Plan
		want    string
	}{
		"no review":                  {nil, creates(3), "also be created"},
		"another factor":             {[]*Plan{creates(3)}, creates(1), "replication_factor = 1 instead of 3"},
		"a warning of a new topic":   {[]*Plan{creates(3)}, creates(3, Risk{Code: "keyed"}), ""},
		"a warning that gates watch": {[]*Plan{sets("2")}, update(Change{Config: retention("1", "2", ""), Risks: []Risk{{Code: "no_leader"}}}), ""},
		"the earlier value":          {[]*Plan{sets("2"), sets("3")}, sets("2"), ""},
		"a third value":              {[]*Plan{sets("2"), creates(3)}, sets("4"), `"4" instead of "2"`},
		"a default that was unknown": {[]*Plan{resets(nil)}, resets(new("2")), ""},
		"a default that is unknown":  {[]*Plan{resets(new("2"))}, resets(nil), ""},
		"another loss":               {[]*Plan{sets("2")}, update(Change{Config: retention("3", "2", "a day")}), "also lose a day"},
		"no reviewed max_bytes":      {[]*Plan{planOf(Delete, Change{})}, planOf(Delete, Change{MaxBytes: new(int64(1))}), "even if it holds"},
		"copies for a factor":        {[]*Plan{update(Change{ReplicationFactor: &BeforeAfter{1, 2}})}, copies(0, false), ""},
		"a lower factor":             {nil, update(Change{ReplicationFactor: &BeforeAfter{2, 1}, Assignments: moveTo(1)}), "1 instead of 2 replicas"},
		"an earlier throttle":        {[]*Plan{copies(9, false), copies(5, false)}, copies(9, false), ""},
		"a replaced throttle":        {[]*Plan{copies(9e7, false), copies(5, true)}, copies(9e7, false), "90000000 instead of 5"},
		"an earlier limit":           {[]*Plan{parallel, copies(5, true)}, parallel, ""},
		"a rule of a new topic":      {[]*Plan{planOf(Create, Change{})}, planOf(Create, Change{Rules: map[string]string{"replicas.racks": "r1"}, Stated: []string{"replicas.racks"}}), "racks = r1"},
		"a deletion instead":         {[]*Plan{planOf(Delete, Change{Assignments: moveTo()})}, update(Change{Assignments: moveTo(1)}), "also lose 1 replica"},
		"a longer retention since":   {[]*Plan{update(Change{Config: retention("3", "2", "old")})}, update(Change{Config: retention("4", "2", "old")}), "records older than 3 ms"},
		"a throttle without copies":  {[]*Plan{sets("2")}, throttled, ""},
	} {
		approved := NewApproved()
		for _, reviewed := range c.reviews {
			approved.Add(reviewed, map[Address]int64{"topic.a": 0})
		}
		wantOnly(t, name, approved.Exceeded(c.now)["topic.a"], c.want)
	}
}

func TestANewTopicLosesADefaultOnlyAfterAReview(t *testing.T) {
	reviewed := planOf(Create, Change{Config: retention("1", "2", "")})
	reviewed.Config.Defaults = map[string][]string{"config.retention.ms": {"2"}}
	now := planOf(Create, Change{})
	approved := NewApproved()
	approved.Add(reviewed, map[Address]int64{"topic.a": 0})
	wantOnly(t, "not reviewed", approved.Exceeded(now)["topic.a"], "the default instead of 2")
	approved.DefaultInEffect = func(_, _ string) bool { return true }
	wantOnly(t, "already in effect", approved.Exceeded(now)["topic.a"], "")
	approved.DefaultInEffect = nil
	approved.Add(&Plan{}, nil)
	wantOnly(t, "reviewed", approved.Exceeded(now)["topic.a"], "")
}
