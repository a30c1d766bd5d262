package kafka

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// AddressError says that the addresses which the brokers advertise do not work from this machine.
// Either no broker responds at its address, or some addresses lead to the wrong broker.
type AddressError struct {
	// Failures has one entry for each broker whose address does not work.
	Failures []state.Unread

	// Snapshot has what could be read through the bootstrap address. It is nil if addresses lead to
	// the wrong brokers, since one broker's data would then appear under another broker's id.
	Snapshot *state.Snapshot
}

// isMisrouted reports whether addresses lead to the wrong brokers. Only such an error has no Snapshot.
func (e *AddressError) isMisrouted() bool { return e.Snapshot == nil }

// Error returns a summary, one line for each of the first six brokers, and advice.
func (e *AddressError) Error() string {
	const shownBrokers = 6
	summary := "no broker responds at its advertised address"
	if e.isMisrouted() {
		summary = "advertised addresses lead to the wrong broker"
	}
	reasons := lists.Map(e.Failures, func(u state.Unread) string { return u.Reason })
	return summary + ":\n" + phrase.Lines(reasons, shownBrokers) + "\n" + e.Failures[0].Cause.Advice()
}

// checkAddresses returns an *AddressError if the failed reads in a snapshot show that the
// advertised addresses do not work.
func (c *Client) checkAddresses(ctx context.Context, s *state.Snapshot) error {
	live := lists.Filter(s.Brokers, func(b state.Broker) bool { return b.Alive })
	failures := make([]state.Unread, len(live)) // A broker without a failure keeps the zero value.
	lists.InParallel(len(live), maxParallel, func(i int) {
		name := fmt.Sprint(live[i].ID)
		// Only the broker itself can report its log dirs. So the snapshot's read of them has tested the address.
		failures[i], _ = s.FindUnread(state.PartLogDirs, name)
		if err := c.checkIdentity(ctx, s, live, &live[i]); err != nil {
			failures[i] = state.NewUnread(state.PartLogDirs, name, err)
		}
	})
	misrouted := lists.Filter(failures, func(u state.Unread) bool { return u.Cause == state.CauseMisrouted })
	if len(misrouted) > 0 {
		return &AddressError{Failures: misrouted}
	}
	if s.NoBrokerResponds() {
		// Every live broker has failed, so failures has no zero value.
		return &AddressError{Failures: failures, Snapshot: s}
	}
	return nil
}

// checkIdentity returns an error if another broker responds at the address of b.
//
// Before Kafka 4.4, only DescribeConfigs reveals which broker responds: a broker rejects a request to describe any
// broker but itself. So if the snapshot has the configs of b, the address is right. Otherwise, either of these shows
// that the address is wrong:
//   - The address has rejected the request for b, but describes another broker. If it describes broker 2, it leads to
//     broker 2. This test needs the DescribeConfigs permission on the cluster.
//   - Another broker advertises the same address.
func (c *Client) checkIdentity(ctx context.Context, s *state.Snapshot, live []state.Broker, b *state.Broker) error {
	unread, isUnread := s.FindUnread(state.PartBrokerConfig, fmt.Sprint(b.ID))
	if !isUnread {
		return nil
	}
	misrouted := func(format string, other state.BrokerID) error {
		address := net.JoinHostPort(b.Host, strconv.Itoa(b.Port))
		return &state.NoResponseError{
			Broker:  b.ID,
			Address: address,
			Cause:   state.CauseMisrouted,
			Err:     fmt.Errorf(format, other),
		}
	}
	others := lists.Filter(live, func(other state.Broker) bool { return other.ID != b.ID })
	if unread.Cause == state.CauseRejected && len(others) > 0 {
		// A failed request proves nothing about the address, so its error is ignored.
		results, _ := describeConfigs(ctx, c.readFrom(b.ID), brokerResources(others), brokerConfigs)
		isDescribed := func(r configResult) bool { return r.err == nil }
		if i := slices.IndexFunc(results, isDescribed); i >= 0 {
			return misrouted("this address leads to broker %d", others[i].ID)
		}
	}
	// Hosted services without local disks can serve all of their brokers at one address. So a
	// shared address is an error only for a broker that reports log dirs.
	sharesAddress := func(other state.Broker) bool { return other.Host == b.Host && other.Port == b.Port }
	if i := slices.IndexFunc(others, sharesAddress); i >= 0 && b.LogDirs != nil {
		return misrouted("broker %d advertises the same address", others[i].ID)
	}
	return nil
}
