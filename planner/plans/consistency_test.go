package plans

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"ballast/config"
	"ballast/state"
)

// Anybody who edits a plan can compute matching steps, a digest and a checksum. Decode must
// still refuse the plan if its changes contradict themselves.
func TestASealedPlanThatContradictsItselfIsRefused(t *testing.T) {
	for name, edit := range map[string]func(*Plan){
		"nothing":                    func(*Plan) {},
		"a partition without count":  func(p *Plan) { p.Changes[0].Partitions = nil },
		"more partitions than count": func(p *Plan) { p.Changes[0].Partitions.After = 1 },
		"a negative partition":       func(p *Plan) { p.Changes[0].Assignments[0].Partition = -1 },
		"no replicas":                func(p *Plan) { p.Changes[0].Assignments[1].After = nil },
		"a creation without factor":  func(p *Plan) { p.Changes[0].Action = Create },
		"an unknown action":          func(p *Plan) { p.Changes[0].Action = "rename" },
		"a topic twice":              func(p *Plan) { p.Changes = append(p.Changes, p.Changes[0]) },
	} {
		p := &Plan{Format: Format, Version: Version, Revision: Revision, Changes: []Change{{
			Topic:      "orders",
			Action:     Update,
			Partitions: &BeforeAfter{Before: 1, After: 2},
			Assignments: []Assignment{
				{Partition: 0, Before: []state.BrokerID{1}, After: []state.BrokerID{2}},
				{Partition: 1, After: []state.BrokerID{3}},
			},
		}}}
		edit(p)
		p.Steps = Order(p)
		p.Digest = Digest(p)
		var document bytes.Buffer
		if err := Encode(&document, p); err != nil {
			t.Fatal(err)
		}
		if _, err := Decode(&document, name); (err == nil) != (name == "nothing") {
			t.Errorf("%s: got %v, want success: %v", name, err, (name == "nothing"))
		}
	}
}

func TestTheDigestCoversEachOfManyChanges(t *testing.T) {
	p := &Plan{Changes: slices.Repeat([]Change{{Topic: "a", Action: Update}}, 130)}
	for _, i := range []int{0, 63, 64, 129} {
		before := Digest(p)
		if p.Changes[i].Action = Delete; Digest(p) == before {
			t.Errorf("the digest does not cover change %d", i)
		}
	}
}

func TestASealedPlanWithAccessOrValuesThatNoBlockCanHaveIsRefused(t *testing.T) {
	granting := func(rule string) *Plan {
		return &Plan{Access: []AccessChange{{Grantee: config.Grantee{Principal: "User:app"}, Grants: parseACLs(rule)}}}
	}
	for name, test := range map[string]struct {
		plan  *Plan
		valid bool
	}{
		"its own ACL":        {granting("app Read topic orders"), true},
		"the ACL of another": {granting("other Read topic orders"), false},
		"a quota":            {&Plan{Values: []ValueChange{valueChange(appQuota, produceRate)}}, true},
		"the listeners":      {&Plan{Values: []ValueChange{valueChange(brokerDefaults, "listeners")}}, false},
	} {
		p := test.plan
		p.Format, p.Version, p.Revision = Format, Version, Revision
		p.Steps = Order(p)
		p.Digest = Digest(p)
		var b bytes.Buffer
		if err := Encode(&b, p); err != nil {
			t.Fatal(err)
		}
		if _, err := Decode(&b, "plan.json"); (err == nil) != test.valid {
			t.Errorf("%s: got %v, want success: %v", name, err, test.valid)
		}
	}
}

func TestAllButTheEndIsCopiedHoweverTheTextArrives(t *testing.T) {
	const text = `{"checksum":""}`
	for _, r := range []io.Reader{strings.NewReader(text), iotest.OneByteReader(strings.NewReader(text))} {
		var b bytes.Buffer
		if err := copyAllBut(&b, r, 3); err != nil || b.String() != `{"checksum":` {
			t.Errorf("got %s, %v, want no error and b = %q", &b, err, `{"checksum":`)
		}
	}
}
