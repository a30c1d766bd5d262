package journal

import (
	"slices"
	"testing"

	"ballast/internal/lists"
	"ballast/planner/plans"
)

func TestOnlyAnAnswerEndsARequestForAKey(t *testing.T) {
	request := Request{Op(plans.SetConfig), Item{Address: plans.TopicAddress("a"), Step: 1}}
	for name, test := range map[string]struct {
		answer     Answer
		open, sent int
	}{
		"accepted":   {Answer{}, 0, 0},
		"refused":    {Answer{Refused: map[int]string{0: "no"}}, 1, 0},
		"unanswered": {Answer{Unanswered: map[int]string{0: "timeout"}}, 1, 1},
	} {
		key := OpenChange{Expected: []plans.OwnValue{"1"}, Awaits: []Request{request}}
		s := &State{Begin: &Begin{Outline: &Outline{Digest: "d"}}, cursors: map[string]Cursor{"prod": {Plan: "d", Open: []OpenChange{key}}}}
		s.Last.Write = &Write{Op: request.Op, Items: []Item{request.Item}}
		s.addCursors(s.Last)
		s.addCursors(Record{Answer: &test.answer})
		if open := s.cursors["prod"].Open; len(open) != test.open || (test.open > 0 && len(open[0].Sent) != test.sent) {
			t.Errorf("%s: got %+v, want %d pending changes with %d requests", name, open, test.open, test.sent)
		}
	}
}

func TestPendingChangesStaySortedAsTheyComeAndGo(t *testing.T) {
	log := &memoryLog{}
	for _, topics := range [][]string{{"b"}, {"a", "b"}, {"a"}} {
		want := lists.Map(topics, func(topic string) plans.Key { return plans.TopicKey(topic, plans.FieldExists, "") })
		pending := lists.Map(want, func(key plans.Key) OpenChange { return OpenChange{Key: key} })
		must(t, Open(log, "c1").SaveCursor(t.Context(), "prod", Cursor{Commit: "first", Open: pending}, noon))
		got := lists.Map(read(t, log).Cursors()["prod"].Open, func(k OpenChange) plans.Key { return k.Key })
		if !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestAChangeOfTheReplicationFactorKeepsWhichPartitionsAreDone(t *testing.T) {
	awaits := []Request{MoveRequest(plans.Reassign, "a", 0), MoveRequest(plans.Reassign, "a", 1), MoveRequest(plans.Reassign, "a", 2)}
	for key, want := range map[plans.Key][]int32{plans.TopicKey("a", plans.FieldReplicationFactor, ""): {1}, plans.BalanceKey: nil} {
		s := stateAfter(
			planOf(1),
			Record{Kind: KindCursor, Cursor: &cursorChange{Name: "prod", To: Cursor{Plan: "d", Open: []OpenChange{{Key: key, Awaits: awaits}}}}},
			Record{Kind: KindEnded, Moves: []plans.Move{{Topic: "a", Partition: 1}}},
			Record{Kind: KindLost, Moves: []plans.Move{{Topic: "a", Partition: 2}}},
		)
		if got := s.Cursors()["prod"].Open[0]; !slices.Equal(got.Closed, want) || len(got.Awaits) != 2 {
			t.Errorf("got %+v, want Closed = %v and len(Awaits) = 2", got, want)
		}
	}
}

func TestTheRecordOfACursorHasItsTime(t *testing.T) {
	log := &memoryLog{}
	must(t, Open(log, "c1").SaveCursor(t.Context(), "prod", Cursor{Commit: "first"}, noon))
	if got := read(t, log).Last.At; !got.Equal(noon) {
		t.Errorf("got %+v, want Equal(noon) = true", got)
	}
}

func TestAnAcceptedValueStaysPendingUntilItIsVerified(t *testing.T) {
	request := Request{Op(plans.SetConfig), Item{Address: plans.TopicAddress("a"), Step: 1}}
	open := OpenChange{Key: plans.ConfigKey("a", "segment.ms"), Expected: []plans.OwnValue{"1"}, Value: "2", Awaits: []Request{request}}
	s := stateAfter(
		planOf(1),
		Record{Kind: KindCursor, Cursor: &cursorChange{Name: "prod", To: Cursor{Plan: "d", Open: []OpenChange{open}}}},
		Record{Kind: KindWrite, Write: &Write{Op: request.Op, Items: []Item{request.Item}}},
		Record{Kind: KindAnswer, Answer: &Answer{}},
	)
	if got := s.Cursors()["prod"].Open; len(got) != 1 || len(got[0].Sent) != 1 || got[0].Sent[0].Outcome != Accepted {
		t.Fatalf("got %+v, want one change with an accepted request", got)
	}
	s.add(Record{Kind: KindEnded, Verified: s.Unverified([]Request{request})})
	if got := s.Cursors()["prod"].Open; len(got) != 0 {
		t.Errorf("got %+v, want no open change", got)
	}
}

func TestAChangeStaysOpenIfItsPlanDoesOnlyAPart(t *testing.T) {
	move := MoveRequest(plans.Reassign, "a", 0)
	for _, isPartial := range []bool{false, true} {
		open := OpenChange{Awaits: []Request{move}, Partial: isPartial}
		if isDone := open.advance(map[Request]requestStage{move: requestVerified}); isDone == isPartial {
			t.Errorf("Partial = %t: got done = %t after its last move", isPartial, isDone)
		}
	}
}

func TestOnlyItsEndVerifiesAMove(t *testing.T) {
	move := MoveRequest(plans.Reassign, "a", 0)
	open := OpenChange{Key: plans.TopicKey("a", plans.FieldReplicationFactor, ""), Awaits: []Request{move}}
	open.Expected = []plans.OwnValue{"2"}
	open.noteSent(map[Request]requestStage{move: requestSent}, noon)
	s := &State{cursors: map[string]Cursor{"prod": {Open: []OpenChange{open}}}}
	if got := s.Unverified([]Request{move}); len(open.Sent) != 1 || len(got) != 0 {
		t.Errorf("%+v was sent, and %+v can be verified; want one request and none", open.Sent, got)
	}
}
