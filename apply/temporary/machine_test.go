package temporary

import (
	"strings"
	"testing"

	"ballast/state"
)

var (
	rate   = BrokerKey(1, state.FollowerRate)
	list   = TopicKey("orders", state.FollowerList)
	minISR = MinISRKey("orders")
	unset  = Observed{Known: true}
)

// ownValue returns an observation of a resource that has its own value for the setting.
func ownValue(value string) Observed {
	return Observed{Known: true, Own: &value, Effective: state.ConfigValue{Value: value, Source: state.SourceTopic}}
}

// inheritedValue returns an observation of a resource that inherits the setting from the cluster.
func inheritedValue(value string) Observed {
	return Observed{Known: true, Effective: state.ConfigValue{Value: value, Source: state.SourceCluster}}
}

func TestSet(t *testing.T) {
	ours := &Setting{Key: rate, Ours: []string{"4", "5"}}
	listed := &Setting{Key: list, Ours: []string{"0:1"}}
	for name, c := range map[string]struct {
		key     Key
		record  *Setting
		want    string
		seen    Observed
		attempt Attempt
		action  Action
		written string
		prior   *string
	}{
		"unknown":                     {key: rate, want: "5", action: Wait},
		"first write":                 {key: rate, want: "5", seen: ownValue("9"), action: Write, written: "5", prior: new("9")},
		"somebody else's equal value": {key: rate, want: "5", seen: ownValue("5"), action: InPlace},
		"confirmed":                   {key: rate, record: ours, want: "5", seen: ownValue("5"), action: InPlace},
		"an older value shows":        {key: rate, record: ours, want: "5", seen: ownValue("4"), attempt: Attempt{InTransit: true}, action: Wait},
		"back to an older value":      {key: rate, record: ours, want: "4", seen: ownValue("4"), action: Write, written: "4"},
		"a lost write":                {key: rate, record: ours, want: "5", seen: unset, action: Write, written: "5"},
		"a write that is on its way":  {key: rate, record: ours, want: "5", seen: unset, attempt: Attempt{InTransit: true}, action: Wait},
		"a restore is on its way":     {key: rate, record: &Setting{Key: rate, Ours: []string{"5"}, Restored: true}, want: "5", seen: ownValue("5"), action: Write, written: "5"},
		"removed by somebody":         {key: rate, record: ours, want: "5", seen: unset, attempt: Attempt{Confirmed: true, Corrected: true}, action: PutBack, written: "5"},
		"a list replaced again":       {key: list, record: listed, want: "0:1", seen: ownValue("7:9"), attempt: Attempt{Corrected: true}, action: PutBack, written: "7:9,0:1", prior: new("7:9")},
		"a list added to":             {key: list, record: listed, want: "2:1", seen: ownValue("0:1,7:9"), action: PutBack, written: "7:9,2:1", prior: new("7:9")},
		"changed by somebody":         {key: rate, record: ours, want: "5", seen: ownValue("7"), action: Correct, written: "5", prior: new("7")},
		"changed twice":               {key: rate, record: ours, want: "5", seen: ownValue("7"), attempt: Attempt{Corrected: true}, action: Yield},
		"a list keeps other entries":  {key: list, want: "0:1,7:9", seen: ownValue("7:9"), action: Write, written: "7:9,0:1", prior: new("7:9")},
		"a star has all entries":      {key: list, want: "0:1", seen: ownValue("*"), action: InPlace},
		"a hold lowers":               {key: minISR, want: "1", seen: inheritedValue("2"), action: Write, written: "1"},
		"a hold never raises":         {key: minISR, want: "2", seen: inheritedValue("1"), action: InPlace},
		"a hold is not needed":        {key: minISR, want: "1", seen: inheritedValue("1"), action: InPlace},
		"a hold needs the value":      {key: minISR, want: "1", seen: unset, action: Wait},
		"a hold is never corrected":   {key: minISR, record: &Setting{Key: minISR, Ours: []string{"1"}}, want: "1", seen: ownValue("3"), action: Yield},
	} {
		action, next := Set(c.key, c.record, c.want, c.seen, c.attempt)
		if action != c.action || !state.SameOverride(next.Prior, c.prior) || (c.written != "" && *next.Latest() != c.written) {
			t.Errorf("%s: action %d, record %+v", name, action, next)
		}
	}
}

func TestRelease(t *testing.T) {
	throttle := Setting{Key: rate, Ours: []string{"5"}}
	hold := Setting{Key: minISR, Ours: []string{"2"}}
	for name, c := range map[string]struct {
		record    Setting
		seen      Observed
		inherited int
		action    Action
	}{
		"unknown is not absent":        {throttle, Observed{}, 0, Wait},
		"ours":                         {throttle, ownValue("5"), 0, Restore},
		"ours can still be on its way": {throttle, unset, 0, Restore},
		"the restore does not show":    {Setting{Key: rate, Ours: []string{"5"}, Restored: true}, ownValue("5"), 0, Restore},
		"the restore shows":            {Setting{Key: rate, Ours: []string{"5"}, Restored: true}, unset, 0, Forget},
		"a newer value":                {throttle, ownValue("7"), 0, Yield},
		"a deleted topic":              {hold, Observed{Known: true, Deleted: true}, 0, Forget},
		"a higher min ISR":             {hold, ownValue("2"), 3, Restore},
		"an equal min ISR":             {hold, ownValue("2"), 2, Restore},
		"a lower inherited min ISR":    {hold, ownValue("2"), 1, Yield},
		"an unknown inherited min ISR": {hold, ownValue("2"), 0, Wait},
		"a lower prior min ISR":        {Setting{Key: minISR, Prior: new("1"), Ours: []string{"2"}}, ownValue("2"), 3, Yield},
		"another config":               {Setting{Key: TopicKey("orders", "retention.ms"), Prior: new("1"), Ours: []string{"9"}}, ownValue("9"), 0, Yield},
	} {
		if action := Release(c.record, c.seen, c.inherited); action != c.action {
			t.Errorf("%s: action %d, want %d", name, action, c.action)
		}
	}
}

func TestPlansDoNotSeeAHold(t *testing.T) {
	_, record := Set(minISR, nil, "1", inheritedValue("2"), Attempt{})
	for live, want := range map[string]state.ConfigValue{"1": inheritedValue("2").Effective, "3": ownValue("3").Effective} {
		s := &state.Snapshot{Topics: []state.Topic{{Name: "orders", Config: map[string]state.ConfigValue{minISR.Name: ownValue(live).Effective}}}}
		got := WithoutHolds(s, []Setting{record}).Topics[0].Config[minISR.Name]
		if got != want || s.Topics[0].Config[minISR.Name].Value != live {
			t.Errorf("at %s, a plan sees %+v, want %+v; the snapshot has %+v, and must not change", live, got, want, s.Topics[0].Config)
		}
	}
	if undo := record.UndoCommand(); !strings.HasSuffix(undo, "--topic orders --delete-config min.insync.replicas") {
		t.Errorf("got %+v, want %q at the end of it", undo, "--topic orders --delete-config min.insync.replicas")
	}
}

func TestPlansSeeAMinISRThatIsNotAHold(t *testing.T) {
	for name, record := range map[string]Setting{
		"somebody else's value": {Key: minISR, Prior: new("3"), Ours: []string{"1"}},
		"a lower prior value":   {Key: minISR, Prior: new("1"), Ours: []string{"2"}},
		"no prior value":        {Key: minISR, Ours: []string{"2"}},
	} {
		s := &state.Snapshot{Topics: []state.Topic{{Name: "orders", Config: map[string]state.ConfigValue{minISR.Name: ownValue("2").Effective}}}}
		if got := WithoutHolds(s, []Setting{record}).Topics[0].Config[minISR.Name]; got.Value != "2" {
			t.Errorf("%s: a plan sees %+v", name, got)
		}
	}
}

func TestAListKeepsPriorEntriesIfTheyFit(t *testing.T) {
	for name, c := range map[string]struct {
		seen Observed
		want string
	}{
		"no list":               {unset, "0:1"},
		"empty":                 {ownValue(""), "0:1"},
		"entries":               {ownValue("7:9"), "7:9,0:1"},
		"no room for the comma": {ownValue(strings.Repeat("1", state.MaxConfigBytes-len("0:1"))), "0:1"},
	} {
		if _, next := Set(TopicKey("orders", state.LeaderList), nil, "0:1", c.seen, Attempt{}); *next.Latest() != c.want {
			t.Errorf("%s: got %.20q, want %v", name, *next.Latest(), c.want)
		}
	}
}

func TestNothingIsWrittenToADeletedTopic(t *testing.T) {
	if action, _ := Set(list, nil, "0:1", Observed{Known: true, Deleted: true}, Attempt{}); action != Wait {
		t.Errorf("action %d", action)
	}
}

func TestANewValueDoesNotWaitForTheLastOne(t *testing.T) {
	record := &Setting{Key: rate, Ours: []string{"5"}, Restored: true}
	if action, next := Set(rate, record, "6", unset, Attempt{InTransit: true}); action != Write || next.Restored {
		t.Errorf("action %d, record %+v", action, next)
	}
}

func TestPlansSeeTheOverrideFromBeforeAHold(t *testing.T) {
	_, record := Set(minISR, nil, "1", ownValue("3"), Attempt{})
	s := &state.Snapshot{Topics: []state.Topic{{Name: "orders", Config: map[string]state.ConfigValue{minISR.Name: ownValue("1").Effective}}}}
	got := WithoutHolds(s, []Setting{{Key: MinISRKey("deleted")}, record}).Topics[0].Config[minISR.Name]
	if got != ownValue("3").Effective || record.Inherited != nil {
		t.Errorf("a plan sees %+v by %+v", got, record)
	}
	if undo := record.UndoCommand(); !strings.HasSuffix(undo, "--add-config min.insync.replicas=3") {
		t.Errorf("got %+v, want %q at the end of it", undo, "--add-config min.insync.replicas=3")
	}
}

func TestAnOldValueOfThisRunIsNeverTakenForSomebodyElses(t *testing.T) {
	var history History
	record := &Setting{Key: rate}
	for _, value := range []string{"1", "2", "3", "4", "5", "6"} {
		record = new(record.afterWriting(value, ""))
		history.Add(*record)
	}
	shown := ownValue("1")
	action, next := Set(rate, history.WithShown(record, shown.Own), "7", shown, Attempt{Confirmed: true})
	if action != Write || next.Prior != nil || !next.IsOurs(shown.Own) {
		t.Errorf("action %d, record %+v", action, next.Ours)
	}
	if history.WithShown(record, new("99")).IsOurs(new("99")) {
		t.Error("a value that was never written counts as ours")
	}
}

func TestOneRecordCoversAllValuesOfASteeredRate(t *testing.T) {
	_, first := Set(rate, nil, "5000000", ownValue("7000000"), Attempt{Suffix: "137"})
	if *first.Latest() != "4999137" {
		t.Errorf("got %+v, want first.Latest() = %q", first, "4999137")
	}
	restored := first
	restored.Restored = true
	for name, c := range map[string]struct {
		record       Setting
		want, suffix string
		seen         string
		covered      bool
	}{
		"another value":            {first, "2500900", "137", "4999137", true},
		"in a later run":           {first, "2500900", "861", "3000137", true},
		"a fixed rate":             {first, "9000000", "", "4999137", false},
		"too low for a suffix":     {first, "900", "137", "4999137", false},
		"somebody has changed it":  {first, "2500900", "137", "3000000", false},
		"after a restore was sent": {restored, "2500900", "137", "4999137", false},
		"the lowest with a suffix": {first, "50000", "137", "4999137", true},
		"a fixed rate again":       {Setting{Key: rate, Ours: []string{"5000000", "900"}}, "5000000", "", "900", false},
		"a rate that was fixed":    {Setting{Key: rate, Ours: []string{"5000000"}}, "2500900", "137", "5000000", false},
	} {
		_, next := Set(rate, &c.record, c.want, ownValue(c.seen), Attempt{Suffix: c.suffix})
		if c.record.Covers(next) != c.covered || !next.IsOurs(next.Latest()) {
			t.Errorf("%s: got %+v, want c.record.Covers(next) = %v and next.IsOurs(next.Latest()) = true", name, next, c.covered)
		}
	}
	for seen, want := range map[string]Action{"123137": Restore, "123000": Yield, "123861": Yield} {
		if action := Release(first, ownValue(seen), 0); action != want {
			t.Errorf("at %s, the action is %d, want %d", seen, action, want)
		}
	}
}

func TestASuffixIsValidAndEndsNoCommonRate(t *testing.T) {
	for random := range uint64(1000) {
		record := Setting{Key: rate, Suffix: NewSuffix(random)}
		for _, common := range []string{"5000000", "10485760", "99999999", "7777777", "1250000", "1000001", "1953125", "1048599"} {
			if record.Validate() != nil || record.IsOurs(&common) {
				t.Fatalf("the suffix is %q", record.Suffix)
			}
		}
	}
	for _, forged := range []Setting{{Key: rate, Suffix: "000"}, {Key: rate, Suffix: "7"}, {Key: minISR, Suffix: "137"}} {
		if forged.Validate() == nil {
			t.Errorf("%+v is valid", forged)
		}
	}
}

func TestAHoldOfADeletedTopicHidesNothingOfItsSuccessor(t *testing.T) {
	record := Setting{Key: minISR, TopicID: "first", Prior: new("3"), Ours: []string{"1"}}
	for id, want := range map[string]string{"first": "3", "second": "1"} {
		s := &state.Snapshot{Topics: []state.Topic{{Name: "orders", ID: id, Config: map[string]state.ConfigValue{minISR.Name: ownValue("1").Effective}}}}
		if got := WithoutHolds(s, []Setting{record}).Topics[0].Config[minISR.Name].Value; got != want {
			t.Errorf("in the %s topic, a plan sees %s, want %s", id, got, want)
		}
	}
	if record.IsOfDeletedTopic(nil) {
		t.Error("a topic that was not read counts as created again")
	}
}

func TestManyValuesOfASteeredRateDoNotPushOutAFixedOne(t *testing.T) {
	record := Setting{Key: rate, Ours: []string{"5000000"}}
	for _, values := range [][]string{{"100000", "200000", "300000", "400000"}, {"900", "900", "900", "900"}} {
		for _, value := range values {
			record = record.afterWriting(value, "137")
		}
		if !record.IsOurs(new("5000000")) {
			t.Errorf("after %v, the record has %v", values, record.Ours)
		}
	}
}

func TestAMinISRThatEqualsTheInheritedOneIsNotTemporary(t *testing.T) {
	for inherited, want := range map[string]int{"3": 2, "2": 0} {
		s := &state.Snapshot{Topics: []state.Topic{{Name: "orders", Config: map[string]state.ConfigValue{minISR.Name: ownValue("2").Effective}}}}
		record := Setting{Key: minISR, Inherited: &state.ConfigValue{Value: inherited, Source: state.SourceCluster}, Ours: []string{"2"}}
		if got := WithoutHolds(s, []Setting{record}).Topics[0].TemporaryMinISR; got != want {
			t.Errorf("with a default of %s: got %d, want %d", inherited, got, want)
		}
	}
}

func TestAPlanSeesThroughOnlyAMinISRThatBallastHasLowered(t *testing.T) {
	for name, c := range map[string]struct {
		key         Key
		prior, want string
		temporary   int
	}{
		"lowered":        {minISR, "3", "3", 2},
		"raised":         {minISR, "1", "2", 0},
		"another config": {TopicKey("orders", "x"), "3", "2", 0},
	} {
		s := &state.Snapshot{Topics: []state.Topic{{Name: "orders", Config: map[string]state.ConfigValue{c.key.Name: ownValue("2").Effective}}}}
		got := WithoutHolds(s, []Setting{{Key: c.key, Prior: &c.prior, Ours: []string{"2"}}}).Topics[0]
		if got.Config[c.key.Name].Value != c.want || got.TemporaryMinISR != c.temporary || s.Topics[0].Config[c.key.Name].Value != "2" {
			t.Errorf("%s: a plan sees %+v of %+v; want the value %s and a temporary min ISR of %d, while the snapshot keeps 2",
				name, got, s.Topics[0], c.want, c.temporary)
		}
	}
}
