package journal_test

import (
	"fmt"
	"testing"

	"ballast/apply/journal"
)

func TestHistoryKeepsTheLastHundredApplies(t *testing.T) {
	memory := journal.Replay(nil)
	for i := range 250 {
		for _, plan := range []*journal.Outline{{Digest: fmt.Sprint(i)}, nil} { // an apply and an election
			begin := &journal.Begin{History: memory.History(), Outline: plan}
			memory = journal.Replay([]journal.Record{{Kind: journal.KindBegin, Begin: begin}, {Kind: journal.KindEnd}})
		}
	}
	runs := memory.History()
	if len(runs) != 100 || runs[0].Plan.Digest != "150" || runs[99].Plan.Digest != "249" || runs[99].Result != journal.Done {
		t.Errorf("%+v", runs)
	}
}
