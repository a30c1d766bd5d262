package findings_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/planner/findings"
	"ballast/state"
	"ballast/test/given"
)

func TestStatusNamesAnUnevenLoadOnce(t *testing.T) {
	ledByOne := func(partitions int, percents ...int64) *state.Snapshot {
		s := repeatedPartitions(partitions, given.On(1, 2))
		for i, used := range percents {
			s.Brokers[i].LogDirs = []state.LogDir{{Total: state.KnownSize(100), Usable: state.KnownSize(100 - used)}}
		}
		return s
	}
	refilling := ledByOne(3, 60, 0, 60, 60)
	refilling.Topics[0].Partitions[0].ISR = given.On(1)
	const uneven = "The load is out of balance: "
	for name, test := range map[string]struct {
		d    *config.Desired
		s    *state.Snapshot
		want string
	}{
		"both": {
			declaring(), ledByOne(30, 60, 60, 0, 0), uneven + "broker 1 leads 30 of 30 partitions, and disks are 0 to 60 % full",
		},
		"only disks":       {declaring(), ledByOne(3, 60, 60, 0, 0), uneven + "disks are 0 to 60 % full"},
		"nearly even":      {declaring(), ledByOne(3, 60, 60, 40, 40), ""},
		"a drained broker": {declaring(config.Broker{ID: 4, Drain: true}), ledByOne(3, 60, 60, 60, 0), ""},
		"a large broker":   {declaring(config.Broker{ID: 1, Weight: 10}), ledByOne(30), ""},
		"a broker refills": {declaring(), refilling, ""},
		"a broker is down": {declaring(), down(ledByOne(30), 4), ""},
	} {
		t.Run(name, func(t *testing.T) {
			_, others := findings.Triage(test.d, test.s)
			assert.Equal(t, test.want, each(withCode("load_uneven", others), summary))
		})
	}
}

func TestTheAdviceForAnUnevenLoadMovesUndeclaredTopicsOnlyIfTheyCauseIt(t *testing.T) {
	const balance, place = "balance {}", `unmanaged { replicas = "place" }`
	s := repeatedPartitions(30, given.On(1, 2))
	name := s.Topics[0].Name
	for name, test := range map[string]struct {
		d    config.Desired
		want string
	}{
		"nothing is declared":   {config.Desired{}, balance + "\n" + place},
		"balance is declared":   {config.Desired{Balance: &config.ClusterBalance{}}, place},
		"the topic is declared": {config.Desired{Topics: []config.Topic{{Name: name}}}, balance},
		"undeclared topics are placed": {
			config.Desired{Unmanaged: config.Unmanaged{Replicas: config.UnmanagedPlace}},
			balance,
		},
		"the topic is excluded": {config.Desired{Unmanaged: config.Unmanaged{Exclude: []string{name}}}, balance},
	} {
		t.Run(name, func(t *testing.T) {
			_, others := findings.Triage(&test.d, s)
			assert.Equal(t, test.want, withCode("load_uneven", others)[0].Remedies[0].Declare)
		})
	}
}
