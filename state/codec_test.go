package state

import (
	"bytes"
	"encoding/json"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// small is a document with two brokers and one topic. Tests replace parts of its text.
const small = `{"format":"ballast-snapshot","version":1,"cluster_id":"c","taken_at":"2026-01-01T00:00:00Z",
"brokers":[
 {"id":1,"rack":"r1","host":"h","port":9092,"alive":true,"log_dirs":[{"path":"/d","total_bytes":10,"usable_bytes":5}],"config":{"x":{"value":"1","source":"broker"}}},
 {"id":2,"alive":false}],
"topics":[
 {"name":"t","internal":false,"partitions":[
  {"id":0,"replicas":[2,1],"isr":[2,1],"leader":1,"adding":[],"removing":[],"bytes":7},
  {"id":1,"replicas":[1,2],"isr":[],"leader":-1}],
  "config":{}}]}`

func decodeText(t *testing.T, text string) (*Snapshot, []string) {
	t.Helper()
	s, warnings, err := Decode(strings.NewReader(text), "s.json")
	if err != nil {
		t.Fatal(err)
	}
	return s, warnings
}

func TestDecode(t *testing.T) {
	got, warnings := decodeText(t, small)
	want := &Snapshot{
		ClusterID: "c",
		TakenAt:   time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC),
		Brokers: []Broker{
			{ID: 1, Rack: "r1", Host: "h", Port: 9092, Alive: true,
				LogDirs: []LogDir{{Path: "/d", Total: KnownSize(10), Usable: KnownSize(5)}},
				Config:  map[string]ConfigValue{"x": {Value: "1", Source: SourceBroker}}},
			{ID: 2},
		},
		Topics: []Topic{{Name: "t", Config: map[string]ConfigValue{}, Partitions: []Partition{
			{ID: 0, Replicas: []BrokerID{2, 1}, ISR: []BrokerID{1, 2}, Leader: 1, Size: KnownSize(7)},
			{ID: 1, Replicas: []BrokerID{1, 2}, Leader: NoLeader},
		}}},
	}
	if diff := cmp.Diff(want, got); diff != "" || len(warnings) > 0 {
		t.Errorf("%s\n%v", diff, warnings)
	}
}

func TestUnknownFieldsAreAWarning(t *testing.T) {
	got, warnings := decodeText(t, strings.ReplaceAll(small, `"isr"`, `"epoch":{"a":[1.5e3,null]},"isr"`))
	if want := []string{`s.json: ignored unknown field "epoch"`}; !slices.Equal(warnings, want) {
		t.Errorf("got %q, want %v", warnings, want)
	}
	if want, _ := decodeText(t, small); !cmp.Equal(want, got) {
		t.Error(cmp.Diff(want, got))
	}
}

func TestNoClusterIDIsAWarning(t *testing.T) {
	_, warnings := decodeText(t, strings.Replace(small, `"cluster_id":"c",`, "", 1))
	if len(warnings) != 1 || !strings.Contains(warnings[0], "cluster_id") {
		t.Errorf("got %+v, want length = 1 and %q in warnings[0]", warnings, "cluster_id")
	}
}

func TestInvalidDocuments(t *testing.T) {
	for _, c := range []struct{ name, old, new, want string }{
		{"another version", `"version":1`, `"version":2`, `s.json: the snapshot has version 2, but this ballast reads only version 1`},
		{"another version with other types", `"version":1`, `"version":2,"topics":{}`, `the snapshot has version 2`},
		{"another format", `"ballast-snapshot"`, `"ballast-plan"`, `this is not a snapshot: its format is "ballast-plan"`},
		{"no format", `"format":"ballast-snapshot",`, ``, `its format is ""`},
		{"wrong type", `"replicas":[2,1]`, `"replicas":"2,1"`, `s.json: line 7: topics.partitions.replicas has an invalid value; create the snapshot again`},
		{"a fraction", `"bytes":7`, `"bytes":7.5`, `line 7: topics.partitions.bytes has an invalid value`},
		{"bytes below zero", `"bytes":7`, `"bytes":-7`, `topic "t": partition 0: the size is negative`},
		{"bytes above 64 bits", `"bytes":7`, `"bytes":99999999999999999999`, `line 7: topics.partitions.bytes has an invalid value`},
		{"bytes that overflow sums", `"bytes":7`, `"bytes":9223372036854775807`, `more than a cluster can hold`},
		{"a word for a bool", `"alive":true`, `"alive":yes`, `line 3: invalid character 'y'`},
		{"id above 32 bits", `"id":2,"alive"`, `"id":2147483648,"alive"`, `line 4: brokers.id has an invalid value`},
		{"id below zero", `"id":2,"alive"`, `"id":-2,"alive"`, `broker -2: ids start at 0`},
		{"id null", `"id":2,"alive"`, `"id":null,"alive"`, `brokers[1]: "id" or "alive" is missing`},
		{"broker twice", `"id":2,"alive"`, `"id":1,"alive"`, `broker 1 is listed twice`},
		{"no isr", `"isr":[],`, ``, `topic "t", partitions[1]: "id", "replicas", "isr" or "leader" is missing`},
		{"no leader", `,"leader":-1`, ``, `topic "t", partitions[1]: "id", "replicas", "isr" or "leader" is missing`},
		{"no topics", `"topics"`, `"subjects"`, `"brokers" or "topics" is missing`},
		{"partition twice", `"id":1,"replicas"`, `"id":0,"replicas"`, `topic "t": partition 0 is listed twice`},
		{"a gap", `"id":1,"replicas"`, `"id":2,"replicas"`, `topic "t": partition 1 is missing`},
		{"replica twice", `"replicas":[2,1]`, `"replicas":[2,2]`, `topic "t": partition 0: broker 2 has two replicas`},
		{"no replicas", `"replicas":[2,1]`, `"replicas":[]`, `partition 0: 0 replicas; there must be 1 to 1000`},
		{"a leader without a replica", `"leader":1`, `"leader":3`, `partition 0: leader 3 is not a replica`},
		{"an in-sync broker without a replica", `"isr":[2,1]`, `"isr":[2,3]`, `isr: broker 3 is not a replica`},
		{"isr twice", `"isr":[2,1]`, `"isr":[2,2]`, `isr: broker 2 is listed twice`},
		{"a move that leaves nothing", `"removing":[]`, `"removing":[2,1]`, `partition 0: a move would remove all replicas`},
		{"topic without a name", `"name":"t"`, `"name":""`, `the name is empty`},
		{"a bad source", `"source":"broker"`, `"source":"magic"`, `broker 1: config "x": source "magic" is not topic, broker, cluster, static or default`},
		{"a log dir twice", `[{"path":"/d",`, `[{"path":"/d"},{"path":"/d",`, `log dir "/d" is listed twice`},
		{"a field twice", `"leader":1`, `"leader":1,"leader":2`, `line 7: duplicate object member name`},
		{"a bad time", `2026-01-01T00:00:00Z`, `yesterday`, `line 1: taken_at has an invalid value`},
		{"more after the end", `"config":{}}]}`, `"config":{}}]} {}`, `after top-level value`},
		{"a bracket after the end", `"config":{}}]}`, `"config":{}}]}]`, `after top-level value`},
		{"nested too deeply", `"internal":false`, `"deep":` + strings.Repeat("[", 50000), `exceeded max depth`},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := strings.Replace(small, c.old, c.new, 1)
			if text == small {
				t.Fatalf("%q is not in the document", c.old)
			}
			_, _, err := Decode(strings.NewReader(text), "s.json")
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v\nwant … %s …", err, c.want)
			}
		})
	}
}

func TestIncompleteDocuments(t *testing.T) {
	for i := range small {
		_, _, err := Decode(strings.NewReader(small[:i]), "s.json")
		if err == nil || !strings.Contains(err.Error(), "s.json: the document is incomplete") {
			t.Fatalf("cut at %d: %v", i, err)
		}
	}
}

func TestEncodeAndDecodeAreInverse(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawSnapshot(t)
		var first, second bytes.Buffer
		if err := Encode(&first, s); err != nil {
			t.Fatal(err)
		}
		got, warnings, err := Decode(bytes.NewReader(first.Bytes()), "s.json")
		if err != nil || len(warnings) > 0 {
			t.Fatalf("got %v, %+v, want no error and warnings empty", err, warnings)
		}
		if diff := cmp.Diff(s, got); diff != "" {
			t.Fatal(diff)
		}
		if !json.Valid(first.Bytes()) {
			t.Fatalf("no JSON: %s", first.Bytes())
		}
		if err := Encode(&second, got); err != nil || !bytes.Equal(first.Bytes(), second.Bytes()) {
			t.Fatalf("want no error and first.Bytes() = %v, got %v\n%s\n%s", second.Bytes(), err, first.Bytes(), second.Bytes())
		}
	})
}

func TestEncodeDoesNotDependOnOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawSnapshot(t)
		if err := s.Normalize(); err != nil {
			t.Fatal(err)
		}
		var want, got bytes.Buffer
		Encode(&want, s)
		shuffle(s, rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)))
		if err := Encode(&got, s); err != nil || got.String() != want.String() {
			t.Fatalf("%v\n%s\n%s", err, want.String(), got.String())
		}
	})
}

func shuffle(s *Snapshot, r *rand.Rand) {
	mix := func(n int, swap func(i, j int)) { r.Shuffle(n, swap) }
	ids := func(l []BrokerID) { mix(len(l), func(i, j int) { l[i], l[j] = l[j], l[i] }) }
	mix(len(s.Brokers), func(i, j int) { s.Brokers[i], s.Brokers[j] = s.Brokers[j], s.Brokers[i] })
	mix(len(s.Topics), func(i, j int) { s.Topics[i], s.Topics[j] = s.Topics[j], s.Topics[i] })
	for i := range s.Topics {
		p := s.Topics[i].Partitions
		mix(len(p), func(i, j int) { p[i], p[j] = p[j], p[i] })
		for j := range p {
			ids(p[j].ISR)
			ids(p[j].Adding)
			ids(p[j].Removing)
		}
	}
}

func TestReplaceFileReplacesTheWholeFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s.json")
	if err := os.WriteFile(path, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	s, _ := decodeText(t, small)
	if err := ReplaceFile(path, 0o644, func(w io.Writer) error { return Encode(w, s) }); err != nil {
		t.Fatal(err)
	}
	got, _, err := ReadFile(path)
	if diff := cmp.Diff(s, got); err != nil || diff != "" {
		t.Error(err, diff)
	}
	info, _ := os.Stat(path)
	if info.Mode().Perm() != 0o644 {
		t.Errorf("mode %o", info.Mode().Perm())
	}
	left, _ := filepath.Glob(filepath.Join(filepath.Dir(path), "*"))
	if len(left) != 1 {
		t.Errorf("the folder has %v, want only the written file", left)
	}
}

func TestReplaceFileKeepsTheOldFileIfTheSnapshotIsInvalid(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s.json")
	if err := os.WriteFile(path, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	invalid := &Snapshot{Brokers: []Broker{{ID: 1}, {ID: 1}}}
	if err := ReplaceFile(path, 0o644, func(w io.Writer) error { return Encode(w, invalid) }); err == nil {
		t.Error("no error")
	}
	if got, _ := os.ReadFile(path); string(got) != "old" {
		t.Errorf("the file has %q", got)
	}
}

func TestReadFileNamesAMissingFile(t *testing.T) {
	_, _, err := ReadFile(filepath.Join(t.TempDir(), "none.json"))
	if err == nil || !strings.Contains(err.Error(), "none.json") {
		t.Errorf("got %v, want an error and %q in the error", err, "none.json")
	}
}

func TestADocumentKeepsThePeriodOfTrafficAndTheAppliedCommits(t *testing.T) {
	s, _ := decodeText(t, small)
	s.TrafficPeriod = 90 * time.Second
	s.LastApplied = []AppliedCommit{{Commit: "b", Dir: "prod"}, {Commit: "a", Dir: "prod", Teams: []string{"payments"}}}
	var text bytes.Buffer
	if err := Encode(&text, s); err != nil {
		t.Fatal(err)
	}
	if got, _ := decodeText(t, text.String()); !cmp.Equal(s, got) {
		t.Error(cmp.Diff(s, got))
	}
}
