package apply_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/checker/harness"
	"ballast/test/given"
	"ballast/test/slow"
)

const longLag = 50 * time.Second

// withLag runs a test on simulated time, in a cluster whose brokers all show each change late.
func withLag(t *testing.T, lag time.Duration, topics []state.Topic, test func(l *lab)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		test(newLabWith(t, func(o *sandbox.Options) {
			simulated(o)
			o.MetadataLag = lag
			o.Snapshot.Access = &state.Access{Authorizer: true}
		}, topics...))
	})
}

// impatient returns a configuration whose own timeouts are far shorter than longLag.
func impatient(topics ...config.Topic) *config.Desired {
	d := desiredState(10*mb, topics...)
	d.Apply.GateTimeout, d.Apply.StallTimeout, d.Apply.GateSettle = 8, 12, 1
	return d
}

func (l *lab) expectNoBlame() {
	l.Helper()
	for _, blame := range []string{"omebody", "omething", "another tool"} {
		assert.NotContains(l, l.eventLog(), blame)
	}
}

func TestEveryKindOfWriteIsWaitedFor(t *testing.T) {
	slow.Test(t, "simulates long runs")
	t.Parallel()
	configured := pinnedTopic("orders", given.On(1, 3))
	configured.Config["segment.ms"] = "3600000"
	for name, edit := range map[string]func(*config.Desired){
		"a topic":      func(d *config.Desired) { d.Topics = []config.Topic{declaredTopic("new", 3, 2)} },
		"partitions":   func(d *config.Desired) { d.Topics = []config.Topic{declaredTopic("orders", 3, 2)} },
		"a config":     func(d *config.Desired) { d.Topics = []config.Topic{configured} },
		"a deletion":   func(d *config.Desired) { d.Absent = []config.AbsentTopic{{Name: "empty"}} },
		"a new factor": func(d *config.Desired) { d.Topics = []config.Topic{declaredTopic("orders", 1, 3)} },
		"a new leader": func(d *config.Desired) { d.Topics = []config.Topic{pinnedTopic("orders", given.On(3, 1))} },
		"a drain": func(d *config.Desired) {
			d.Brokers, d.Unmanaged.Replicas = []config.Broker{{ID: 1, Drain: true}}, config.UnmanagedDrain
		},
	} {
		for who, late := range map[string][]state.BrokerID{
			"all": given.On(1, 2, 3, 4, 5, 6), "most": given.On(1, 3, 4, 5, 6),
		} {
			t.Run(name+"/"+who, func(t *testing.T) {
				topics := []state.Topic{
					given.SizedTopic("empty", 0, given.On(2)), given.SizedTopic("orders", 20*mb, given.On(1, 3)),
				}
				withLag(t, 0, topics, func(l *lab) {
					for _, id := range late {
						require.NoError(l, l.DelayMetadata(id, longLag))
					}
					d := impatient()
					edit(d)
					res := l.expectDone(l.plan(d))
					l.expectNoBlame()
					if who == "all" {
						assert.NotZero(l, res.Waits[event.MetadataGate], "the run does not say that it waits at the gate metadata")
					}
					l.letBrokersCatchUp()
					l.expectConverged(d, "")
				})
			})
		}
	}
}

func TestAWriteThatNeverShowsIsNotVerified(t *testing.T) {
	withLag(t, time.Hour, nil, func(l *lab) {
		res := l.expectStopped(l.plan(impatient(declaredTopic("new", 1, 2))))
		l.expectMessage(`Gave up on topic "new": not verified`)
		l.expectNoBlame()
		waits := len(l.messages(event.GateWaiting))
		assert.GreaterOrEqual(l, waits, 4)
		assert.LessOrEqual(l, waits, 5)
		assert.LessOrEqual(l, res.Elapsed, 125.0)
	})
}

func TestNoMoreTopicsAreSentThanTheBrokersKeepUpWith(t *testing.T) {
	withLag(t, 10*time.Second, nil, func(l *lab) {
		d := impatient()
		for i := range 3 {
			d.Topics = append(d.Topics, declaredTopic(fmt.Sprint("t", i), 700, 1))
		}
		l.expectDone(l.plan(d))
		requests := l.Writes()
		require.Len(l, requests, 2)
		assert.GreaterOrEqual(l, requests[1].At.Sub(requests[0].At), 10*time.Second,
			"want a second batch once the first is visible")
	})
}

func TestABrokerThatIsBehindHoldsOnlyItsOwnMoves(t *testing.T) {
	topics := []state.Topic{
		given.SizedTopic("first", 10_000*mb, given.On(1)), given.SizedTopic("same", 10*mb, given.On(2), given.On(2)),
	}
	withLag(t, 0, topics, func(l *lab) {
		require.NoError(l, l.DelayMetadata(4, longLag))
		l.StallMove("first", 0)
		d := desiredState(0, pinnedTopic("first", given.On(4)), pinnedTopic("same", given.On(4), given.On(5)))
		d.Apply.Elections = config.Elections{Count: 1, Every: 10}
		l.after(time.Minute, func() { l.ResumeMove("first", 0) })
		l.expectDone(l.plan(d))
		l.expectMessage("broker 4 does not show the move of")
		var starts []time.Duration
		for _, e := range l.events {
			if e.Kind == event.Submitted {
				starts = append(starts, e.At.Sub(l.events[0].At))
			}
		}
		require.Len(l, starts, 3)
		assert.Less(l, starts[1], longLag)
		assert.GreaterOrEqual(l, starts[2], longLag)
	})
}

func TestABrokerThatIsBehindGetsNoMoreCopiesWhileItIsSilent(t *testing.T) {
	topics := []state.Topic{
		given.SizedTopic("first", 10_000*mb, given.On(1)), given.SizedTopic("second", 10*mb, given.On(2)),
	}
	withLag(t, 0, topics, func(l *lab) {
		require.NoError(l, l.DelayMetadata(4, longLag))
		l.StallMove("first", 0)
		d := desiredState(0, pinnedTopic("first", given.On(4)), pinnedTopic("second", given.On(4)))
		d.Apply.Elections = config.Elections{Count: 1, Every: 20}
		var endSilence func()
		l.after(15*time.Second, func() {
			endSilence = l.InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), Brokers: given.On(4), NoRequest: true})
		})
		l.after(time.Minute, func() {
			endSilence()
			l.ResumeMove("first", 0)
		})
		l.expectDone(l.plan(d))
		var starts []time.Duration
		for _, e := range l.events {
			if e.Kind == event.Submitted {
				starts = append(starts, e.At.Sub(l.events[0].At))
			}
		}
		require.Len(l, starts, 2)
		assert.GreaterOrEqual(l, starts[1], longLag, "want the second move to wait for broker 4")
	})
}

func TestACancelByAnotherToolIsNoticedDespiteALag(t *testing.T) {
	withLag(t, longLag, []state.Topic{given.SizedTopic("orders", 200*mb, given.On(1, 3))}, func(l *lab) {
		l.once(copying, func() { l.after(5*time.Second, func() { require.NoError(l, l.ForeignReassignment("orders", 0)) }) })
		l.expectStopped(l.plan(impatient(pinnedTopic("orders", given.On(1, 5)))))
		l.expectMessage("another tool has cancelled its move")
		assert.Empty(l, l.throttles(), "throttles are left")
	})
}

func TestACancelThatNoBrokerHasShownIsNotBlamedOnTheBrokers(t *testing.T) {
	withLag(t, 0, []state.Topic{given.SizedTopic("orders", 200*mb, given.On(1, 3))}, func(l *lab) {
		l.StallMove("orders", 0)
		isSubmitted := func(e event.Event) bool { return e.Kind == event.Submitted }
		l.once(isSubmitted, func() { require.NoError(l, l.ForeignReassignment("orders", 0)) })
		l.expectStopped(l.plan(impatient(pinnedTopic("orders", given.On(1, 5)))))
		l.expectMessage("do not show the move of orders-0")
		l.expectNoBlame()
		for _, e := range l.events {
			if e.Kind == event.GateWaiting {
				assert.Contains(l, e.Blockers[0].Do, "behind, or the change was undone", "want both possible causes")
			}
		}
	})
}

func TestARepairOfRefusedWritesDoesNotWaitForALag(t *testing.T) {
	t.Parallel()
	for who, late := range map[string][]state.BrokerID{"all": given.On(1, 2, 4, 5, 6), "one survivor": given.On(1)} {
		t.Run(who, func(t *testing.T) {
			orders := given.SizedTopic("orders", 20*mb, given.On(1, 3), given.On(2, 3), given.On(1, 3), given.On(2, 3))
			withLag(t, 0, []state.Topic{given.WithOverrides(orders, state.MinISRConfig, "2")}, func(l *lab) {
				require.NoError(l, l.StopBroker(3))
				for _, id := range late {
					require.NoError(l, l.DelayMetadata(id, longLag))
				}
				repaired := pinnedTopic("orders", given.On(1, 5), given.On(2, 5), given.On(1, 5), given.On(2, 5))
				repaired.Config[state.MinISRConfig] = "2"
				repaired.Config["segment.ms"] = "3600000"
				d := impatient(repaired)
				d.Apply.MaxMovesPerBroker = 1
				l.expectDone(l.plan(d))
				requests := l.Requests(kmsg.AlterPartitionAssignments.Int16())
				last := requests[len(requests)-1].At.Sub(l.events[0].At)
				assert.GreaterOrEqual(l, len(requests), 2)
				assert.Less(l, last, longLag)
				l.expectMessage("brokers do not show it yet")
				l.expectNoBlame()
			})
		})
	}
}

func TestAPauseAndACancelWriteAtOnceAndWaitForTheBrokers(t *testing.T) {
	withLag(t, longLag, []state.Topic{given.SizedTopic("orders", 9000*mb, given.On(1, 3))}, func(l *lab) {
		l.applyInterrupted(l.plan(impatient(pinnedTopic("orders", given.On(3, 5)))))
		l.ForgetRequests()
		began := l.clock.Now()
		l.journal(func(j *journal.Journal) {
			res, err := harness.Pause(l.Context(), l.checker, l.env(j), time.Hour)
			if assert.NoError(l, err, "pause") {
				assert.Equal(l, apply.ExitDone, res.Exit, "pause")
				assert.LessOrEqual(l, l.Writes()[0].At.Sub(began), 5*time.Second, "pause")
			}
		})
		l.journal(func(j *journal.Journal) {
			res, err := harness.Cancel(l.Context(), l.checker, l.env(j), false)
			if assert.NoError(l, err, "cancel") {
				assert.Equal(l, apply.ExitDone, res.Exit, "cancel")
				assert.Len(l, res.Canceled, 1, "cancel")
			}
		})
		l.expectNoBlame()
		assert.Equal(l, given.On(1, 3), l.partition("orders", 0).Replicas)
		assert.Empty(l, l.throttles())
	})
}

func TestTheFinalCheckBlamesNobodyWhileBrokersDisagree(t *testing.T) {
	withLag(t, 0, []state.Topic{given.SizedTopic("orders", mb, given.On(1, 3))}, func(l *lab) {
		configured := pinnedTopic("orders", given.On(1, 3))
		configured.Config["segment.ms"] = "3600000"
		l.configureRun = func(o *apply.Options) {
			o.AwaitAgreement = func(context.Context, []string) {
				require.NoError(l, l.DelayMetadata(1, time.Hour))
				require.NoError(l, l.ForeignConfig(topicResource("orders"), "segment.ms", nil))
			}
		}
		l.expectVerdict(l.apply(l.plan(impatient(configured))), plans.Unverified, "segment.ms")
	})
}

// demotionOf returns a configuration that only takes the leaders off a broker.
func demotionOf(id state.BrokerID) *config.Desired {
	d := impatient()
	d.Brokers, d.Unmanaged.Replicas = []config.Broker{{ID: id, NoLeaders: true}}, config.UnmanagedDrain
	return d
}

func TestNoPlanFromStaleReplicasUndoesAMove(t *testing.T) {
	t.Parallel()
	moves := map[string][]state.BrokerID{"a replacement": given.On(1, 5), "an addition": given.On(1, 3, 5)}
	plansFromBefore := map[string]*config.Desired{
		"a demotion":     demotionOf(1),
		"a reorder":      impatient(pinnedTopic("orders", given.On(3, 1))),
		"a lower factor": impatient(pinnedTopic("orders", given.On(3))),
	}
	for move, after := range moves {
		for next, d := range plansFromBefore {
			for _, isSeenToFinish := range []bool{true, false} {
				t.Run(fmt.Sprintf("%s/%s/seen=%t", move, next, isSeenToFinish), func(t *testing.T) {
					withLag(t, 0, []state.Topic{given.SizedTopic("orders", mb, given.On(1, 3))}, func(l *lab) {
						stale := l.plan(d)
						l.moveUnseen(after, isSeenToFinish)
						l.ForgetRequests()
						l.expectStopped(stale)
						assert.Empty(l, l.Requests(kmsg.AlterPartitionAssignments.Int16()))
						l.expectMessage("the result of an earlier move of orders-0")
					})
				})
			}
		}
	}
}

// moveUnseen finishes a move of orders-0 that no broker shows for longLag. The journal is left as by a killed run.
// If isSeenToFinish is true, that run has read the end of the move from a broker that has stopped responding since.
func (l *lab) moveUnseen(after []state.BrokerID, isSeenToFinish bool) {
	for _, id := range given.On(1, 2, 3, 4, 5, 6) {
		require.NoError(l, l.DelayMetadata(id, longLag))
	}
	l.once(copying, func() { l.log.askToStop([]byte("{}")) })
	l.expectStopped(l.plan(desiredState(0, pinnedTopic("orders", after))))
	l.passTime(5 * time.Second)
	if isSeenToFinish {
		l.record(journal.Record{Kind: journal.KindEnded, Moves: l.recorded().SortedMoves()})
	}
}

// record adds a record to the journal.
func (l *lab) record(r journal.Record) {
	r.At = l.clock.Now()
	l.journal(func(j *journal.Journal) {
		require.NoError(l, j.Lock(l.Context(), journal.Holder{}))
		_, err := j.Latest(l.Context())
		require.NoError(l, err)
		require.NoError(l, j.Append(l.Context(), r))
	})
}

func TestOnlyThePartitionInDoubtWaitsForItsDemotion(t *testing.T) {
	topics := []state.Topic{given.SizedTopic("orders", mb, given.On(1, 3)), given.SizedTopic("users", mb, given.On(1, 2))}
	withLag(t, 0, topics, func(l *lab) {
		stale := l.plan(demotionOf(1))
		l.moveUnseen(given.On(1, 5), false)
		l.ForgetRequests()
		began := l.clock.Now()
		l.expectStopped(stale)
		requests := l.Requests(kmsg.AlterPartitionAssignments.Int16())
		require.Len(l, requests, 1)
		assert.LessOrEqual(l, requests[0].At.Sub(began), 2*time.Second, "want one reorder at once")
		l.expectMessage("Moved the leader of users-0")
	})
}

func TestAMoveThatAnotherToolHasUndoneHoldsADemotionOnlyForAWhile(t *testing.T) {
	withLag(t, 3*time.Second, []state.Topic{given.SizedTopic("orders", 9000*mb, given.On(1, 3))}, func(l *lab) {
		l.applyInterrupted(l.plan(impatient(pinnedTopic("orders", given.On(1, 5)))))
		require.NoError(l, l.ForeignReassignment("orders", 0))
		l.letBrokersCatchUp()
		res := l.expectDone(l.plan(demotionOf(1)))
		assert.LessOrEqual(l, res.Elapsed, 130.0, "want about two minutes")
	})
}

func TestACancelDoesNotReorderTheReplicasFromBeforeAFinishedMove(t *testing.T) {
	withLag(t, 0, []state.Topic{given.SizedTopic("orders", mb, given.On(1, 3))}, func(l *lab) {
		l.moveUnseen(given.On(1, 5), false)
		// A cancel was killed before its request. It would have restored another order than the brokers show.
		move := plans.Move{Topic: "orders", Before: given.On(3, 1), After: given.On(1, 5)}
		write := journal.Write{Op: journal.OpCancel, Moves: []plans.Move{move}}
		l.record(journal.Record{Kind: journal.KindWrite, Write: &write})
		l.ForgetRequests()
		l.journal(func(j *journal.Journal) {
			_, err := harness.Cancel(l.Context(), l.checker, l.env(j), false)
			require.NoError(l, err)
		})
		assert.Empty(l, l.Requests(kmsg.AlterPartitionAssignments.Int16()))
	})
}

func TestAMoveThatNeverReachedKafkaHoldsADemotionOnlyForSeconds(t *testing.T) {
	withLag(t, 0, []state.Topic{given.SizedTopic("orders", mb, given.On(1, 3), given.On(2, 4))}, func(l *lab) {
		l.applyInterrupted(l.plan(desiredState(mb/100, pinnedTopic("orders", given.On(1, 3), given.On(2, 6)))))
		// The run was killed between this record and its request.
		move := plans.Move{Topic: "orders", Before: given.On(1, 3), After: given.On(1, 5)}
		write := journal.Write{Op: journal.Op(plans.Reassign), Moves: []plans.Move{move}}
		l.record(journal.Record{Kind: journal.KindWrite, Write: &write})
		began := l.clock.Now()
		l.ForgetRequests()
		l.expectDone(l.plan(demotionOf(1)))
		requests := l.Requests(kmsg.AlterPartitionAssignments.Int16())
		require.NotEmpty(l, requests)
		assert.LessOrEqual(l, requests[0].At.Sub(began), 15*time.Second, "want a reorder within 15 seconds")
	})
}

// withDispute runs a test with a plan that moves first-0, and second-0 a minute later. Five seconds into the run, the
// view and all brokers but broker 4 begin to show other replicas of second-0. endDispute ends that.
func withDispute(t *testing.T, test func(l *lab, p *plans.Plan, endDispute func())) {
	topics := []state.Topic{given.SizedTopic("first", 10*mb, given.On(1)), given.SizedTopic("second", 10*mb, given.On(2))}
	withLag(t, 0, topics, func(l *lab) {
		d := desiredState(0, pinnedTopic("first", given.On(5)), pinnedTopic("second", given.On(6)))
		d.Apply.Elections = config.Elections{Count: 1, Every: 60}
		ofView := sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: showSecondOnTwoBrokers}
		ofView.Only = func(r kmsg.Request) bool { return !asksAboutSecond(r) }
		ofBrokers := sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: showSecondOnTwoBrokers}
		ofBrokers.Only = asksAboutSecond
		ofBrokers.Brokers = given.On(1, 2, 3, 5, 6)
		var correctView, correctBrokers func()
		l.after(5*time.Second, func() {
			correctView = l.InjectFault(ofView)
			correctBrokers = l.InjectFault(ofBrokers)
		})
		test(l, l.plan(d), func() {
			correctView()
			correctBrokers()
		})
	})
}

func showSecondOnTwoBrokers(r kmsg.Response) {
	response := r.(*kmsg.MetadataResponse)
	response.Topics = slices.Clone(response.Topics)
	for i, topic := range response.Topics {
		if *topic.Topic == "second" {
			response.Topics[i].Partitions = slices.Clone(topic.Partitions)
			response.Topics[i].Partitions[0].Replicas = []int32{2, 3}
		}
	}
}

func asksAboutSecond(r kmsg.Request) bool {
	topics := r.(*kmsg.MetadataRequest).Topics
	return len(topics) == 1 && *topics[0].Topic == "second"
}

// hangAboutSecond makes a broker leave all questions about the topic "second" without a response.
func (l *lab) hangAboutSecond(id state.BrokerID) {
	l.InjectFault(sandbox.Fault{
		Key: kmsg.Metadata.Int16(), Only: asksAboutSecond, Brokers: given.On(id), Delay: time.Hour,
	})
}

func TestADisputeGoesOnWhileTheDissenterIsSilent(t *testing.T) {
	withDispute(t, func(l *lab, p *plans.Plan, endDispute func()) {
		l.after(25*time.Second, func() { l.hangAboutSecond(4) })
		l.after(longLag, endDispute)
		l.expectDone(p)
		l.expectMessage(`the same state of topic "second"`)
	})
}

func TestASilentDissenterHoldsATaskOnlyForAWhile(t *testing.T) {
	withDispute(t, func(l *lab, p *plans.Plan, _ func()) {
		l.after(25*time.Second, func() { l.hangAboutSecond(4) })
		res := l.expectStopped(p)
		assert.GreaterOrEqual(l, res.Elapsed, 120.0)
		assert.LessOrEqual(l, res.Elapsed, 150.0)
		l.expectMessage("its replicas are now [2 3]")
	})
}

func TestADisputeEndsOnceTheDissenterIsDownThoughAnotherBrokerHangs(t *testing.T) {
	withDispute(t, func(l *lab, p *plans.Plan, _ func()) {
		l.after(20*time.Second, func() { l.hangAboutSecond(3) })
		l.after(30*time.Second, func() { require.NoError(l, l.StopBroker(4)) })
		res := l.expectStopped(p)
		assert.GreaterOrEqual(l, res.Elapsed, 30.0)
		assert.LessOrEqual(l, res.Elapsed, 60.0)
		l.expectMessage("its replicas are now [2 3]")
	})
}
