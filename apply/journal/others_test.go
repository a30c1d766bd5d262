package journal

import (
	"reflect"
	"testing"

	"ballast/apply/temporary"
	"ballast/state"
)

func TestACheckpointKeepsWhatOthersHaveDone(t *testing.T) {
	key := temporary.BrokerKey(1, state.FollowerRate)
	lowered := temporary.Setting{Key: key, Prior: new("1"), Ours: []string{"1"}, Lowered: &temporary.Lowered{From: "5"}}
	before, after := Empty(), Empty()
	before.add(Record{Kind: KindObserved, Observed: []temporary.Setting{lowered}})
	before.add(Record{Kind: KindReleased, Released: []temporary.Key{key}})
	before.add(Record{Kind: KindRedirected, Redirected: []Redirect{{Receivers: []state.BrokerID{3}}}})
	before.add(Record{Kind: KindGaveUp, GaveUp: []string{"orders"}})
	after.add(deepCopy(before.checkpoint("")))
	if !reflect.DeepEqual(after.Ceilings[key], lowered) || len(after.Redirects) != 1 || len(after.GaveUp) != 1 {
		t.Errorf("got %+v, %+v and %q, want one entry in each", after.Ceilings, after.Redirects, after.GaveUp)
	}
}

func TestObservedSettingsAndCeilingsCannotNameOtherConfigs(t *testing.T) {
	forged := []temporary.Setting{{Key: temporary.TopicKey("orders", "retention.ms"), Prior: new("1")}}
	for _, r := range []Record{{Observed: forged}, {Checkpoint: &Checkpoint{Ceilings: forged}}} {
		if checkSettings(r) == nil {
			t.Errorf("%+v is accepted", r)
		}
	}
}
