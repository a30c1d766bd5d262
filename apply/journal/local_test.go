package journal

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ballast/apply/temporary"
	"ballast/planner/plans"
	"ballast/state"
)

func open(t testing.TB, dir, cluster string) *Journal {
	t.Helper()
	log, err := OpenFile(dir, cluster)
	if err != nil {
		t.Fatal(err)
	}
	j := Open(log, cluster)
	t.Cleanup(func() { j.Close() })
	return j
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func ptr(s string) *string { return &s }

// writeJournal writes and closes a local journal of five records. It returns the journal's
// directory and the content of its file.
func writeJournal(t testing.TB) (dir string, text []byte) {
	t.Helper()
	dir = t.TempDir()
	j := open(t, dir, "c1")
	must(t, j.Lock(t.Context(), Holder{User: "ann", Host: "runner-1"}))
	m := plans.Move{Topic: "orders", Before: []state.BrokerID{1}, After: []state.BrokerID{1, 2}}
	for _, r := range []Record{
		{Kind: KindBegin, Begin: &Begin{}},
		{Kind: KindWrite, Write: &Write{Op: opReassign, Moves: []plans.Move{m}}},
		{Kind: KindAnswer, Answer: &Answer{Write: 3}},
		{Kind: KindEnded, Moves: []plans.Move{m}},
	} {
		must(t, j.Append(t.Context(), r))
	}
	must(t, j.Close())
	text, err := os.ReadFile(j.Name())
	must(t, err)
	return dir, text
}

func TestASecondRunIsToldWhoHoldsTheLock(t *testing.T) {
	dir := t.TempDir()
	first, second := open(t, dir, "c1"), open(t, dir, "c1")
	since := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	must(t, first.Lock(t.Context(), Holder{User: "ann", Host: "runner-1", PID: 42, Command: "apply", Since: since}))
	err := second.Lock(t.Context(), Holder{})
	if !errors.As(err, new(*LockedError)) || !strings.Contains(err.Error(), "apply by ann on runner-1 (process 42) since 2026-01-02T03:04:05Z") {
		t.Fatalf("got %v, want a *LockedError and %q in the error",
			err, "apply by ann on runner-1 (process 42) since 2026-01-02T03:04:05Z")
	}
	must(t, first.Close())
	must(t, second.Lock(t.Context(), Holder{}))
}

func TestALockWhoseFileWasDeletedIsNotHeld(t *testing.T) {
	dir := t.TempDir()
	j := open(t, dir, "c1")
	if j.Held(t.Context()) == nil {
		t.Error("held before it was taken")
	}
	must(t, j.Lock(t.Context(), Holder{}))
	must(t, j.Held(t.Context()))
	must(t, os.Remove(filepath.Join(dir, LocalDir, "c1.lock")))
	if j.Held(t.Context()) == nil {
		t.Error("held without its file")
	}
	second := open(t, dir, "c1")
	must(t, second.Lock(t.Context(), Holder{}))
	if j.Held(t.Context()) == nil {
		t.Error("held although a second run has the lock")
	}
	must(t, second.Held(t.Context()))
	for range 2 { // the second run's journal is empty at first
		if j.Append(t.Context(), Record{Kind: KindStop}) == nil {
			t.Error("it writes to the journal of the second run")
		}
		must(t, second.Append(t.Context(), Record{Kind: KindStop}))
	}
}

func TestAnApplyThatEndedStaysEnded(t *testing.T) {
	begin := Record{Kind: KindBegin, Begin: &Begin{Plan: []byte("{}")}}
	// This is the record of a later `throttle clear` that was killed.
	later := Record{Kind: KindWrite, Write: &Write{Op: OpRestore}}
	if m := stateAfter(begin, Record{Kind: KindEnd}, later); m.Unfinished() || !m.Complete() {
		t.Error("it counts as unfinished")
	}
	if m := stateAfter(begin, Record{Kind: KindStop}, later); !m.Unfinished() {
		t.Error("a run that was killed has ended")
	}
}

// A journal that was truncated at any byte is read up to its last complete record, and new records
// follow that one. It is refused if even its first record is incomplete.
func TestAJournalCutAtAnyByte(t *testing.T) {
	dir, text := writeJournal(t)
	first := bytes.IndexByte(text, '\n')
	for n := range text {
		j := open(t, dir, "c1")
		must(t, os.WriteFile(j.Name(), text[:n], 0o644))
		s, err := j.Read(t.Context())
		if n <= first {
			if !errors.As(err, new(*DamagedError)) {
				t.Fatalf("cut at %d: %v", n, err)
			}
			continue
		}
		whole := int64(bytes.Count(text[:n], []byte{'\n'}))
		if err != nil || s.Last.Seq != whole {
			t.Fatalf("cut at %d: %d records, %v; want %d", n, s.Last.Seq, err, whole)
		}
		must(t, j.Lock(t.Context(), Holder{}))
		must(t, j.Append(t.Context(), Record{Kind: KindEnd}))
		must(t, j.Close())
		if s, err = open(t, dir, "c1").Read(t.Context()); err != nil || s.Last.Seq != whole+1 || !s.Complete() {
			t.Fatalf("cut at %d and written on: %d records, %v", n, s.Last.Seq, err)
		}
	}
}

func TestAnUnreadableJournalIsRefusedWithItsLine(t *testing.T) {
	dir, text := writeJournal(t)
	lines := bytes.SplitAfter(text, []byte{'\n'})
	encoded := func(r Record) []byte {
		line, err := Encode(r)
		must(t, err)
		return append(line, '\n')
	}
	for name, c := range map[string]struct {
		text []byte
		line int
		why  string
	}{
		"edited":          {bytes.Join([][]byte{lines[0], lines[1], bytes.Replace(lines[2], []byte("orders"), []byte("orderz"), 1)}, nil), 3, "checksum"},
		"a line missing":  {bytes.Join([][]byte{lines[0], lines[2]}, nil), 2, "records are missing"},
		"another file":    {[]byte("hello\n"), 1, "not a record"},
		"empty":           {nil, 1, "empty"},
		"no beginning":    {lines[1], 1, "1 should follow"},
		"no checkpoint":   {encoded(Record{Seq: 1, Kind: KindEnd}), 1, "not a checkpoint"},
		"two checkpoints": {append(encoded(Empty().checkpoint("c1")), encoded(Record{Seq: 2, Checkpoint: &Checkpoint{}})...), 2, "second checkpoint"},
		"another cluster": {encoded(Empty().checkpoint("c2")), 1, "of cluster c2, not of c1"},
	} {
		t.Run(name, func(t *testing.T) {
			j := open(t, dir, "c1")
			must(t, os.WriteFile(j.Name(), c.text, 0o644))
			_, err := j.Read(t.Context())
			var damaged *DamagedError
			if !errors.As(err, &damaged) || damaged.Line != c.line || !strings.Contains(err.Error(), c.why) || !strings.Contains(err.Error(), j.Name()) {
				t.Errorf("got %v, want damage in line %d of the named journal: %s", err, c.line, c.why)
			}
		})
	}
}

// A run restores the earlier values that the journal records. Write access to the journal must not
// let anyone use this to change configs other than temporary settings.
func TestAJournalRestoresThrottlesAlone(t *testing.T) {
	const rate, list = "follower.replication.throttled.rate", "follower.replication.throttled.replicas"
	for _, c := range []struct {
		temporary.Setting
		ok bool
	}{
		{temporary.Setting{Key: temporary.Key{Type: state.BrokerResource, Of: "1", Name: rate}, Prior: ptr("1000")}, true},
		{temporary.Setting{Key: temporary.Key{Type: state.BrokerResource, Of: "1", Name: rate}}, true},
		{temporary.Setting{Key: temporary.Key{Type: state.BrokerResource, Of: "1", Name: rate}, Prior: ptr("+1000")}, true},
		{temporary.Setting{Key: temporary.Key{Type: state.TopicResource, Of: "orders", Name: list}, Prior: ptr("0:1,")}, true},
		{temporary.Setting{Key: temporary.Key{Type: state.TopicResource, Of: "orders", Name: list}, Prior: ptr("0:1,0:2")}, true},
		{temporary.Setting{Key: temporary.Key{Type: state.TopicResource, Of: "orders", Name: list}, Prior: ptr("*")}, true},
		{temporary.Setting{Key: temporary.Key{Type: state.BrokerResource, Of: "1", Name: rate}, Prior: ptr("-1")}, false},
		{temporary.Setting{Key: temporary.Key{Type: state.TopicResource, Of: "orders", Name: list}, Prior: ptr("hello")}, false},
		{temporary.Setting{Key: temporary.Key{Type: state.TopicResource, Of: "orders", Name: "retention.ms"}, Prior: ptr("1")}, false},
		{temporary.Setting{Key: temporary.Key{Type: state.BrokerResource, Of: "1", Name: "log.retention.ms"}, Prior: ptr("1")}, false},
		{temporary.Setting{Key: temporary.Key{Type: state.TopicResource, Of: "orders", Name: rate}, Prior: ptr("1")}, false},
	} {
		settings := []temporary.Setting{c.Setting}
		for _, records := range [][]Record{
			{{Kind: KindCheckpoint, Checkpoint: &Checkpoint{Version: Version, Settings: settings}}},
			{{Kind: KindCheckpoint, Checkpoint: &Checkpoint{Version: Version, Progress: &progress{Finished: []finished{{Settings: settings}}}}}},
			{Empty().checkpoint(""), {Kind: KindWrite, Write: &Write{Op: OpSet, Settings: settings}}},
		} {
			log := logOf(t, records...)
			if _, err := Open(log, "").Read(t.Context()); (err == nil) != c.ok {
				t.Errorf("%s: got %v, want success: %v", log.records, err, c.ok)
			}
		}
	}
}

// withRightChecksums recomputes the checksum of each line, as a forger would. Without that, a
// changed record would be rejected before it is parsed.
func withRightChecksums(text []byte) []byte {
	text = bytes.Clone(text)
	for line := range bytes.SplitSeq(text, []byte("\n")) {
		if len(line) >= headerBytes {
			copy(line, header(append([]byte("{"), line[headerBytes:]...)))
		}
	}
	return text
}

func FuzzRecords(f *testing.F) {
	_, text := writeJournal(f)
	f.Add(text, true)
	f.Add([]byte(strings.Join(finishedJournal(3), "\n")+"\n"), true)
	f.Add(text[:len(text)-7], false)
	f.Fuzz(func(t *testing.T, text []byte, forged bool) {
		if forged {
			text = withRightChecksums(text)
		}
		j := open(t, t.TempDir(), "c1")
		must(t, os.MkdirAll(filepath.Dir(j.Name()), 0o755))
		must(t, os.WriteFile(j.Name(), text, 0o644))
		s, err := j.Read(t.Context())
		if err != nil {
			return
		}
		s.Cursors()
		_, _ = j.History(t.Context())
		if _, err := Open(logOf(t, s.checkpoint("c1")), "c1").Read(t.Context()); err != nil {
			t.Fatal("its checkpoint does not read back:", err)
		}
	})
}

func TestARecordCannotHideSettingsBehindOtherContent(t *testing.T) {
	forged := []temporary.Setting{{Key: temporary.TopicKey("orders", "retention.ms"), Prior: ptr("1"), Ours: []string{"9"}}}
	for _, r := range []Record{
		{Kind: KindBegin, Begin: &Begin{}, Write: &Write{Op: OpSet, Settings: forged}},
		{Kind: KindWrite, Begin: &Begin{}, Write: &Write{Op: OpSet, Settings: forged}},
		{Kind: KindStop, Write: &Write{Op: OpRestore}},
	} {
		line, err := Encode(r)
		must(t, err)
		if _, err := Decode(line); err == nil {
			t.Errorf("accepted %s", line)
		}
	}
}
