package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
		require.NoError(t, err)
		t.Cleanup(func() { n.Close() })
		n.network.Forward("localhost:9092", n.address(1))
		n.options = kafka.Options{Bootstrap: []string{"localhost:9092"}, Proxy: n.network.Dial}
		test(t, n)
	})
}

func (n networked) address(id state.BrokerID) string { return n.Bootstrap()[id-1] }

// outages are the ways in which a broker can fail to respond, each with its expected cause and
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
	"hung":    {failRequests(sandbox.Fault{Delay: time.Hour}), state.CauseSilent, "does not respond within 10s"},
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
						require.NoError(t, err)
						require.Len(t, snap.Unread, 2)
						for _, u := range snap.Unread {
							require.Equal(t, "3", u.Name)
							require.Equal(t, outage.cause, u.Cause)
							require.Equal(t, n.address(3), u.Address)
							require.Contains(t, u.Reason, outage.says)
						}
						name := fmt.Sprint("new-", i)
						errs, err := c.CreateTopics(t.Context(), []state.NewTopic{newTopic(name)})
						require.NoError(t, errors.Join(err, errs[0]))
						c.AwaitAgreement(t.Context(), []string{name})
					}
					assert.LessOrEqual(t, time.Since(began), silenceCost)

					end()
					time.Sleep(silenceCost)
					snap, err := c.Snapshot(t.Context())
					require.NoError(t, err, "after the outage")
					assert.Empty(t, snap.Unread, "after the outage")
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
		assert.Equal(t, state.CauseUnreachable, state.CauseOf(last))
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
			var failure *kafka.AddressError
			require.ErrorAs(t, err, &failure, name)
			require.LessOrEqual(t, time.Since(began), silenceCost, name)
			for _, want := range []string{"broker 6 at " + n.address(6), outages[name].says, "advertised.listeners", "SOCKS"} {
				require.ErrorContains(t, err, want)
			}
			seen := failure.Snapshot.Hosted()
			assert.NotNil(t, seen.Topic("a"), name)
			assert.Empty(t, seen.NotOffered.Requests, name)
		})
	}
}

func TestBrokersThatAllStopRespondingAreWaitedForTogether(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		c := dial(t, n.options)
		synctest.Wait()
		n.InjectFault(sandbox.Fault{Key: sandbox.AnyKey, Delay: time.Hour})
		began := time.Now()
		_, err := c.Snapshot(t.Context())
		assert.Equal(t, state.CauseSilent, state.CauseOf(err))
		assert.LessOrEqual(t, time.Since(began), silenceCost)
	})
}

func TestASlowBrokerIsNotCutOff(t *testing.T) {
	for name, slow := range map[string]sandbox.Fault{
		"its log dirs":            {Key: logDirsKey, Brokers: []state.BrokerID{3}, Delay: time.Minute},
		"the configs of all":      {Key: configsKey, Delay: time.Minute},
		"each of its responses":   {Key: sandbox.AnyKey, Brokers: []state.BrokerID{3}, Delay: 8 * time.Second},
		"the metadata of all":     {Key: metadataKey, Only: asksForAllTopics, Delay: time.Minute},
		"the moves at the source": {Key: state.ListReassignmentsAPI.Key, Delay: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			onNetwork(t, func(t *testing.T, n networked) {
				n.InjectFault(slow)
				snap, err := dial(t, n.options).Snapshot(t.Context())
				require.NoError(t, err)
				assert.Empty(t, snap.Unread)
			})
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
		t.Run(says, func(t *testing.T) {
			onNetwork(t, func(t *testing.T, n networked) {
				misroute(n)
				_, err := dial(t, n.options).Snapshot(t.Context())
				var failure *kafka.AddressError
				require.ErrorAs(t, err, &failure)
				require.Nil(t, failure.Snapshot)
				require.ErrorContains(t, err, says)
				assert.Regexp(t, "^advertised addresses lead to the wrong broker:", err.Error())
			})
		})
	}
}

func TestAClosedConnectionRefusesOnlyItsOwnRequest(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		n.InjectFault(sandbox.Fault{Key: logDirsKey, NoRequest: true})
		began := time.Now()
		snap, err := dial(t, n.options).Snapshot(t.Context())
		require.NoError(t, err)
		assert.Len(t, snap.Unread, 6)
		for _, u := range snap.Unread {
			assert.Equal(t, state.PartLogDirs, u.What)
			assert.Equal(t, state.CauseRejected, u.Cause)
		}
		assert.LessOrEqual(t, time.Since(began), time.Second)
	})
}

func TestAConnectionThatBreaksIsNotARefusal(t *testing.T) {
	isLogDirsOrMetadata := func(r kmsg.Request) bool { return r.Key() == logDirsKey || r.Key() == metadataKey }
	for name, c := range map[string]struct {
		fault sandbox.Fault
		want  state.Cause
	}{
		"twice":                    {sandbox.Fault{Key: logDirsKey, NoRequest: true, Times: 2}, ""},
		"since the broker is gone": {sandbox.Fault{Key: logDirsKey, Outage: sandbox.Refused}, state.CauseUnreachable},
		"at all but the first request": {
			sandbox.Fault{Key: sandbox.AnyKey, Only: isLogDirsOrMetadata, NoRequest: true},
			state.CauseSilent,
		},
	} {
		t.Run(name, func(t *testing.T) {
			onNetwork(t, func(t *testing.T, n networked) {
				c.fault.Brokers = []state.BrokerID{3}
				n.InjectFault(c.fault)
				_, errs, _ := dial(t, n.options).LogDirs(t.Context(), c.fault.Brokers)
				assert.Equal(t, c.want, state.CauseOf(errs[0]))
			})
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
		n.InjectFault(sandbox.Fault{
			Key: metadataKey, Rewrite: func(r kmsg.Response) { r.(*kmsg.MetadataResponse).Brokers[2].Port = 1 },
		})
		_, err := c.Metadata(t.Context(), nil)
		require.NoError(t, errors.Join(err, <-read))
	})
}

// With ZooKeeper, only the controller lists the moves and takes most writes.
func TestAControllerThatCannotBeReachedIsNamed(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		n.InjectFault(sandbox.Fault{
			Key: metadataKey, Rewrite: func(r kmsg.Response) { r.(*kmsg.MetadataResponse).ControllerID = 3 },
		})
		for _, key := range []int16{state.ListReassignmentsAPI.Key, createTopicsKey} {
			n.InjectFault(sandbox.Fault{Key: key, Brokers: []state.BrokerID{1, 2, 4, 5, 6}, Code: kerr.NotController.Code})
		}
		snap, err := dial(t, n.options).Snapshot(t.Context())
		require.NoError(t, err)
		require.Empty(t, snap.Unread)

		n.network.Fail(n.address(3), sandbox.Dropped)
		began := time.Now()
		c := dial(t, n.options)
		snap, err = c.Snapshot(t.Context())
		require.NoError(t, err)
		moves, _ := snap.FindUnread(state.PartReassignments, "")
		assert.Contains(t, moves.Reason, n.address(3))
		assert.False(t, snap.RefusesToListMoves())
		_, err = c.CreateTopics(t.Context(), []state.NewTopic{newTopic("b")})
		require.ErrorContains(t, err, "was not sent: broker 3 at")
		assert.LessOrEqual(t, time.Since(began), silenceCost)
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
		"one port": {
			advertise: func(b *kmsg.MetadataResponseBroker) { b.Host, b.Port = fmt.Sprint("kafka-", b.NodeID), port },
		},
	} {
		t.Run(name, func(t *testing.T) {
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
				_, err := dial(t, n.options).Snapshot(t.Context())
				assert.Equal(t, c.fails, err != nil, "%v", err)
			})
		})
	}
}

func TestAReadNoticesThatItsBrokerHasStoppedOrReturned(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		read := func() error {
			_, errs, _ := c.LogDirs(t.Context(), []state.BrokerID{6})
			return errs[0]
		}
		require.NoError(t, errors.Join(read(), n.StopBroker(6)))
		synctest.Wait()
		err := read()
		assert.Equal(t, state.CauseDown, state.CauseOf(err), "after the stop")
		require.NoError(t, n.RestartBroker(6))
		time.Sleep(time.Second) // The clock is fake.
		require.NoError(t, read())
	})
}

func TestASilentBrokerThatHasRestartedIsTriedAgainAtOnce(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		end := outages["dropped"].begin(n, 3)
		c := dial(t, n.options)
		time.Sleep(silenceCost) // The clock is fake.
		require.NoError(t, n.StopBroker(3))
		_, err := c.Metadata(t.Context(), nil)
		require.NoError(t, errors.Join(err, n.RestartBroker(3)))
		end()
		time.Sleep(time.Second)
		_, errs, _ := c.LogDirs(t.Context(), []state.BrokerID{3})
		require.NoError(t, errs[0])
	})
}

func TestOneBrokerAloneDoesNotRefuseAReadForTheCluster(t *testing.T) {
	for refusals, want := range map[int]state.Cause{1: "", 2: state.CauseRejected} {
		t.Run(fmt.Sprintf("refusals=%v", refusals), func(t *testing.T) {
			withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
				// A broker refuses by closing the connection three times.
				n.InjectFault(sandbox.Fault{Key: state.DescribeQuorumAPI.Key, NoRequest: true, Times: 3 * refusals})
				_, err := c.Voters(t.Context())
				assert.Equal(t, want, state.CauseOf(err))
			})
		})
	}
}

func TestASnapshotThatIsCancelledIsAnError(t *testing.T) {
	withFaults(t, faults{hang(kmsg.DescribeLogDirs)}, func(t *testing.T, _ networked, c *kafka.Client) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		_, err := c.Snapshot(ctx)
		require.ErrorIs(t, err, context.Canceled)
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
		t.Run(string(part), func(t *testing.T) {
			withFaults(t, faults{fault}, func(t *testing.T, _ networked, c *kafka.Client) {
				began := time.Now()
				snap, err := c.Snapshot(t.Context())
				require.NoError(t, err)
				assert.True(t, snap.IsUnread(part))
				assert.LessOrEqual(t, time.Since(began), 3*kafka.DefaultTimeout+silenceCost)
			})
		})
	}
}

func TestOnlyTheBrokerThatDoesNotRespondAtASharedAddressIsMisrouted(t *testing.T) {
	shared := rewrite(func(r *kmsg.MetadataResponse) {
		r.Brokers = slices.Clone(r.Brokers)
		r.Brokers[5].Port = r.Brokers[4].Port
	})
	onNetwork(t, func(t *testing.T, n networked) {
		n.InjectFault(shared)
		_, err := dial(t, n.options).Snapshot(t.Context())
		var failure *kafka.AddressError
		require.ErrorAs(t, err, &failure)
		require.Len(t, failure.Failures, 1)
		assert.Equal(t, "6", failure.Failures[0].Name)
	})
}

func TestAReadGoesOnAfterOneRefusalAndOneFailure(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		// Two brokers close the connection three times each. Only the first still responds to other requests.
		closes := 0
		n.InjectFault(sandbox.Fault{
			Key:       state.DescribeQuorumAPI.Key,
			NoRequest: true,
			Times:     6,
			Only: func(kmsg.Request) bool {
				closes++
				return true
			},
		})
		n.InjectFault(sandbox.Fault{
			Key: metadataKey, NoRequest: true, Times: 3, Only: func(kmsg.Request) bool { return closes == 6 },
		})
		_, err := c.Voters(t.Context())
		require.NoError(t, err)
	})
}

func TestARefusalIsReportedIfNoOtherBrokerResponds(t *testing.T) {
	for name, others := range map[string]sandbox.Fault{
		"they hang": hang(kmsg.DescribeQuorum),
		"they fail": {Key: sandbox.AnyKey, NoRequest: true},
	} {
		t.Run(name, func(t *testing.T) {
			withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
				// The first broker refuses by closing the connection three times. The others are asked after that.
				reads := 0
				n.InjectFault(sandbox.Fault{Key: state.DescribeQuorumAPI.Key, NoRequest: true, Only: func(kmsg.Request) bool {
					reads++
					return reads <= 3
				}})
				others.Only = func(kmsg.Request) bool { return reads > 3 }
				n.InjectFault(others)
				_, err := c.Voters(t.Context())
				assert.Equal(t, state.CauseRejected, state.CauseOf(err))
			})
		})
	}
}

func TestLatenessIsSharedOnlyIfEveryBrokerIsLate(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		c := dial(t, n.options)
		synctest.Wait()
		for i, want := range []time.Duration{0, 0, 0, 0, 0, time.Second} {
			failRequests(sandbox.Fault{Delay: time.Second})(n, state.BrokerID(i+1))
			assert.Equal(t, want, c.SharedLateness(t.Context()), "with %d late brokers", i+1)
		}
	})
}
