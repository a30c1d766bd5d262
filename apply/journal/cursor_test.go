package journal

import (
	"testing"

	"ballast/plans"
)

func TestOnlyAnAnswerEndsARequestForAKey(t *testing.T) {
	request := Request{Op(plans.SetConfig), Item{Address: plans.TopicAddress("a"), Step: 1}}
	for name, test := range map[string]struct {
		answer     Answer
		open, sent int
	}{
		"accepted":   {Answer{}, 0, 0},
		"refused":    {Answer{Refused: map[int]string{0: "no"}}, 1, 0},
		"unanswered": {Answer{Unknown: map[int]string{0: "timeout"}}, 1, 1},
	} {
		key := PendingChange{Expected: []string{"1"}, Awaits: []Request{request}}
		s := &State{Begin: &Begin{Outline: &Outline{Digest: "d"}}, cursors: map[string]Cursor{"prod": {Plan: "d", Pending: []PendingChange{key}}}}
		s.Last.Write = &Write{Op: request.Op, Items: []Item{request.Item}}
		s.addCursors(s.Last)
		s.addCursors(Record{Answer: &test.answer})
		if open := s.cursors["prod"].Pending; len(open) != test.open || (test.open > 0 && len(open[0].Sent) != test.sent) {
			t.Errorf("%s: %+v", name, open)
		}
	}
}
