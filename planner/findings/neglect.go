package findings

import (
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file names the settings in the brokers' own files that undo ballast's work.

// AbruptShutdown is the code of the finding about brokers that stop without handing over their leaders.
const AbruptShutdown = "abrupt_shutdown"

// neglectedBrokers returns the findings of this file, except those that the configuration turns off.
func neglectedBrokers(d *config.Desired, s *state.Snapshot) []Finding {
	if d.Cluster.Hosted {
		return nil // Only the provider can change these settings.
	}
	found := slices.Concat(brokersWithoutRack(s), autoCreationWithOneReplica(s))
	found = lists.Filter(found, func(f Finding) bool { return !d.IgnoredWarnings.Has(f.Code, "") })
	return append(found, AbruptShutdowns(d, s, s.LiveBrokers())...)
}

func brokersWithoutRack(s *state.Snapshot) []Finding {
	live := s.LiveBrokers()
	rackless := lists.Filter(live, func(id state.BrokerID) bool { return s.Broker(id).Rack == "" })
	if len(rackless) == 0 || len(rackless) == len(live) {
		return nil
	}
	return []Finding{{
		Code:    "rack_missing",
		Summary: "broker.rack is not set on " + phrase.Brokers(rackless) + ", although the other brokers have a rack",
		Detail:  "So Kafka cannot spread replicas over racks. Set it in server.properties, and restart.",
	}}
}

func autoCreationWithOneReplica(s *state.Snapshot) []Finding {
	creating := s.BrokersWith(state.AutoCreateConfig, "true")
	if len(s.Brokers) < 2 || !state.Overlap(creating, s.BrokersWith(state.DefaultFactorConfig, "1")) {
		return nil
	}
	return []Finding{{
		Code:    "auto_creation",
		Summary: "Clients can create topics with one replica, because " + state.AutoCreateConfig + " is true",
		Detail: "A topic that is deleted while in use comes back that way. " +
			"Turn that off in server.properties, or raise " + state.DefaultFactorConfig + ".",
	}}
}

// AbruptShutdowns returns a finding if some of the given brokers stop without handing over their leaders.
func AbruptShutdowns(d *config.Desired, s *state.Snapshot, brokers []state.BrokerID) []Finding {
	abrupt := lists.Filter(s.BrokersWith(state.ControlledShutdownConfig, "false"), func(id state.BrokerID) bool {
		return slices.Contains(brokers, id)
	})
	if len(abrupt) == 0 || len(s.Brokers) < 2 || d.IgnoredWarnings.Has(AbruptShutdown, "") {
		return nil
	}
	return []Finding{{
		Code:    AbruptShutdown,
		Summary: state.ControlledShutdownConfig + " is false on " + phrase.Brokers(abrupt),
		Detail: "Such a broker stops without handing over its leaders, so writes wait until Kafka notices. " +
			"Remove that line from server.properties.",
	}}
}
