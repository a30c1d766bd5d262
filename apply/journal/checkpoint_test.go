package journal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"ballast/apply/temporary"
	"ballast/apply/throttle"
	"ballast/planner/plans"
	"ballast/state"
)

// memoryLog is a Log that keeps its records in memory. Its lock is always free.
type memoryLog struct {
	Log
	records [][]byte
	// written is the number of bytes appended so far.
	written int
	// failure is the error that writes return. They take effect even if it is set.
	failure error
}

func (m *memoryLog) Name() string                                 { return "memory" }
func (m *memoryLog) Topic() string                                { return "" }
func (m *memoryLog) Held(context.Context) error                   { return nil }
func (m *memoryLog) Holder(context.Context) ([]byte, bool, error) { return nil, false, nil }
func (m *memoryLog) Records(context.Context) ([][]byte, error)    { return m.records, nil }
func (m *memoryLog) text() string                                 { return string(bytes.Join(m.records, nil)) }

func (m *memoryLog) Checkpoint(ctx context.Context, record []byte) error {
	m.records = nil
	return m.Append(ctx, record)
}

func (m *memoryLog) Append(_ context.Context, record []byte) error {
	m.records = append(m.records, record)
	m.written += len(record)
	return m.failure
}

// logOf returns a log that holds the records, with sequence numbers starting at 1.
func logOf(t rapid.TB, records ...Record) *memoryLog {
	log := &memoryLog{}
	for i, r := range records {
		r.Seq = int64(i + 1)
		text, err := Encode(r)
		if err != nil {
			t.Fatal(err)
		}
		log.records = append(log.records, text)
	}
	return log
}

// read returns the state that the next run on cluster c1 would read from log.
func read(t rapid.TB, log Log) *State {
	s, err := Open(log, "c1").Read(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func stateAfter(records ...Record) *State {
	s := Empty()
	for _, r := range records {
		s.add(r)
	}
	return s
}

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

// drawRecords returns one random record. A write record is usually followed by its answer.
func drawRecords(t *rapid.T) []Record {
	n := rapid.Int32Range(0, 2).Draw(t, "n")
	moves := []plans.Move{{Topic: "a", Partition: n, Before: []state.BrokerID{1}, After: []state.BrokerID{2}}}
	dirMoves := []plans.LogDirMove{{TopicPartition: moves[0].Key(), Broker: 1, To: "/b"}}
	request := MoveRequest(plans.Reassign, "a", n)
	setting := temporary.Setting{Key: temporary.BrokerKey(state.BrokerID(n), state.LeaderRate), Ours: []string{"1"}}
	holder := &Holder{PID: int(n)}
	key := OpenChange{Key: plans.TopicKey("a", plans.FieldReplicationFactor, ""), Expected: []plans.OwnValue{"1"}, Awaits: []Request{request}}
	r := rapid.SampledFrom([]Record{
		{Kind: KindBegin, Holder: holder, Begin: &Begin{Plan: []byte("{}"), Outline: &Outline{Digest: "d"}, Waiting: n == 0}},
		{Kind: KindBegin, Holder: holder, Begin: &Begin{}},
		{Kind: KindBaselines, Baselines: []Baseline{{Work: []plans.Address{"balance"}, Excused: Outages{Offline: []state.TopicPartition{moves[0].Key()}}}}},
		{Kind: KindWrite, Write: &Write{Op: opReassign, Items: []Item{request.Item}, Moves: moves}},
		{Kind: KindWrite, Write: &Write{Op: OpCancel, Moves: moves}},
		{Kind: KindWrite, Write: &Write{Op: Op(plans.MoveLogDir), Items: []Item{LogDirItem(&dirMoves[0])}, LogDirMoves: dirMoves}},
		{Kind: KindWrite, Write: &Write{Op: OpSet, Settings: []temporary.Setting{setting}}},
		{Kind: KindWrite, Write: &Write{Op: OpRestore, Settings: []temporary.Setting{setting}}},
		{Kind: KindEnded, Moves: moves, LogDirMoves: dirMoves},
		{Kind: KindLost, Moves: moves, LogDirMoves: dirMoves},
		{Kind: KindReleased, Released: []temporary.Key{setting.Key}},
		{Kind: KindCordons, Cordons: map[state.BrokerID]string{state.BrokerID(n): "/a"}},
		{Kind: KindCursor, Cursor: &cursorChange{Name: "prod", To: Cursor{Plan: "d", Open: []OpenChange{key}}}},
		{Kind: KindPace, Pace: &throttle.Pace{Behind: []state.TopicPartition{moves[0].Key()}}},
		{Kind: KindStop, Holder: holder, Note: "interrupted"},
		{Kind: KindEnd, Holder: holder, Cancelled: n == 0},
	}).Draw(t, "record")
	if r.Write == nil {
		return []Record{r}
	}
	no := map[int]string{0: "no"}
	return append([]Record{r}, rapid.SampledFrom([][]Record{
		nil, // the run was killed
		{{Kind: KindAnswer, Answer: &Answer{}}},
		{{Kind: KindAnswer, Answer: &Answer{Refused: no}}},
		{{Kind: KindAnswer, Answer: &Answer{Unanswered: no}}},
	}).Draw(t, "answer")...)
}

func TestACheckpointAnywhereChangesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := []Record{Empty().checkpoint("c1")}
		shortened := slices.Clone(all)
		for range rapid.IntRange(1, 30).Draw(t, "length") {
			for _, r := range drawRecords(t) {
				r.At = noon.Add(time.Duration(len(all)) * 20 * time.Second)
				all, shortened = append(all, r), append(shortened, r)
			}
			if rapid.Bool().Draw(t, "checkpoint") {
				shortened = []Record{read(t, logOf(t, shortened...)).checkpoint("c1")}
			}
		}
		comparable := func(records []Record) *State {
			s := read(t, logOf(t, records...))
			s.Last, s.isNewSetting, s.placementsBeforeWrite = Record{At: s.Last.At}, nil, nil
			if s.Complete() && s.Begin != nil {
				s.Begin = &Begin{Outline: s.Begin.Outline}
			}
			if s.Complete() {
				s.Ended, s.Outcomes, s.Pace = nil, nil, nil
			}
			return s
		}
		everything := cmp.Exporter(func(reflect.Type) bool { return true })
		if diff := cmp.Diff(comparable(all), comparable(shortened), everything, cmpopts.EquateEmpty()); diff != "" {
			t.Fatal(diff)
		}
	})
}

// planOf returns a begin record whose plan is about size bytes long.
func planOf(size int) Record {
	return Record{Kind: KindBegin, Begin: &Begin{Plan: fmt.Appendf(nil, "%q", strings.Repeat("x", size)), Outline: &Outline{Digest: "d"}}}
}

func TestALargePlanIsKeptOnlyUntilItHasEnded(t *testing.T) {
	log := &memoryLog{}
	j := Open(log, "c1")
	must(t, j.Append(t.Context(), planOf(1_000_000)))
	must(t, j.Append(t.Context(), Record{Kind: KindStop}))
	if s := read(t, log); len(s.Begin.Plan) < 1_000_000 || log.written > 1_100_000 {
		t.Errorf("%d bytes of the plan are kept, and %d were written", len(s.Begin.Plan), log.written)
	}
	must(t, j.Append(t.Context(), Record{Kind: KindEnd}))
	if size := len(log.text()); size > 2000 || !read(t, log).Complete() {
		t.Errorf("%d bytes are left, want a complete journal of at most 2000", size)
	}
}

func TestALongRunKeepsItsJournalShort(t *testing.T) {
	log := &memoryLog{}
	j := Open(log, "c1")
	must(t, j.Append(t.Context(), planOf(1000)))
	setting := temporary.Setting{Key: temporary.BrokerKey(1, state.LeaderRate), Ours: []string{"1"}}
	for range 1000 {
		must(t, j.Append(t.Context(), Record{Kind: KindWrite, Write: &Write{Op: OpSet, Settings: []temporary.Setting{setting}}}))
		must(t, j.Append(t.Context(), Record{Kind: KindAnswer, Answer: &Answer{Refused: map[int]string{0: "no"}}}))
		// A checkpoint between a write and its answer would drop the write that the answer refers
		// to.
		if len(log.records) == 2 {
			t.Fatal("an answer follows a checkpoint")
		}
	}
	if s, size := read(t, log), len(log.text()); size > 2*minSaving || !s.Unfinished() || s.Outstanding() {
		t.Errorf("%d bytes add up to %+v; want at most %d bytes, and an unfinished plan with nothing outstanding", size, s, 2*minSaving)
	}
}

func TestSmallMergesDoNotWritePendingChangesAgain(t *testing.T) {
	log := &memoryLog{}
	var pending []OpenChange
	for i := range 2000 {
		key := plans.TopicKey(fmt.Sprintf("t%04d", i), plans.FieldExists, "")
		pending = append(pending, OpenChange{Key: key, Since: "first", Opened: noon, Expected: []plans.OwnValue{}, Reason: "it is not empty"})
	}
	must(t, Open(log, "c1").SaveCursor(t.Context(), "prod", Cursor{Commit: "first", Open: pending}, noon))
	once := log.written
	for _, commit := range []string{"second", "third", "fourth"} {
		j := Open(log, "c1")
		own := OpenChange{Key: plans.TopicKey("a", plans.FieldExists, ""), Started: true}
		must(t, j.SaveCursor(t.Context(), "prod", Cursor{Commit: commit, Open: append([]OpenChange{own}, pending...), Plan: "d"}, noon))
		must(t, j.Append(t.Context(), planOf(1000)))
		must(t, j.Append(t.Context(), Record{Kind: KindEnd}))
		must(t, j.SaveCursor(t.Context(), "prod", Cursor{Commit: commit, Open: pending}, noon))
	}
	if c := read(t, log).Cursors()["prod"]; c.Commit != "fourth" || len(c.Open) != 2000 || log.written > once+10_000 {
		t.Errorf("commit %q has %d pending changes after %d bytes were written, want \"fourth\" with 2000 after at most %d",
			c.Commit, len(c.Open), log.written, once+10_000)
	}
}

func TestACursorIsSavedOnlyIfItDiffers(t *testing.T) {
	log := &memoryLog{}
	j := Open(log, "c1")
	key := OpenChange{Key: plans.BalanceKey, Opened: time.Now(), Closed: []int32{1}}
	for range 2 {
		must(t, j.SaveCursor(t.Context(), "prod", Cursor{Commit: "a", Open: []OpenChange{key}}, noon))
	}
	s, err := j.Read(t.Context())
	if err != nil || s.Last.Seq != 2 {
		t.Fatalf("got %d records and the error %v, want 2 records", s.Last.Seq, err)
	}
	changed := s.Cursors()["prod"]
	changed.Open[0].Closed[0] = 2
	must(t, j.SaveCursor(t.Context(), "prod", changed, noon))
	if got := read(t, log).Cursors()["prod"].Open; len(got) != 1 || got[0].Closed[0] != 2 {
		t.Errorf("after a change in place, the pending changes are %+v, want one in which partition 2 is done", got)
	}
	if j.SaveCursor(t.Context(), "prod", Cursor{Open: []OpenChange{{Key: plans.Key{Field: "new"}}}}, noon) == nil {
		t.Error("it has saved a key that it would never return")
	}
}

func TestAWriteThatFailedCanHaveArrived(t *testing.T) {
	log := &memoryLog{}
	j := Open(log, "c1")
	must(t, j.Append(t.Context(), planOf(1)))
	log.failure = errors.New("no answer")
	if j.Append(t.Context(), Record{Kind: KindStop, Note: "interrupted"}) == nil {
		t.Fatal("no error")
	}
	log.failure = nil
	must(t, j.Append(t.Context(), Record{Kind: KindEnd}))
	if s := read(t, log); s.Note != "interrupted" || !s.Complete() {
		t.Errorf("got %+v, want Note = %q and Complete() = true", s, "interrupted")
	}
}

func TestAMoveThatAnotherToolHasRedirectedIsNotOurs(t *testing.T) {
	target := []state.BrokerID{1, 2}
	s := stateAfter(Record{Kind: KindWrite, Write: &Write{Op: opReassign, Moves: []plans.Move{{Topic: "a", After: target}}}})
	moved, other := state.TopicPartition{Topic: "a"}, state.TopicPartition{Topic: "b"}
	if !s.OwnsMove(moved, target) || s.OwnsMove(moved, []state.BrokerID{1, 3}) || s.OwnsMove(other, nil) {
		t.Errorf("got %+v, want OwnsMove(moved, target) = true, OwnsMove(moved, []state.BrokerID{1, 3}) = false and OwnsMove(other, nil) = false",
			s.Moves)
	}
}

func TestAReportSeesWhatHasFinishedWhileItWasRead(t *testing.T) {
	moves := []plans.Move{{Topic: "a", Partition: 0}, {Topic: "a", Partition: 1}}
	setting := temporary.Setting{Key: temporary.BrokerKey(1, state.LeaderRate), Ours: []string{"1"}}
	s := stateAfter(
		Record{Kind: KindWrite, Write: &Write{Op: OpSet, Settings: []temporary.Setting{setting}}},
		Record{Kind: KindWrite, Write: &Write{Op: opReassign, Moves: moves}},
		Record{Kind: KindEnded, At: noon.Add(-time.Second), Moves: moves[:1]},
		Record{Kind: KindEnded, At: noon.Add(time.Second), Moves: moves[1:]},
		Record{Kind: KindReleased, At: noon.Add(2 * time.Second), Released: []temporary.Key{setting.Key}},
	)
	seen := s.withFinishedSince(noon)
	if len(seen.Moves) != 1 || seen.SortedMoves()[0].Partition != 1 || seen.Setting(setting.Key) == nil || s.Outstanding() {
		t.Errorf("the report sees %+v of %+v; want it to see the move of partition 1 and the setting, although nothing is outstanding",
			seen, s)
	}
	if s.add(Record{Kind: KindEnded, At: noon.Add(time.Hour), Moves: moves[:1]}); len(s.finished) != 1 {
		t.Errorf("an hour later it remembers %+v, want only the latest record", s.finished)
	}
}

func TestASettingCountsAsRestoredOnlyOnceKafkaHasAcceptedItsRestore(t *testing.T) {
	settings := []temporary.Setting{{Key: temporary.BrokerKey(1, state.LeaderRate), Ours: []string{"1"}}}
	set := Record{Kind: KindWrite, Write: &Write{Op: OpSet, Settings: settings}}
	restore := Record{Kind: KindWrite, Write: &Write{Op: OpRestore, Settings: settings}}
	for name, c := range map[string]struct {
		write  Record
		answer Answer
		want   bool
	}{
		"accepted":   {restore, Answer{}, true},
		"refused":    {restore, Answer{Refused: map[int]string{0: "no"}}, false},
		"unanswered": {restore, Answer{Unanswered: map[int]string{0: "timeout"}}, false},
		"set again":  {set, Answer{}, false},
	} {
		s := stateAfter(set, c.write, Record{Kind: KindAnswer, Answer: &c.answer})
		afterCheckpoint := read(t, logOf(t, s.checkpoint("c1")))
		if before, after := s.Setting(settings[0].Key).Restored, afterCheckpoint.Setting(settings[0].Key).Restored; before != c.want || after != c.want {
			t.Errorf("%s: restored is %t, and %t after a checkpoint, want %t both times", name, before, after, c.want)
		}
	}
}

func TestAReportSeesAMoveThatWasCancelledWhileItWasRead(t *testing.T) {
	move := plans.Move{Topic: "a", After: []state.BrokerID{1}}
	s := stateAfter(
		Record{Kind: KindWrite, Write: &Write{Op: opReassign, Moves: []plans.Move{move}}},
		Record{Kind: KindLost, At: noon.Add(time.Second), Moves: []plans.Move{move}},
	)
	if !s.withFinishedSince(noon).OwnsMove(move.Key(), move.After) {
		t.Error("the report takes the move for another tool's")
	}
}

func TestAReportSeesTheLatestMoveOfAPartition(t *testing.T) {
	first := []plans.Move{{Topic: "a", After: []state.BrokerID{1}}}
	second := []plans.Move{{Topic: "a", After: []state.BrokerID{2}}}
	s := stateAfter(
		Record{Kind: KindEnded, At: noon.Add(time.Second), Moves: first},
		Record{Kind: KindWrite, Write: &Write{Op: opReassign, Moves: second}},
	)
	if got := s.withFinishedSince(noon).SortedMoves(); !reflect.DeepEqual(got, second) {
		t.Errorf("it sees %+v", got)
	}
}

func TestAReportSeesFinishedLogDirMovesAlsoAfterACheckpoint(t *testing.T) {
	moves := []plans.LogDirMove{{TopicPartition: state.TopicPartition{Topic: "a"}, Broker: 1, To: "/b"}}
	running := stateAfter(
		planOf(1),
		Record{Kind: KindWrite, Write: &Write{Op: Op(plans.MoveLogDir), LogDirMoves: moves}},
		Record{Kind: KindEnded, At: noon.Add(time.Second), LogDirMoves: moves},
	)
	for name, s := range map[string]*State{"before": running, "after": read(t, logOf(t, running.checkpoint("c1")))} {
		if seen := s.withFinishedSince(noon); !seen.HasLogDirMove(moves[0].Request()) || s.Outstanding() {
			t.Errorf("%s the checkpoint, it sees %v of %v", name, seen.LogDirMoves, s.LogDirMoves)
		}
	}
}

func TestAReportSeesTheFinishedMovesOfARunThatHasEnded(t *testing.T) {
	move := plans.Move{Topic: "a", After: []state.BrokerID{1}}
	records := []Record{
		planOf(1),
		{Kind: KindWrite, Write: &Write{Op: opReassign, Moves: []plans.Move{move}}},
		{Kind: KindEnded, At: noon.Add(time.Second), Moves: []plans.Move{move}},
		{Kind: KindEnd, At: noon.Add(2 * time.Second)},
	}
	next := planOf(1)
	next.At = noon.Add(3 * time.Second)
	for name, s := range map[string]*State{
		"a checkpoint":  read(t, logOf(t, stateAfter(records...).checkpoint("c1"))),
		"the next plan": stateAfter(append(records, next)...),
	} {
		if !s.withFinishedSince(noon).OwnsMove(move.Key(), move.After) {
			t.Errorf("after %s, the report takes the move for another tool's", name)
		}
	}
}

func TestAReportSeesTheEarlierValuesOfAThrottle(t *testing.T) {
	key := temporary.TopicKey("a", state.FollowerList)
	set := func(values ...string) Record {
		settings := []temporary.Setting{{Key: key, Ours: values}}
		return Record{Kind: KindWrite, At: noon.Add(time.Second), Write: &Write{Op: OpSet, Settings: settings}}
	}
	released := Record{Kind: KindReleased, At: noon.Add(time.Second), Released: []temporary.Key{key}}
	for name, s := range map[string]*State{
		"released and set again": stateAfter(set("0:4"), released, set("2:4")),
		"rewritten often":        stateAfter(set("0:4"), set("0:4", "1:4"), set("1:4", "2:4")),
	} {
		if seen := s.withFinishedSince(noon).Setting(key); !seen.IsOurs(new("0:4")) || *seen.Latest() != "2:4" {
			t.Errorf("%s: the report sees %q, want 0:4 among them, and 2:4 last", name, seen.Ours)
		}
	}
}

func TestAReportSeesTheEarlierTargetOfAMoveUntilKafkaHasAnswered(t *testing.T) {
	move := plans.Move{Topic: "a", After: []state.BrokerID{2}}
	retarget := Retarget{TopicPartition: move.Key(), Earlier: []state.BrokerID{1}}
	write := &Write{Op: opReassign, Moves: []plans.Move{move}, Retargets: []Retarget{retarget}}
	s := stateAfter(
		Record{Kind: KindWrite, At: noon.Add(-time.Second), Write: write},
		Record{Kind: KindAnswer, At: noon.Add(time.Second), Answer: &Answer{}},
	)
	if !s.withFinishedSince(noon).OwnsMove(move.Key(), retarget.Earlier) {
		t.Error("the report takes the earlier move for another tool's")
	}
}

func TestANewPlanForgetsTheProgressOfTheLastOne(t *testing.T) {
	moves := []plans.Move{{Topic: "a"}}
	first := planOf(1)
	first.At = noon
	records := []Record{
		first,
		{Kind: KindWrite, Write: &Write{Op: OpCancel, Moves: moves}},
		{Kind: KindEnded, At: noon.Add(time.Second), Moves: moves},
		{Kind: KindStop, At: noon.Add(time.Minute), Note: "interrupted"},
	}
	for want, s := range map[string]*State{
		`"interrupted", 1 cancelled`: stateAfter(records...),
		`"", 0 cancelled`:            stateAfter(append(records, planOf(1))...),
	} {
		got := fmt.Sprintf("%q, %d cancelled", s.Note, len(s.Cancels))
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAJournalShrinksAsSoonAsItsStateDoes(t *testing.T) {
	large := Cursor{Commit: "a", Open: []OpenChange{{Key: plans.BalanceKey, Reason: strings.Repeat("x", 2*minSaving)}}}
	for name, write := range map[string]func(*Journal) error{
		"a small plan replaces a large one": func(j *Journal) error {
			return errors.Join(j.Append(t.Context(), planOf(2*minSaving)), j.Append(t.Context(), planOf(1)))
		},
		"a large change is no longer pending": func(j *Journal) error {
			return errors.Join(j.SaveCursor(t.Context(), "prod", large, noon), j.SaveCursor(t.Context(), "prod", Cursor{Commit: "a"}, noon))
		},
	} {
		log := &memoryLog{}
		j := Open(log, "c1")
		must(t, write(j))
		must(t, j.Append(t.Context(), Record{Kind: KindStop, Note: "interrupted"}))
		if size := len(log.text()); size > 2000 || len(log.records) != 2 || read(t, log).Note != "interrupted" {
			t.Errorf("%s: %d bytes are left in %d records, want at most 2000 in 2 records, with the note \"interrupted\"",
				name, size, len(log.records))
		}
	}
}

func TestAReaderNoticesOtherRecordsOfTheSameSize(t *testing.T) {
	log := &memoryLog{}
	j := Open(log, "c1")
	for _, note := range []string{"one", "two"} {
		log.records = logOf(t, Empty().checkpoint("c1"), Record{Kind: KindStop, Note: note}).records
		if s, err := j.Read(t.Context()); err != nil || s.Note != note {
			t.Errorf("got %q, want %q: %v", s.Note, note, err)
		}
	}
}

func TestNothingIsAppendedToAJournalThatWasFoundDamaged(t *testing.T) {
	log := &memoryLog{}
	j := Open(log, "c1")
	must(t, j.Append(t.Context(), planOf(1)))
	log.records = append(log.records, []byte("garbage"))
	if _, err := j.Read(t.Context()); err == nil {
		t.Fatal("it reads garbage")
	}
	written := log.written
	if err := j.Append(t.Context(), Record{Kind: KindEnd}); !errors.As(err, new(*DamagedError)) || log.written != written {
		t.Errorf("%d bytes were appended: %v", log.written-written, err)
	}
}

func TestAMinISRIsRestoredToNoMoreThanTheDeclaredValue(t *testing.T) {
	hold := temporary.Setting{Key: temporary.MinISRKey("a"), Prior: new("3"), Ours: []string{"1"}}
	log := logOf(t, Empty().checkpoint("c1"), Record{Kind: KindWrite, Write: &Write{Op: OpSet, Settings: []temporary.Setting{hold}}})
	for name, c := range map[string]struct {
		declared state.ConfigValue
		want     *string
	}{
		"not declared":     {state.ConfigValue{}, new("3")},
		"a higher one":     {state.ConfigValue{Value: "4", Source: state.SourceTopic}, new("3")},
		"a lower one":      {state.ConfigValue{Value: "2", Source: state.SourceTopic}, new("2")},
		"an equal default": {state.ConfigValue{Value: "3", Source: state.SourceCluster}, new("3")},
		"a lower default":  {state.ConfigValue{Value: "2", Source: state.SourceCluster}, nil},
	} {
		j := Open(log, "c1")
		override := hold.OwnValue(map[string]state.ConfigValue{state.MinISRConfig: c.declared})
		j.LimitRestores(
			func(string) (*string, bool) { return override, c.declared.Value != "" },
			func(context.Context) (state.ConfigValue, bool) { return c.declared, true })
		s, err := j.Read(t.Context())
		must(t, err)
		if got := s.Setting(hold.Key).Prior; !state.SameOverride(got, c.want) {
			t.Errorf("%s: it restores %s, want %s", name, state.QuoteValue(got), state.QuoteValue(c.want))
		}
	}
}

func TestARestoreRemovesAMinISROnlyIfTheDeclaredOneIsStillToCome(t *testing.T) {
	for name, c := range map[string]struct {
		declared  *string
		inherited string
		want      *string
	}{
		"the files set none":           {nil, "3", nil},
		"the default is lower":         {new("3"), "2", nil},
		"the default is the same":      {new("2"), "2", new("2")},
		"the default is higher":        {new("2"), "3", new("2")},
		"the default is unknown":       {new("2"), "", new("2")},
		"it claims the declared value": {new("4"), "2", new("4")},
	} {
		hold := temporary.Setting{Key: temporary.MinISRKey("a"), Inherited: &state.ConfigValue{Value: "1"}, Ours: []string{"1", "4"}}
		write := Record{Kind: KindWrite, Write: &Write{Op: OpSet, Settings: []temporary.Setting{hold}}}
		j := Open(logOf(t, Empty().checkpoint("c1"), write), "c1")
		j.LimitRestores(
			func(string) (*string, bool) { return c.declared, true },
			func(context.Context) (state.ConfigValue, bool) {
				return state.ConfigValue{Value: c.inherited}, c.inherited != ""
			})
		s, err := j.Read(t.Context())
		must(t, err)
		if got := s.Setting(hold.Key).Prior; !state.SameOverride(got, c.want) {
			t.Errorf("%s: it restores %s, want %s", name, state.QuoteValue(got), state.QuoteValue(c.want))
		}
	}
}

func TestACheckpointCanLackItsPlanOrItsHistory(t *testing.T) {
	for name, c := range map[string]Checkpoint{
		"no plan":    {History: []historyEntry{{}}, Progress: &progress{}},
		"no history": {Progress: &progress{Begin: planOf(1).Begin}},
	} {
		c.Version, c.Cluster = Version, "c1"
		if s := read(t, logOf(t, Record{Kind: KindCheckpoint, Checkpoint: &c}, Record{Kind: KindEnd})); !s.Complete() {
			t.Errorf("%s: got %+v, want Complete() = true", name, s)
		}
	}
}

func TestACheckpointKeepsAllButTheDocumentOfAPlanThatHasEnded(t *testing.T) {
	begin := planOf(1)
	begin.Begin.Unknown = UnknownFields{"newer": []byte("7")}
	s := read(t, logOf(t, stateAfter(begin, Record{Kind: KindEnd}).checkpoint("c1")))
	if s.Last.Kind != KindCheckpoint {
		t.Errorf("the record is of the kind %q", s.Last.Kind)
	}
	if b := s.Begin; len(b.Plan) > 0 || b.Outline == nil || b.Outline.Digest != "d" || string(b.Unknown["newer"]) != "7" {
		t.Errorf("got %+v, want Plan empty, Outline other than nil, Outline.Digest = %q and Unknown[newer] = %q", b, "d", "7")
	}
}

func TestACheckpointListsOutcomesInOrder(t *testing.T) {
	var want []requestOutcome
	s := stateAfter(planOf(1))
	// Each bit of the number sets one field, so that every field decides the order of some requests.
	for n := range 64 {
		bit := func(i int) int { return n >> i & 1 }
		request := Request{Op(fmt.Sprint(bit(5))), Item{
			Address: plans.TopicAddress(fmt.Sprint(bit(4))), Step: bit(3), Partition: int32(bit(2)),
			Broker: state.BrokerID(bit(1)), Replica: fmt.Sprint(bit(0)),
		}}
		s.Outcomes[request] = Accepted
		want = append(want, requestOutcome{request, Accepted})
	}
	if got := s.checkpoint("c1").Checkpoint.Progress.Outcomes; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %v", got, want)
	}
}

func TestACheckpointIsWrittenOnlyIfItSavesEnough(t *testing.T) {
	for name, c := range map[string]struct {
		dropped, kept int
		want          bool
	}{
		"too few bytes":     {minSaving * 3 / 4, minSaving / 2, false},
		"enough bytes":      {minSaving * 5 / 4, minSaving / 2, true},
		"less than a third": {minSaving * 3 / 2, 4 * minSaving, false},
		"more than a third": {minSaving * 5 / 2, 4 * minSaving, true},
	} {
		log := logOf(t, Empty().checkpoint("c1"), planOf(c.dropped))
		must(t, Open(log, "c1").Append(t.Context(), planOf(c.kept)))
		if (len(log.records) == 1) != c.want {
			t.Errorf("%s: %d records are left, want a single checkpoint: %t", name, len(log.records), c.want)
		}
	}
}
