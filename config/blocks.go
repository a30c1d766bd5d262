package config

import (
	"slices"
	"strings"

	"ballast/state"
)

// This file reads the small top-level blocks, with one function for each.

func (l *loader) readJournal() Journal {
	b := l.single("journal")
	j := Journal{Backend: LocalJournal, Source: sourceOf(b.at)}
	topic := DefaultJournalTopic
	read(b, "backend", &j.Backend, oneOf(LocalJournal, KafkaJournal))
	read(b, "topic", &topic, asJournalTopic)
	if j.Backend == KafkaJournal {
		j.Topic = topic
	} else if b.has("topic") && !*b.failed {
		a := b.find("topic")
		b.fail("unused_attribute", "Unused attribute topic",
			"A local journal is a file. Remove the line, or set backend = \"kafka\".", a.SrcRange)
	}
	return j
}

func (l *loader) readApply() Apply {
	b := l.single("apply")
	a := DefaultApply()
	read(b, "throttle", &a.Throttle, asThrottle)
	read(b, "throttle_side", &a.ThrottleSide, oneOf(FollowerSide, BothSides))
	read(b, "max_write_delay", &a.MaxWriteDelay, asWriteDelay)
	read(b, "max_moves_per_broker", &a.MaxMovesPerBroker, integer(1, 100_000))
	read(b, "max_batch_partitions", &a.MaxBatchPartitions, integer(1, maxPartitions))
	read(b, "max_batch_bytes", &a.MaxBatchBytes, positive(asBytes))
	read(b, "disk_headroom", &a.DiskHeadroom, decimal(1, 100))
	read(b, "gate_timeout", &a.GateTimeout, asSeconds)
	read(b, "gate_settle", &a.GateSettle, asSeconds)
	read(b, "stall_timeout", &a.StallTimeout, positive(asSeconds))
	read(b, "elections", &a.Elections, asElections)
	read(b, "reclaim_first", &a.ReclaimFirst, asBool)
	read(b, "on_failed_gate", &a.OnFailedGate, oneOf(StopOnFailedGate, CancelOnFailedGate))
	return a
}

func (l *loader) readBrokers() []Broker {
	var out []Broker
	for _, syntax := range l.unique("broker") {
		b := l.open(syntax, l.ctx)
		id, isValid := parseID(syntax.Labels[0])
		if !isValid {
			b.fail("invalid_broker_id", "Invalid broker id "+quote(syntax.Labels[0]),
				"Use the broker's number, for instance: broker \"3\" { … }", syntax.LabelRanges[0])
		}
		broker := Broker{ID: state.BrokerID(id), Weight: 1, Source: sourceOf(syntax.DefRange)}
		leaders := true
		read(b, "drain", &broker.Drain, asBool)
		broker.Undrain = b.has("drain") && !broker.Drain
		read(b, "leaders", &leaders, asBool)
		broker.NoLeaders = !leaders
		read(b, "dead", &broker.Dead, asBool)
		read(b, "rack", &broker.Rack, asText)
		read(b, "weight", &broker.Weight, integer(1, 10_000))
		read(b, "disk", &broker.Disk, positive(asBytes))
		broker.LogDirs = readLogDirs(b)
		if isValid {
			out = append(out, broker)
		}
	}
	slices.SortFunc(out, func(a, b Broker) int { return int(a.ID) - int(b.ID) })
	return out
}

func (l *loader) readClasses() []BrokerClass {
	var out []BrokerClass
	for _, syntax := range l.unique("broker_class") {
		b := l.open(syntax, l.ctx)
		c := BrokerClass{Name: syntax.Labels[0], Source: sourceOf(syntax.DefRange)}
		if c.Name == "" {
			b.fail("invalid_name", "Empty name of a broker_class", "Topics need a name to refer to.", syntax.LabelRanges[0])
			continue
		}
		read(b, "brokers", &c.Brokers, asBrokers)
		read(b, "racks", &c.Racks, asNames)
		if b.has("brokers") == b.has("racks") {
			b.fail("invalid_broker_class", "Invalid broker_class "+quote(c.Name), "Set either brokers or racks.", syntax.DefRange)
		}
		if *b.failed {
			c.Brokers = nil
			c.Racks = nil // unknown
		}
		out = append(out, c)
	}
	slices.SortFunc(out, func(a, b BrokerClass) int { return strings.Compare(a.Name, b.Name) })
	return out
}

func (l *loader) readUnmanaged() Unmanaged {
	b := l.single("unmanaged")
	u := Unmanaged{Source: sourceOf(b.at)}
	read(b, "replicas", &u.Replicas, oneOf(UnmanagedKeep, UnmanagedDrain, UnmanagedPlace))
	read(b, "exclude", &u.Exclude, asStrings)
	read(b, "expected", &u.Expected, asStrings)
	return u
}
