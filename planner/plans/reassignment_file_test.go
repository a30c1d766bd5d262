package plans

import (
	"slices"
	"strings"
	"testing"
)

func TestWhatKafkaRefusesIsRefused(t *testing.T) {
	for document, want := range map[string]string{
		``:                              "not in the JSON",
		`{"version":2,"partitions":[]}`: "version 2",
		`{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[]}]}`:                                             "a-0 has no replicas",
		`{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[1,1]}]}`:                                          "listed once",
		`{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[-1]}]}`:                                           "ids start at 0",
		`{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[1]},{"topic":"a","partition":0,"replicas":[2]}]}`: "listed twice",
		`{"version":1,"partitions":[{"topic":"","partition":0,"replicas":[1]}]}`:                                             `of topic ""`,
		`{"version":1,"partitions":[]} x`:                                                                                    "more text",
		`{"version":1,"partitions":[],"extra":1}`:                                                                            "unknown field",
	} {
		if _, err := DecodeReassignment(strings.NewReader(document)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", document, err, want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(`{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[1,2],"log_dirs":["any","any"]}]}`)
	f.Fuzz(func(t *testing.T, document string) {
		d, err := DecodeReassignment(strings.NewReader(document))
		if err != nil {
			return
		}
		var b strings.Builder
		if err := d.Encode(&b); err != nil {
			t.Fatal(err)
		}
		if _, err := DecodeReassignment(strings.NewReader(b.String())); err != nil {
			t.Errorf("Decode fails on the output of Encode: %v\n%s", err, b.String())
		}
	})
}

func TestAMissingNumberIsNotZero(t *testing.T) {
	for _, partition := range []string{`{"topic":"a","replicas":[1]}`, `{"topic":"a","partition":0,"replicas":[1,null]}`} {
		if d, err := DecodeReassignment(strings.NewReader(`{"version":1,"partitions":[` + partition + `]}`)); err == nil {
			t.Errorf("%s is read as %+v", partition, d.Partitions)
		}
	}
}

func TestAReassignmentFileHasOnlyExistingPartitionsThatMove(t *testing.T) {
	d := ReassignmentOf(&Plan{Changes: []Change{
		{Topic: "new", Action: Create, Assignments: []Assignment{{After: brokers(1)}}},
		{Topic: "old", Action: Delete, Assignments: []Assignment{{Before: brokers(1)}}},
		{Topic: "orders", Action: Update, Assignments: []Assignment{
			{Partition: 1, Before: brokers(1, 2), After: brokers(1, 2)},
			{Partition: 2, Before: brokers(1, 2), After: brokers(1, 3)},
			{Partition: 3, After: brokers(1, 2)},
		}},
	}})
	if len(d.Partitions) != 1 {
		t.Fatalf("the file has %+v, want one partition", d.Partitions)
	}
	if p := d.Partitions[0]; p.Topic != "orders" || p.Partition != 2 || !slices.Equal(p.Replicas, brokers(1, 3)) {
		t.Errorf("the file has %+v, want orders-2 on [1 3]", p)
	}
}
