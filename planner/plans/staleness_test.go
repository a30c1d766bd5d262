package plans

import (
	"testing"

	"ballast/state"
)

func TestWhichBrokersMakeAPlanStale(t *testing.T) {
	for name, c := range map[string]struct {
		planned AssumedBroker
		live    []state.Broker
		want    string
	}{
		"the same":                {AssumedBroker{1, "a"}, []state.Broker{{ID: 1, Rack: "a", Alive: true}}, ""},
		"lost its rack":           {AssumedBroker{1, "a"}, []state.Broker{{ID: 1, Alive: true}}, "broker 1"},
		"down, without a rack":    {AssumedBroker{1, "a"}, []state.Broker{{ID: 1}}, ""},
		"down, in another rack":   {AssumedBroker{1, "a"}, []state.Broker{{ID: 1, Rack: "b"}}, "broker 1"},
		"down, rack was unknown":  {AssumedBroker{1, ""}, []state.Broker{{ID: 1, Rack: "b"}}, ""},
		"unlisted, with replicas": {AssumedBroker{2, "a"}, nil, ""},
		"unregistered":            {AssumedBroker{1, "a"}, nil, "not registered"},
	} {
		p := planOf(Create, Change{})
		p.Changes = append(p.Changes, Change{Topic: "b", Action: Update}) // This change places no replicas.
		p.Assumptions.Brokers = []AssumedBroker{c.planned}
		b := state.Topic{Name: "b", Partitions: []state.Partition{{Replicas: brokers(2)}}}
		wantOnly(t, name, Stale(p, &state.Snapshot{Brokers: c.live, Topics: []state.Topic{b}}), c.want)
	}
}

func TestWhichOverridesMakeAPlanStale(t *testing.T) {
	for live, want := range map[string]struct{ update, creation string }{
		"segment.ms=9 retention.ms=2":            {"", ""},
		"segment.ms=9":                           {"", "retention.ms: the topic did not exist when the plan was made"},
		"segment.ms=9 retention.ms=3":            {"retention.ms", "retention.ms"},
		"retention.ms=2":                         {"segment.ms", ""},
		"segment.ms=9 retention.ms=2 flush.ms=1": {"flush.ms", ""},
		"segment.ms=9 retention.ms=2 ignored=1":  {"", ""},
	} {
		s := &state.Snapshot{Topics: []state.Topic{{Name: "a", Config: overrides(live)}}}
		change := Change{Config: retention("1", "2", "")}
		update := planOf(Update, change)
		update.Assumptions.Overrides = map[string]map[string]string{"a": parseConfigs("segment.ms=9")}
		update.Assumptions.Ignored = map[string][]string{"a": {"ignored"}}
		wantOnly(t, live, Stale(update, s), want.update)
		wantOnly(t, live+", of a new topic", Stale(planOf(Create, change), s), want.creation)
	}
}

// Apply waits until it can read the configs, so that an interrupted run can be repeated.
func TestUnreadableConfigsOfANewTopicAreNotStale(t *testing.T) {
	p := planOf(Create, Change{Config: retention("1", "2", "")})
	wantOnly(t, "unreadable", Stale(p, &state.Snapshot{Topics: []state.Topic{{Name: "a"}}}), "")
}

func TestWhichTopicsMakeAPlanStale(t *testing.T) {
	// on returns a topic with one partition on each of the brokers.
	on := func(replicas ...state.BrokerID) []state.Topic {
		topic := state.Topic{Name: "a", ID: "1"}
		for _, id := range replicas {
			topic.Partitions = append(topic.Partitions, state.Partition{Replicas: brokers(id)})
		}
		return []state.Topic{topic}
	}
	moved := Assignment{Before: brokers(1), After: brokers(2)}
	added := Assignment{Partition: 1, After: brokers(3)}
	move := planOf(Update, Change{TopicID: "1", Assignments: []Assignment{moved}})
	growth := planOf(Update, Change{Partitions: &BeforeAfter{1, 2}, Assignments: []Assignment{moved, added}})
	creation := planOf(Create, Change{Partitions: &BeforeAfter{0, 2}})
	for name, c := range map[string]struct {
		plan *Plan
		live []state.Topic
		want string
		// places is true if replicas remain to be placed. A new broker then makes the plan stale.
		places bool
	}{
		"not moved yet":        {move, on(1), "", true},
		"moved":                {move, on(2), "", false},
		"moved elsewhere":      {move, on(4), "a-0", true},
		"no such partition":    {move, on(), "a-0", true},
		"deleted":              {move, nil, "deleted", false},
		"created again":        {move, []state.Topic{{Name: "a", ID: "2"}}, "another topic", false},
		"deleted as planned":   {planOf(Delete, Change{TopicID: "1"}), nil, "", false},
		"not added yet":        {growth, on(2), "", true},
		"not added, and moved": {growth, on(4), "a-0", true},
		"added":                {growth, on(2, 3), "", false},
		"added elsewhere":      {growth, on(2, 4), "a-1", true},
		"more added":           {growth, on(2, 3, 3), "3 partitions", false},
		"created by a client":  {creation, on(1), "1 partition", false},
	} {
		s := &state.Snapshot{Topics: c.live}
		reasons := Stale(c.plan, s)
		wantOnly(t, name, reasons, c.want)
		s.Brokers = []state.Broker{{ID: 9}}
		if got := Stale(c.plan, s); (len(got) > len(reasons)) != c.places {
			t.Errorf("%s, with a new broker: got %q", name, got)
		}
	}
}

func TestAResetNeedsReadableConfigs(t *testing.T) {
	read := map[string]map[string]string{"a": parseConfigs("retention.ms=1")}
	for name, c := range map[string]struct {
		read map[string]map[string]string
		live map[string]state.ConfigValue
		want string
	}{
		"not reset yet":      {read, overrides("retention.ms=1"), ""},
		"reset":              {read, overrides(""), ""},
		"set to the default": {read, overrides("retention.ms=2"), "was 1 ms when the plan was made, but is now 2 ms"},
		"another override":   {read, overrides("flush.ms=2"), "was unset when the plan was made"},
		"unreadable now":     {read, nil, "unreadable"},
		"unreadable before":  {nil, overrides(""), "unreadable"},
	} {
		p := planOf(Update, Change{Config: []ConfigChange{{Name: state.RetentionMs, After: new("2"), AfterSource: state.SourceCluster}}})
		p.Assumptions.Overrides = c.read
		wantOnly(t, name, Stale(p, &state.Snapshot{Topics: []state.Topic{{Name: "a", Config: c.live}}}), c.want)
	}
}

func TestAPlanIsBoundToItsClusterAndItsLogDirs(t *testing.T) {
	wantOnly(t, "another cluster", Stale(&Plan{}, &state.Snapshot{ClusterID: "other"}), "the cluster")
	p := &Plan{LogDirMoves: []LogDirMove{{TopicPartition: state.TopicPartition{Topic: "a"}, Broker: 1, From: "/a", To: "/b"}}}
	for path, want := range map[string]string{"/a": "", "/b": "", "": "", "/c": `is now "/c"`} {
		live := state.Partition{Replicas: brokers(1), LogDirs: state.ReplicaDirs{{Broker: 1, Path: path}}}
		wantOnly(t, path, Stale(p, &state.Snapshot{Topics: []state.Topic{{Name: "a", Partitions: []state.Partition{live}}}}), want)
	}
}
