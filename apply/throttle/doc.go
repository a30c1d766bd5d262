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
// max_write_delay. Single readings are erratic: even at a good rate, one in five is above the limit. But their mean
// rises steadily with the rate, so the mean steers. A reading above the limit counts as the limit. A run starts at
// 5 MB/s, and then follows two rules:
//
//  1. The rate moves to where the mean delay would be 0.4 of max_write_delay. Twice the rate is assumed to cause four
//     times the delay, so the new rate is the mean rate times √(0.4 / mean delay). For example, a broker has copied
//     8 MB/s, and its writes took 10 ms longer than before. With a max_write_delay of 100 ms, its new rate is
//     8 × √(0.4 / 0.1) = 16 MB/s. If they took 90 ms longer, the new rate is 5.3 MB/s. A broker that has more time left
//     than the others gets up to a fifth more, and one with less time left up to a sixth less.
//  2. If readings above the limit follow each other, and add up to 15 times max_write_delay, the rate is cut. It halves
//     each second until a reading is within the limit. It then returns to two thirds of what it was.
//
// A broker is on a ramp at the start, after a cut, and while its mean delay is far from the target. Its rate then
// changes every second. Otherwise it is at rest, and its rate changes at most every 20 seconds.
//
// A rate only grows while the copies use it, and stays between 100 kB/s and the max rate. A run that stops leaves
// at least UnwatchedRate, so that the end of a copy does not stall writes.
//
// # Files
//
//	control.go  the rules above; read it first
//	lists.go    a copy, and its entries in the lists
//	rates.go    how many bytes per second each throttle must let through
//	quota.go    the value of one throttle, and when it is worth a throttle update
//	pace.go     the speed and its limit, as progress and the summary show them
package throttle
