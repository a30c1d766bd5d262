// Package topology has the brokers and racks of a cluster, with what the broker blocks declare for
// them: drains, dead brokers, leaders and log dirs. It knows no topics. Read topology.go first.
//
// A broker is identified by its state.BrokerID, or by its index in the Topology, an int16.
package topology
