// Package throttle chooses the throttles of copies, between brokers (KIP-73) and between log dirs
// (KIP-113). It has no I/O and no clock.
//
// # Throttles
//
// A copy transfers two kinds of records. Its backlog is the records that the partition already has. Live writes are
// the records that producers add during the copy.
//
// A throttle is a broker config that limits the bytes per second of replication. It applies to the replicas in a
// list, which is a topic config. Kafka holds back only the listed replicas that are out of sync, but it counts all
// replication of a listed partition against the throttle. So this package lists only the copies in flight, and makes
// room for their live writes:
//
//	throttle = the broker's rate + the live writes of the copied partitions
//
// The live writes of replicas that somebody else has listed come on top, because all lists share a broker's throttle.
//
// A broker's rate is how fast the broker may copy its backlog. The max rate is the highest rate that the user allows.
// A throttle update sets a new throttle in a broker's config.
//
// # Choosing a broker's rate
//
// A broker's write delay is how long producers wait for the broker. The limit is the delay before the copies, plus
// max_write_delay. The rate is steered so that the delay stays at a target below the limit, as in delay-based
// congestion control:
//
//  1. Slow start: from 2 MB/s, the rate grows every second while the delay stays low. A broker is on a ramp while its
//     rate changes every second, and otherwise at rest.
//  2. Congestion avoidance: at rest, the rate changes every 20 s. It rises if the delay is well below the target, and
//     falls if the delay is above the target. In between, it stays the same.
//  3. Multiplicative decrease: if the delay exceeds the limit, the rate is cut at once.
//  4. Pause: a cut on a ramp, or a second cut within 30 s, also pauses the copies until the producers' queues have
//     drained. During the pause, the rate halves every 2 s. Slow start usually follows.
//  5. For 30 s after a cut, the target can be lower. Suppose that a broker once copied 100 MB/s within the limit, and
//     is now cut to 20 MB/s. Clients must be using the bandwidth that was spare before. With so little to spare, the
//     producers' queues drain only if the delay stays well below the usual target.
//
// A rate only grows while the copies use it, and stays between 100 kB/s and the max rate. A run that stops leaves
// at least UnwatchedRate, so that the end of a copy does not stall writes.
//
// # Files
//
//	control.go  the algorithm above; read it first
//	phase.go    the phases of a broker, and the transitions between them
//	lists.go    a copy, and its entries in the lists
//	rates.go    how many bytes per second each throttle must let through
//	quota.go    the value of one throttle, and when it is worth a throttle update
//	pace.go     the speed and its limit, as progress and the summary show them
package throttle
