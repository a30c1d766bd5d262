package journal

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
		t.Run(name, func(t *testing.T) {
			key := OpenChange{Expected: []plans.ExplicitValue{"1"}, Awaits: []Request{request}}
			s := &State{
				Begin:   &Begin{Outline: &Outline{Digest: "d"}},
				cursors: map[string]Cursor{"prod": {Plan: "d", Open: []OpenChange{key}}},
			}
			s.Last.Write = &Write{Op: request.Op, Items: []Item{request.Item}}
			s.addCursors(s.Last)
			s.addCursors(Record{Answer: &test.answer})
			open := s.cursors["prod"].Open
			require.Len(t, open, test.open)
			if test.open > 0 {
				assert.Len(t, open[0].Sent, test.sent)
			}
		})
	}
}

func TestPendingChangesStaySortedAsTheyComeAndGo(t *testing.T) {
	log := &memoryLog{}
	for _, topics := range [][]string{{"b"}, {"a", "b"}, {"a"}} {
		want := lists.Map(topics, func(topic string) plans.Key { return plans.TopicKey(topic, plans.FieldExists, "") })
		pending := lists.Map(want, func(key plans.Key) OpenChange { return OpenChange{Key: key} })
		require.NoError(t, Open(log, "c1").SaveCursor(t.Context(), "prod", Cursor{Commit: "first", Open: pending}, noon))
		got := lists.Map(read(t, log).Cursors()["prod"].Open, func(k OpenChange) plans.Key { return k.Key })
		assert.Equal(t, want, got)
	}
}

func TestAChangeOfTheReplicationFactorKeepsWhichPartitionsAreDone(t *testing.T) {
	awaits := []Request{
		MoveRequest(plans.Reassign, "a", 0), MoveRequest(plans.Reassign, "a", 1), MoveRequest(plans.Reassign, "a", 2),
	}
	for key, want := range map[plans.Key][]int32{
		plans.TopicKey("a", plans.FieldReplicationFactor, ""): {1}, plans.BalanceKey: nil,
	} {
		t.Run(key.Describe(), func(t *testing.T) {
			s := stateAfter(
				planOf(1),
				Record{
					Kind:   KindCursor,
					Cursor: &cursorChange{Name: "prod", To: Cursor{Plan: "d", Open: []OpenChange{{Key: key, Awaits: awaits}}}},
				},
				Record{Kind: KindEnded, Moves: []plans.Move{{Topic: "a", Partition: 1}}},
				Record{Kind: KindLost, Moves: []plans.Move{{Topic: "a", Partition: 2}}},
			)
			got := s.Cursors()["prod"].Open[0]
			assert.Equal(t, want, got.Closed)
			assert.Len(t, got.Awaits, 2)
		})
	}
}

func TestTheRecordOfACursorHasItsTime(t *testing.T) {
	log := &memoryLog{}
	require.NoError(t, Open(log, "c1").SaveCursor(t.Context(), "prod", Cursor{Commit: "first"}, noon))
	got := read(t, log).Last.At
	assert.True(t, got.Equal(noon), "%+v", got)
}

func TestAnAcceptedValueStaysPendingUntilItIsVerified(t *testing.T) {
	request := Request{Op(plans.SetConfig), Item{Address: plans.TopicAddress("a"), Step: 1}}
	open := OpenChange{
		Key: plans.ConfigKey("a", "segment.ms"), Expected: []plans.ExplicitValue{"1"}, Value: "2", Awaits: []Request{request},
	}
	s := stateAfter(
		planOf(1),
		Record{Kind: KindCursor, Cursor: &cursorChange{Name: "prod", To: Cursor{Plan: "d", Open: []OpenChange{open}}}},
		Record{Kind: KindWrite, Write: &Write{Op: request.Op, Items: []Item{request.Item}}},
		Record{Kind: KindAnswer, Answer: &Answer{}},
	)
	got := s.Cursors()["prod"].Open
	require.Len(t, got, 1)
	require.Len(t, got[0].Sent, 1)
	require.Equal(t, Accepted, got[0].Sent[0].Outcome, "want one change with an accepted request")
	s.add(Record{Kind: KindEnded, Verified: s.Unverified([]Request{request})})
	assert.Empty(t, s.Cursors()["prod"].Open, "want no open change")
}

func TestAChangeStaysOpenIfItsPlanDoesOnlyAPart(t *testing.T) {
	move := MoveRequest(plans.Reassign, "a", 0)
	for _, isPartial := range []bool{false, true} {
		open := OpenChange{Awaits: []Request{move}, Partial: isPartial}
		assert.Equal(t, !isPartial, open.advance(map[Request]requestStage{move: requestVerified}), "Partial = %t", isPartial)
	}
}

func TestOnlyItsEndVerifiesAMove(t *testing.T) {
	move := MoveRequest(plans.Reassign, "a", 0)
	open := OpenChange{Key: plans.TopicKey("a", plans.FieldReplicationFactor, ""), Awaits: []Request{move}}
	open.Expected = []plans.ExplicitValue{"2"}
	open.noteSent(map[Request]requestStage{move: requestSent}, noon)
	s := &State{cursors: map[string]Cursor{"prod": {Open: []OpenChange{open}}}}
	got := s.Unverified([]Request{move})
	assert.Len(t, open.Sent, 1)
	assert.Empty(t, got)
}
