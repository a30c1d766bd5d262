// Package throttle chooses the replication throttles of copies (KIP-73). It has no I/O and no clock.
//
// A throttle is a list of replicas on a topic, and a rate on each broker. Kafka holds back only the
// listed replicas that are out of sync, but it charges all replication of a listed partition to the
// rate. So only copies in flight are listed, and their producers' rate comes on top.
//
//	lists.go   a copy, and its entries in the lists; read it first
//	rates.go   the rate of each broker, from the copies that run
//	gate.go    pauses and slows a broker while its producers wait too long, and speeds it up again
//	copied.go  what the copies have really achieved
//	window.go  changes a rate without a burst, although Kafka averages it
//	pace.go    what people see of all that
package throttle
