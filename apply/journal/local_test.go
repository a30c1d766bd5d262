package journal

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ballast/apply/temporary"
	"ballast/plans"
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

// written is a local journal of four records, closed.
func written(t testing.TB) (dir string, text []byte) {
	t.Helper()
	dir = t.TempDir()
	j := open(t, dir, "c1")
	must(t, j.Lock(t.Context(), Holder{User: "ann", Host: "runner-1"}))
	_, err := j.Begin(t.Context(), Record{Begin: &Begin{}})
	must(t, err)
	m := plans.Move{Topic: "orders", Before: []state.BrokerID{1}, After: []state.BrokerID{1, 2}}
	for _, r := range []Record{
		{Kind: KindWrite, Write: &Write{Op: opReassign, Moves: []plans.Move{m}}},
		{Kind: KindAnswer, Answer: &Answer{Write: 2}},
		{Kind: KindEnded, Moves: []plans.Move{m}},
	} {
		_, err := j.Append(t.Context(), r)
		must(t, err)
	}
	must(t, j.Close())
	text, err = os.ReadFile(j.Name())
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
		t.Fatal(err)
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
}

func TestAnApplyThatEndedStaysEnded(t *testing.T) {
	begin := Record{Kind: KindBegin, Begin: &Begin{Plan: []byte("{}")}}
	later := Record{Kind: KindWrite, Write: &Write{Op: OpRestore}} // by `throttle clear`, which was killed
	if m := Replay([]Record{begin, {Kind: KindEnd}, later}); m.Unfinished() || !m.Complete() {
		t.Error("it could be resumed")
	}
	if m := Replay([]Record{begin, {Kind: KindStop}, {Kind: KindResume}, later}); !m.Unfinished() {
		t.Error("a run that was killed has ended")
	}
}

// A journal that was cut at any byte is read up to its last whole record and written on
// from there. It is refused if not even the first is whole.
func TestAJournalCutAtAnyByte(t *testing.T) {
	dir, text := written(t)
	first := bytes.IndexByte(text, '\n')
	for n := range text {
		j := open(t, dir, "c1")
		must(t, os.WriteFile(j.Name(), text[:n], 0o644))
		records, err := j.Records(t.Context())
		if n <= first {
			if !errors.As(err, new(*DamagedError)) {
				t.Fatalf("cut at %d: %v", n, err)
			}
			continue
		}
		whole := bytes.Count(text[:n], []byte{'\n'})
		if err != nil || len(records) != whole {
			t.Fatalf("cut at %d: %d records, %v; want %d", n, len(records), err, whole)
		}
		last, err := j.Append(t.Context(), Record{Kind: KindEnd})
		if err != nil || last.Seq != int64(whole+1) {
			t.Fatalf("cut at %d: appended as %d, %v", n, last.Seq, err)
		}
		if records, err = j.Records(t.Context()); err != nil || len(records) != whole+1 || records[whole].Kind != KindEnd {
			t.Fatalf("cut at %d and written on: %d records, %v", n, len(records), err)
		}
		must(t, j.Close())
	}
}

func TestAnUnreadableJournalIsRefusedWithItsLine(t *testing.T) {
	dir, text := written(t)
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
		"edited":          {bytes.Join([][]byte{lines[0], bytes.Replace(lines[1], []byte("orders"), []byte("orderz"), 1), lines[2]}, nil), 2, "checksum"},
		"a line missing":  {bytes.Join([][]byte{lines[0], lines[2]}, nil), 2, "records are missing"},
		"another file":    {[]byte("hello\n"), 1, "not a record"},
		"empty":           {nil, 1, "empty"},
		"no beginning":    {lines[1], 1, "1 should follow"},
		"another cluster": {encoded(Record{Seq: 1, Kind: KindBegin, Begin: &Begin{Version: Version, Cluster: "c2"}}), 1, "of cluster c2, not of c1"},
		"another version": {encoded(Record{Seq: 1, Kind: KindBegin, Begin: &Begin{Version: 1, Cluster: "c1"}}), 1, "journal version 1"},
	} {
		t.Run(name, func(t *testing.T) {
			j := open(t, dir, "c1")
			must(t, os.WriteFile(j.Name(), c.text, 0o644))
			_, err := j.Records(t.Context())
			var damaged *DamagedError
			if !errors.As(err, &damaged) || damaged.Line != c.line || !strings.Contains(err.Error(), c.why) || !strings.Contains(err.Error(), j.Name()) {
				t.Error(err)
			}
		})
	}
}

// A run puts back what the journal says was there before. Whoever can write to the
// journal must not be able to change anything but temporary settings by that.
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
		for _, r := range []Record{
			{Kind: KindBegin, Begin: &Begin{Version: Version, Settings: []temporary.Setting{c.Setting}}},
			{Kind: KindWrite, Write: &Write{Op: OpSet, Settings: []temporary.Setting{c.Setting}}},
		} {
			line, err := Encode(r)
			must(t, err)
			if _, err := Decode(line); (err == nil) != c.ok {
				t.Errorf("%s: %v", line, err)
			}
		}
	}
}

// withRightChecksums does what a forger would. Otherwise no changed record would be parsed.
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
	_, text := written(f)
	f.Add(text, true)
	f.Add(text[:len(text)-7], false)
	f.Fuzz(func(t *testing.T, text []byte, forged bool) {
		if forged {
			text = withRightChecksums(text)
		}
		j := open(t, t.TempDir(), "c1")
		must(t, os.MkdirAll(filepath.Dir(j.Name()), 0o755))
		must(t, os.WriteFile(j.Name(), text, 0o644))
		records, err := j.Records(t.Context())
		if (err == nil) != (len(records) > 0) {
			t.Fatalf("%d records, %v", len(records), err)
		}
		Replay(records)
		for _, r := range records {
			line, err := Encode(r)
			must(t, err)
			if again, err := Decode(line); err != nil || fmt.Sprint(again.Kind, again.Seq) != fmt.Sprint(r.Kind, r.Seq) {
				t.Fatalf("%s does not read back: %v", line, err)
			}
		}
	})
}

func TestARecordCannotHideSettingsBehindOtherContent(t *testing.T) {
	forged := []temporary.Setting{{Key: temporary.TopicKey("orders", "retention.ms"), Prior: ptr("1"), Ours: []string{"9"}}}
	for _, r := range []Record{
		{Kind: KindBegin, Begin: &Begin{Version: Version, Settings: forged}, Write: &Write{Op: OpSet}},
		{Kind: KindWrite, Begin: &Begin{Version: Version}, Write: &Write{Op: OpSet, Settings: forged}},
		{Kind: KindStop, Write: &Write{Op: OpRestore}},
	} {
		line, err := Encode(r)
		must(t, err)
		if _, err := Decode(line); err == nil {
			t.Errorf("accepted %s", line)
		}
	}
}
