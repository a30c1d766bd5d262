package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
)

// silenceCost is the most that silent brokers may add to the time of a command.
const silenceCost = 15 * time.Second

// networked is a cluster of six brokers with the topic "a". Its bootstrap address is a forwarded
// port of broker 1.
type networked struct {
	*sandbox.Sandbox
	network *sandbox.Network
	options kafka.Options
}

func onNetwork(t *testing.T, test func(*testing.T, networked)) {
	synctest.Test(t, func(t *testing.T) {
		n := networked{network: &sandbox.Network{}}
		cluster := sandbox.Empty(6, 3)
		topics([]string{"a"}, 6)(cluster)
		var err error
		n.Sandbox, err = sandbox.Start(sandbox.Options{Snapshot: cluster, Network: n.network})
		must(t, err)
		t.Cleanup(func() { n.Close() })
		n.network.Forward("localhost:9092", n.address(1))
		n.options = kafka.Options{Bootstrap: []string{"localhost:9092"}, Proxy: n.network.Dial}
		test(t, n)
	})
}

func (n networked) address(id state.BrokerID) string { return n.Bootstrap()[id-1] }

// outages are the ways in which a broker can fail to answer, each with its expected cause and
// message.
var outages = map[string]struct {
	begin func(networked, state.BrokerID) (end func())
	cause state.Cause
	says  string
}{
	"refused": {failAddress(sandbox.Refused), state.CauseUnreachable, "connection refused"},
	"dropped": {failAddress(sandbox.Dropped), state.CauseUnreachable, "timed out after 10s"},
	"no DNS":  {failAddress(sandbox.NoDNS), state.CauseDNS, "no such host"},
	"closed":  {failRequests(sandbox.Fault{NoRequest: true}), state.CauseSilent, "closes the connection"},
	"hung":    {failRequests(sandbox.Fault{Delay: time.Hour}), state.CauseSilent, "does not answer within 10s"},
}

func failAddress(o sandbox.Outage) func(networked, state.BrokerID) func() {
	return func(n networked, id state.BrokerID) func() {
		n.network.Fail(n.address(id), o)
		return func() { n.network.Fail(n.address(id), sandbox.NoOutage) }
	}
}

func failRequests(f sandbox.Fault) func(networked, state.BrokerID) func() {
	return func(n networked, id state.BrokerID) func() {
		f := f
		f.Key, f.Brokers = sandbox.AnyKey, []state.BrokerID{id}
		return n.InjectFault(f)
	}
}

func TestASilentBrokerCostsItsTimeOnceAndKeepsItsCause(t *testing.T) {
	for name, outage := range outages {
		for _, wasConnected := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/connected=", wasConnected), func(t *testing.T) {
				onNetwork(t, func(t *testing.T, n networked) {
					var c *kafka.Client
					if wasConnected {
						c = dial(t, n.options)
						synctest.Wait()
					}
					end := outage.begin(n, 3)
					began := time.Now()
					if !wasConnected {
						c = dial(t, n.options)
					}
					for i := range 5 {
						snap, err := c.Snapshot(t.Context())
						must(t, err)
						isOfOutage := func(u state.Unread) bool {
							return u.Name == "3" && u.Cause == outage.cause && u.Address == n.address(3) && strings.Contains(u.Reason, outage.says)
						}
						if len(snap.Unread) != 2 || !isOfOutage(snap.Unread[0]) || !isOfOutage(snap.Unread[1]) {
							t.Fatalf("the unread parts are %+v, want 2 of broker 3 at its address, with the cause %v and %q in the reason",
								snap.Unread, outage.cause, outage.says)
						}
						name := fmt.Sprint("new-", i)
						errs, err := c.CreateTopics(t.Context(), []state.NewTopic{newTopic(name)})
						must(t, errors.Join(err, errs[0]))
						c.AwaitAgreement(t.Context(), []string{name})
					}
					if took := time.Since(began); took > silenceCost {
						t.Errorf("it took %s", took)
					}

					end()
					time.Sleep(silenceCost)
					if snap, err := c.Snapshot(t.Context()); err != nil || len(snap.Unread) > 0 {
						t.Errorf("after the outage: %v, %v", snap, err)
					}
				})
			})
		}
	}
}

func TestADeadlineDoesNotReplaceTheCause(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		n.network.Fail(n.address(3), sandbox.Dropped)
		c := dial(t, n.options)
		var last error
		// Each request times out before the attempt to connect does.
		for range 4 {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			_, last = c.ACLsFrom(ctx, 3)
			cancel()
		}
		if state.CauseOf(last) != state.CauseUnreachable {
			t.Errorf("got %+v, want state.CauseOf(last) = %v", last, state.CauseUnreachable)
		}
	})
}

func TestAdvertisedAddressesThatCannotBeReachedAreAnError(t *testing.T) {
	for _, name := range []string{"refused", "dropped", "no DNS"} {
		onNetwork(t, func(t *testing.T, n networked) {
			for id := range state.BrokerID(6) {
				outages[name].begin(n, id+1)
			}
			began := time.Now()
			_, err := dial(t, n.options).Snapshot(t.Context())
			failure, ok := errors.AsType[*kafka.AddressError](err)
			if !ok || time.Since(began) > silenceCost {
				t.Fatalf("%s, after %s: %v", name, time.Since(began), err)
			}
			for _, want := range []string{"broker 6 at " + n.address(6), outages[name].says, "advertised.listeners", "SOCKS"} {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("the error does not say %q:\n%v", want, err)
				}
			}
			if seen := failure.Snapshot.Hosted(); seen.Topic("a") == nil || len(seen.NotOffered.Requests) > 0 {
				t.Errorf("%s: the metadata shows %+v", name, seen)
			}
		})
	}
}

func TestBrokersThatAllStopAnsweringAreWaitedForTogether(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		c := dial(t, n.options)
		synctest.Wait()
		n.InjectFault(sandbox.Fault{Key: sandbox.AnyKey, Delay: time.Hour})
		began := time.Now()
		if _, err := c.Snapshot(t.Context()); state.CauseOf(err) != state.CauseSilent || time.Since(began) > silenceCost {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}

func TestASlowBrokerIsNotCutOff(t *testing.T) {
	for name, slow := range map[string]sandbox.Fault{
		"its log dirs":            {Key: logDirsKey, Brokers: []state.BrokerID{3}, Delay: time.Minute},
		"the configs of all":      {Key: configsKey, Delay: time.Minute},
		"each of its answers":     {Key: sandbox.AnyKey, Brokers: []state.BrokerID{3}, Delay: 8 * time.Second},
		"the metadata of all":     {Key: metadataKey, Only: asksForAllTopics, Delay: time.Minute},
		"the moves at the source": {Key: state.ListReassignmentsAPI.Key, Delay: time.Minute},
	} {
		onNetwork(t, func(t *testing.T, n networked) {
			n.InjectFault(slow)
			if snap, err := dial(t, n.options).Snapshot(t.Context()); err != nil || len(snap.Unread) > 0 {
				t.Errorf("%s: got %v, %v, want no error and snap.Unread empty", name, snap, err)
			}
		})
	}
}

func TestAddressesThatLeadToAnotherBrokerAreAnError(t *testing.T) {
	sameAddress := func(r kmsg.Response) {
		m := r.(*kmsg.MetadataResponse)
		m.Brokers = slices.Clone(m.Brokers)
		for i := range m.Brokers {
			m.Brokers[i].Port = m.Brokers[0].Port
		}
	}
	for says, misroute := range map[string]func(networked){
		"this address leads to broker 1": func(n networked) {
			for id := range state.BrokerID(6) {
				n.network.Forward(n.address(id+1), n.address(1))
			}
		},
		"this address leads to broker 5": func(n networked) { n.network.Forward(n.address(6), n.address(5)) },
		"broker 1 advertises the same address": func(n networked) {
			n.InjectFault(sandbox.Fault{Key: metadataKey, Rewrite: sameAddress})
			n.InjectFault(sandbox.Fault{Key: configsKey, Code: kerr.ClusterAuthorizationFailed.Code})
		},
		"this address leads to another broker": func(n networked) {
			n.InjectFault(sandbox.Fault{Key: apiVersionsKey, Brokers: []state.BrokerID{6}, Code: kerr.RebootstrapRequired.Code})
		},
	} {
		onNetwork(t, func(t *testing.T, n networked) {
			misroute(n)
			_, err := dial(t, n.options).Snapshot(t.Context())
			if failure, ok := errors.AsType[*kafka.AddressError](err); !ok || failure.Snapshot != nil || !strings.Contains(err.Error(), says) {
				t.Fatalf("the error does not say %q: %v", says, err)
			}
			if !strings.HasPrefix(err.Error(), "advertised addresses lead to the wrong broker:") {
				t.Errorf("got %v, want %q at the start of the error", err, "advertised addresses lead to the wrong broker:")
			}
		})
	}
}

func TestAClosedConnectionRefusesOnlyItsOwnRequest(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		n.InjectFault(sandbox.Fault{Key: logDirsKey, NoRequest: true})
		began := time.Now()
		snap, err := dial(t, n.options).Snapshot(t.Context())
		must(t, err)
		isOther := func(u state.Unread) bool { return u.What != state.PartLogDirs || u.Cause != state.CauseRejected }
		if len(snap.Unread) != 6 || slices.ContainsFunc(snap.Unread, isOther) || time.Since(began) > time.Second {
			t.Errorf("after %s, the unread parts are %+v; want the log dirs of 6 brokers, rejected within a second",
				time.Since(began), snap.Unread)
		}
	})
}

func TestAConnectionThatBreaksIsNotARefusal(t *testing.T) {
	isLogDirsOrMetadata := func(r kmsg.Request) bool { return r.Key() == logDirsKey || r.Key() == metadataKey }
	for name, c := range map[string]struct {
		fault sandbox.Fault
		want  state.Cause
	}{
		"twice":                        {sandbox.Fault{Key: logDirsKey, NoRequest: true, Times: 2}, ""},
		"since the broker is gone":     {sandbox.Fault{Key: logDirsKey, Outage: sandbox.Refused}, state.CauseUnreachable},
		"at all but the first request": {sandbox.Fault{Key: sandbox.AnyKey, Only: isLogDirsOrMetadata, NoRequest: true}, state.CauseSilent},
	} {
		onNetwork(t, func(t *testing.T, n networked) {
			c.fault.Brokers = []state.BrokerID{3}
			n.InjectFault(c.fault)
			if _, errs, _ := dial(t, n.options).LogDirs(t.Context(), c.fault.Brokers); state.CauseOf(errs[0]) != c.want {
				t.Errorf("%s: got %v, want state.CauseOf(errs[0]) = %v", name, errs[0], c.want)
			}
		})
	}
}

func TestAReadFollowsABrokerToItsNewAddress(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		c := dial(t, n.options)
		synctest.Wait()
		n.network.Fail(n.address(3), sandbox.Dropped)
		read := make(chan error)
		go func() {
			_, errs, _ := c.LogDirs(t.Context(), []state.BrokerID{3})
			read <- errs[0]
		}()
		synctest.Wait()
		n.network.Forward("127.0.0.1:1", n.address(3))
		n.InjectFault(sandbox.Fault{Key: metadataKey, Rewrite: func(r kmsg.Response) { r.(*kmsg.MetadataResponse).Brokers[2].Port = 1 }})
		_, err := c.Metadata(t.Context(), nil)
		must(t, errors.Join(err, <-read))
	})
}

// With ZooKeeper, only the controller lists the moves and takes most writes.
func TestAControllerThatCannotBeReachedIsNamed(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		n.InjectFault(sandbox.Fault{Key: metadataKey, Rewrite: func(r kmsg.Response) { r.(*kmsg.MetadataResponse).ControllerID = 3 }})
		for _, key := range []int16{state.ListReassignmentsAPI.Key, createTopicsKey} {
			n.InjectFault(sandbox.Fault{Key: key, Brokers: []state.BrokerID{1, 2, 4, 5, 6}, Code: kerr.NotController.Code})
		}
		if snap, err := dial(t, n.options).Snapshot(t.Context()); err != nil || len(snap.Unread) > 0 {
			t.Fatalf("got %+v, %v, want no error and snap.Unread empty", snap, err)
		}

		n.network.Fail(n.address(3), sandbox.Dropped)
		began := time.Now()
		c := dial(t, n.options)
		snap, err := c.Snapshot(t.Context())
		must(t, err)
		if moves, _ := snap.FindUnread(state.PartReassignments, ""); !strings.Contains(moves.Reason, n.address(3)) || snap.RefusesToListMoves() {
			t.Errorf("unread: %+v", snap.Unread)
		}
		_, err = c.CreateTopics(t.Context(), []state.NewTopic{newTopic("b")})
		if !strings.Contains(fmt.Sprint(err), "was not sent: broker 3 at") || time.Since(began) > silenceCost {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}

func TestBrokersMayShareAnAddressOnlyWithoutLocalDisks(t *testing.T) {
	const host, port = "127.0.0.1", 9093 // This is the address of broker 1.
	sameAddress := func(b *kmsg.MetadataResponseBroker) { b.Host, b.Port = host, port }
	for name, c := range map[string]struct {
		advertise func(*kmsg.MetadataResponseBroker)
		faults    faults
		fails     bool
	}{
		"with disks":    {advertise: sameAddress, fails: true},
		"without disks": {advertise: sameAddress, faults: faults{lack(kmsg.DescribeLogDirs)}},
		"one host":      {advertise: func(*kmsg.MetadataResponseBroker) {}},
		"one port":      {advertise: func(b *kmsg.MetadataResponseBroker) { b.Host, b.Port = fmt.Sprint("kafka-", b.NodeID), port }},
	} {
		onNetwork(t, func(t *testing.T, n networked) {
			for id := range state.BrokerID(6) {
				n.network.Forward(fmt.Sprintf("kafka-%d:%d", id+1, port), n.address(id+1))
			}
			advertise := rewrite(func(r *kmsg.MetadataResponse) {
				r.Brokers = slices.Clone(r.Brokers)
				for i := range r.Brokers {
					c.advertise(&r.Brokers[i])
				}
			})
			for _, f := range append(c.faults, advertise, refuse(kmsg.DescribeConfigs, kerr.ClusterAuthorizationFailed)) {
				n.InjectFault(f)
			}
			if _, err := dial(t, n.options).Snapshot(t.Context()); (err != nil) != c.fails {
				t.Errorf("%s: got %v, want an error: %v", name, err, c.fails)
			}
		})
	}
}

func TestAReadNoticesThatItsBrokerHasStoppedOrReturned(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		read := func() error {
			_, errs, _ := c.LogDirs(t.Context(), []state.BrokerID{6})
			return errs[0]
		}
		must(t, errors.Join(read(), n.StopBroker(6)))
		synctest.Wait()
		if err := read(); state.CauseOf(err) != state.CauseDown {
			t.Errorf("after the stop: %v", err)
		}
		must(t, n.RestartBroker(6))
		time.Sleep(time.Second) // The clock is fake.
		must(t, read())
	})
}

func TestASilentBrokerThatHasRestartedIsTriedAgainAtOnce(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		end := outages["dropped"].begin(n, 3)
		c := dial(t, n.options)
		time.Sleep(silenceCost) // The clock is fake.
		must(t, n.StopBroker(3))
		_, err := c.Metadata(t.Context(), nil)
		must(t, errors.Join(err, n.RestartBroker(3)))
		end()
		time.Sleep(time.Second)
		_, errs, _ := c.LogDirs(t.Context(), []state.BrokerID{3})
		must(t, errs[0])
	})
}

func TestOneBrokerAloneDoesNotRefuseAReadForTheCluster(t *testing.T) {
	for refusals, want := range map[int]state.Cause{1: "", 2: state.CauseRejected} {
		withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
			// A broker refuses by closing the connection three times.
			n.InjectFault(sandbox.Fault{Key: state.DescribeQuorumAPI.Key, NoRequest: true, Times: 3 * refusals})
			if _, err := c.Voters(t.Context()); state.CauseOf(err) != want {
				t.Errorf("after %d refusals: got %v, want the cause %q", refusals, err, want)
			}
		})
	}
}

func TestASnapshotThatIsCancelledIsAnError(t *testing.T) {
	withFaults(t, faults{hang(kmsg.DescribeLogDirs)}, func(t *testing.T, _ networked, c *kafka.Client) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		if _, err := c.Snapshot(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want the error %v", err, context.Canceled)
		}
	})
}

func TestARequestThatHangsIsWaitedForOnce(t *testing.T) {
	ownConfigs := hang(kmsg.DescribeConfigs)
	ownConfigs.Brokers = []state.BrokerID{3}
	for part, fault := range map[state.Part]sandbox.Fault{
		state.PartReassignments: hang(kmsg.ListPartitionReassignments),
		state.PartFencedBrokers: hang(kmsg.DescribeCluster),
		state.PartBrokerConfig:  ownConfigs,
	} {
		withFaults(t, faults{fault}, func(t *testing.T, _ networked, c *kafka.Client) {
			began := time.Now()
			snap, err := c.Snapshot(t.Context())
			must(t, err)
			if !snap.IsUnread(part) || time.Since(began) > 3*kafka.DefaultTimeout+silenceCost {
				t.Errorf("%s: after %s, the unread parts are %v; want this part among them within %s",
					part, time.Since(began), snap.Unread, 3*kafka.DefaultTimeout+silenceCost)
			}
		})
	}
}

func TestOnlyTheBrokerThatDoesNotAnswerAtASharedAddressIsMisrouted(t *testing.T) {
	shared := rewrite(func(r *kmsg.MetadataResponse) {
		r.Brokers = slices.Clone(r.Brokers)
		r.Brokers[5].Port = r.Brokers[4].Port
	})
	onNetwork(t, func(t *testing.T, n networked) {
		n.InjectFault(shared)
		_, err := dial(t, n.options).Snapshot(t.Context())
		if failure, ok := errors.AsType[*kafka.AddressError](err); !ok || len(failure.Failures) != 1 || failure.Failures[0].Name != "6" {
			t.Errorf("got %v, want ok = true, len(failure.Failures) = 1 and failure.Failures[0].Name = %q", err, "6")
		}
	})
}

func TestAReadGoesOnAfterOneRefusalAndOneFailure(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		// Two brokers close the connection three times each. Only the first still answers other requests.
		closes := 0
		n.InjectFault(sandbox.Fault{Key: state.DescribeQuorumAPI.Key, NoRequest: true, Times: 6, Only: func(kmsg.Request) bool {
			closes++
			return true
		}})
		n.InjectFault(sandbox.Fault{Key: metadataKey, NoRequest: true, Times: 3, Only: func(kmsg.Request) bool { return closes == 6 }})
		_, err := c.Voters(t.Context())
		must(t, err)
	})
}

func TestARefusalIsReportedIfNoOtherBrokerAnswers(t *testing.T) {
	for name, others := range map[string]sandbox.Fault{
		"they hang": hang(kmsg.DescribeQuorum),
		"they fail": {Key: sandbox.AnyKey, NoRequest: true},
	} {
		withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
			// The first broker refuses by closing the connection three times. The others are asked after that.
			reads := 0
			n.InjectFault(sandbox.Fault{Key: state.DescribeQuorumAPI.Key, NoRequest: true, Only: func(kmsg.Request) bool {
				reads++
				return reads <= 3
			}})
			others.Only = func(kmsg.Request) bool { return reads > 3 }
			n.InjectFault(others)
			if _, err := c.Voters(t.Context()); state.CauseOf(err) != state.CauseRejected {
				t.Errorf("%s: got %v, want state.CauseOf(err) = %v", name, err, state.CauseRejected)
			}
		})
	}
}

func TestLatenessIsSharedOnlyIfEveryBrokerIsLate(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		c := dial(t, n.options)
		synctest.Wait()
		for i, want := range []time.Duration{0, 0, 0, 0, 0, time.Second} {
			failRequests(sandbox.Fault{Delay: time.Second})(n, state.BrokerID(i+1))
			if got := c.SharedLateness(t.Context()); got != want {
				t.Errorf("with %d late brokers: got %s, want %s", i+1, got, want)
			}
		}
	})
}
