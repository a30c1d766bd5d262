package state

import (
	"bytes"
	"encoding/json"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
	require.NoError(t, err)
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
	assert.Empty(t, cmp.Diff(want, got))
	assert.Empty(t, warnings)
}

func TestUnknownFieldsAreAWarning(t *testing.T) {
	got, warnings := decodeText(t, strings.ReplaceAll(small, `"isr"`, `"epoch":{"a":[1.5e3,null]},"isr"`))
	assert.Equal(t, []string{`s.json: ignored unknown field "epoch"`}, warnings)
	want, _ := decodeText(t, small)
	assert.Empty(t, cmp.Diff(want, got))
}

func TestNoClusterIDIsAWarning(t *testing.T) {
	_, warnings := decodeText(t, strings.Replace(small, `"cluster_id":"c",`, "", 1))
	require.Len(t, warnings, 1)
	assert.Contains(t, warnings[0], "cluster_id")
}

func TestInvalidDocuments(t *testing.T) {
	for _, c := range []struct{ name, old, new, want string }{
		{
			name: "another version",
			old:  `"version":1`,
			new:  `"version":2`,
			want: `s.json: the snapshot has version 2, but this ballast reads only version 1`,
		},
		{
			name: "another version with other types",
			old:  `"version":1`,
			new:  `"version":2,"topics":{}`,
			want: `the snapshot has version 2`,
		},
		{
			name: "another format",
			old:  `"ballast-snapshot"`,
			new:  `"ballast-plan"`,
			want: `this is not a snapshot: its format is "ballast-plan"`,
		},
		{name: "no format", old: `"format":"ballast-snapshot",`, new: ``, want: `its format is ""`},
		{
			name: "wrong type",
			old:  `"replicas":[2,1]`,
			new:  `"replicas":"2,1"`,
			want: `s.json: line 7: topics.partitions.replicas has an invalid value; create the snapshot again`,
		},
		{
			name: "a fraction",
			old:  `"bytes":7`,
			new:  `"bytes":7.5`,
			want: `line 7: topics.partitions.bytes has an invalid value`,
		},
		{name: "bytes below zero", old: `"bytes":7`, new: `"bytes":-7`, want: `topic "t": partition 0: the size is negative`},
		{
			name: "bytes above 64 bits",
			old:  `"bytes":7`,
			new:  `"bytes":99999999999999999999`,
			want: `line 7: topics.partitions.bytes has an invalid value`,
		},
		{
			name: "bytes that overflow sums",
			old:  `"bytes":7`,
			new:  `"bytes":9223372036854775807`,
			want: `more than a cluster can hold`,
		},
		{name: "a word for a bool", old: `"alive":true`, new: `"alive":yes`, want: `line 3: invalid character 'y'`},
		{
			name: "id above 32 bits",
			old:  `"id":2,"alive"`,
			new:  `"id":2147483648,"alive"`,
			want: `line 4: brokers.id has an invalid value`,
		},
		{name: "id below zero", old: `"id":2,"alive"`, new: `"id":-2,"alive"`, want: `broker -2: ids start at 0`},
		{name: "id null", old: `"id":2,"alive"`, new: `"id":null,"alive"`, want: `brokers[1]: "id" or "alive" is missing`},
		{name: "broker twice", old: `"id":2,"alive"`, new: `"id":1,"alive"`, want: `broker 1 is listed twice`},
		{
			name: "no isr",
			old:  `"isr":[],`,
			new:  ``,
			want: `topic "t", partitions[1]: "id", "replicas", "isr" or "leader" is missing`,
		},
		{
			name: "no leader",
			old:  `,"leader":-1`,
			new:  ``,
			want: `topic "t", partitions[1]: "id", "replicas", "isr" or "leader" is missing`,
		},
		{name: "no topics", old: `"topics"`, new: `"subjects"`, want: `"brokers" or "topics" is missing`},
		{
			name: "partition twice",
			old:  `"id":1,"replicas"`,
			new:  `"id":0,"replicas"`,
			want: `topic "t": partition 0 is listed twice`,
		},
		{name: "a gap", old: `"id":1,"replicas"`, new: `"id":2,"replicas"`, want: `topic "t": partition 1 is missing`},
		{
			name: "replica twice",
			old:  `"replicas":[2,1]`,
			new:  `"replicas":[2,2]`,
			want: `topic "t": partition 0: broker 2 has two replicas`,
		},
		{
			name: "no replicas",
			old:  `"replicas":[2,1]`,
			new:  `"replicas":[]`,
			want: `partition 0: 0 replicas; there must be 1 to 1000`,
		},
		{
			name: "a leader without a replica",
			old:  `"leader":1`,
			new:  `"leader":3`,
			want: `partition 0: leader 3 is not a replica`,
		},
		{
			name: "an in-sync broker without a replica",
			old:  `"isr":[2,1]`,
			new:  `"isr":[2,3]`,
			want: `isr: broker 3 is not a replica`,
		},
		{name: "isr twice", old: `"isr":[2,1]`, new: `"isr":[2,2]`, want: `isr: broker 2 is listed twice`},
		{
			name: "a move that leaves nothing",
			old:  `"removing":[]`,
			new:  `"removing":[2,1]`,
			want: `partition 0: a move would remove all replicas`,
		},
		{name: "topic without a name", old: `"name":"t"`, new: `"name":""`, want: `the name is empty`},
		{
			name: "a bad source",
			old:  `"source":"broker"`,
			new:  `"source":"magic"`,
			want: `broker 1: config "x": source "magic" is not topic, broker, cluster, static or default`,
		},
		{
			name: "a log dir twice",
			old:  `[{"path":"/d",`,
			new:  `[{"path":"/d"},{"path":"/d",`,
			want: `log dir "/d" is listed twice`,
		},
		{
			name: "a field twice", old: `"leader":1`, new: `"leader":1,"leader":2`, want: `the key "leader" is at line 7, column`,
		},
		{name: "a bad time", old: `2026-01-01T00:00:00Z`, new: `yesterday`, want: `line 1: taken_at has an invalid value`},
		{name: "more after the end", old: `"config":{}}]}`, new: `"config":{}}]} {}`, want: `after top-level value`},
		{name: "a bracket after the end", old: `"config":{}}]}`, new: `"config":{}}]}]`, want: `after top-level value`},
		{
			name: "nested too deeply",
			old:  `"internal":false`,
			new:  `"deep":` + strings.Repeat("[", 50000),
			want: `exceeded max depth`,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := strings.Replace(small, c.old, c.new, 1)
			require.NotEqual(t, small, text)
			_, _, err := Decode(strings.NewReader(text), "s.json")
			require.ErrorContains(t, err, c.want)
		})
	}
}

func TestIncompleteDocuments(t *testing.T) {
	for i := range small {
		_, _, err := Decode(strings.NewReader(small[:i]), "s.json")
		require.ErrorContains(t, err, "s.json: the document is incomplete", "cut at %d", i)
	}
}

func TestEncodeAndDecodeAreInverse(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawSnapshot(t)
		var first, second bytes.Buffer
		require.NoError(t, Encode(&first, s))
		got, warnings, err := Decode(bytes.NewReader(first.Bytes()), "s.json")
		require.NoError(t, err)
		require.Empty(t, warnings)
		require.Empty(t, cmp.Diff(s, got))
		require.True(t, json.Valid(first.Bytes()))
		require.NoError(t, Encode(&second, got))
		require.Equal(t, first.String(), second.String())
	})
}

func TestEncodeDoesNotDependOnOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawSnapshot(t)
		require.NoError(t, s.Normalize())
		var want, got bytes.Buffer
		Encode(&want, s)
		shuffle(s, rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)))
		require.NoError(t, Encode(&got, s))
		require.Equal(t, want.String(), got.String())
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
	require.NoError(t, os.WriteFile(path, []byte("old"), 0o600))
	s, _ := decodeText(t, small)
	require.NoError(t, ReplaceFile(path, 0o644, func(w io.Writer) error { return Encode(w, s) }))
	got, _, err := ReadFile(path)
	diff := cmp.Diff(s, got)
	require.NoError(t, err)
	assert.Empty(t, diff)
	info, _ := os.Stat(path)
	assert.Equal(t, fs.FileMode(0o644), info.Mode().Perm())
	left, _ := filepath.Glob(filepath.Join(filepath.Dir(path), "*"))
	assert.Len(t, left, 1, "want only the written file")
}

func TestReplaceFileKeepsTheOldFileIfTheSnapshotIsInvalid(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s.json")
	require.NoError(t, os.WriteFile(path, []byte("old"), 0o600))
	invalid := &Snapshot{Brokers: []Broker{{ID: 1}, {ID: 1}}}
	require.Error(t, ReplaceFile(path, 0o644, func(w io.Writer) error { return Encode(w, invalid) }))
	got, _ := os.ReadFile(path)
	assert.Equal(t, "old", string(got))
}

func TestReadFileNamesAMissingFile(t *testing.T) {
	_, _, err := ReadFile(filepath.Join(t.TempDir(), "none.json"))
	require.ErrorContains(t, err, "none.json")
}

func TestADocumentKeepsThePeriodOfTrafficAndTheAppliedCommits(t *testing.T) {
	s, _ := decodeText(t, small)
	s.TrafficPeriod = 90 * time.Second
	s.LastApplied = []AppliedCommit{{Commit: "b", Dir: "prod"}, {Commit: "a", Dir: "prod", Teams: []string{"payments"}}}
	var text bytes.Buffer
	require.NoError(t, Encode(&text, s))
	got, _ := decodeText(t, text.String())
	assert.Empty(t, cmp.Diff(s, got))
}
