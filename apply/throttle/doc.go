// Package throttle chooses the throttles of copies, between brokers (KIP-73) and between log dirs
// (KIP-113). It has no I/O and no clock.
//
// A broker's write delay is how long producers wait for it. The ceiling is the configured throttle. Each broker has a
// rate, which follows its write delay, as in delay-based congestion control:
//
//  1. Slow start: from 2 MB/s, the rate grows every second while the delay stays low.
//  2. Congestion avoidance: every 20 s, the rate rises if the delay is below a target, and falls if it is
//     above. Just below the target is a dead band, in which the rate stays the same.
//  3. Multiplicative decrease: the rate is cut at once if the delay is more than max_write_delay above
//     the delay before the copies.
//  4. If the delay stays that high, or returns within 30 s, the copies pause until the producers' queues have
//     drained. Meanwhile the rate halves every 2 s. Slow start then raises it again.
//  5. For 30 s after a cut, the target is lower if the rate is far below the broker's highest throughput.
//     Clients have then taken the spare bandwidth, so their queues need more help to drain.
//  6. A rate only grows while it is in use, and stays between 100 kB/s and the ceiling.
//
// The name gate.go refers to this algorithm, not to the gates that keep a move from starting.
//
// A broker is on a ramp while its rate changes every second, and otherwise at rest. A copy transfers two things: its
// backlog is the records that the partition already has, and live writes are those that producers add meanwhile.
//
// A throttle is a list of replicas on a topic, and a rate on each broker. Kafka holds back only the
// listed replicas that are out of sync, but it charges all replication of a listed partition to the
// rate. So only copies in flight are listed, and the rate of their producers is added to the throttle.
// A throttle update sets new rates in a broker's config. The word "write" is used only for what producers do.
//
//	gate.go   the algorithm above; read it first
//	lists.go  a copy, and its entries in the lists
//	rates.go  how many bytes per second each throttle must let through
//	quota.go  the value of one throttle, and when it is worth a throttle update
//	pace.go   the speed and its limit, as progress and the summary show them
package throttle
