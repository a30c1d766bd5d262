package journal

import (
	"fmt"
	"testing"
)

func TestHistoryKeepsTheLastHundredApplies(t *testing.T) {
	log := &memoryLog{}
	j := Open(log, "c1")
	for i := range 250 {
		for _, plan := range []*Outline{{Digest: fmt.Sprint(i)}, nil} { // an apply and an election
			must(t, j.Append(t.Context(), Record{Kind: KindBegin, Begin: &Begin{Outline: plan}}))
			must(t, j.Append(t.Context(), Record{Kind: KindEnd}))
		}
	}
	runs, err := Open(log, "c1").History(t.Context())
	if err != nil || len(runs) != 100 || runs[99].Plan.Digest != "150" || runs[0].Plan.Digest != "249" || runs[0].Result != Done {
		t.Errorf("%+v: got %v, want no error, len(runs) = 100, runs[99].Plan.Digest = %q, runs[0].Plan.Digest = %q and runs[0].Result = %v",
			runs, err, "150", "249", Done)
	}
}
