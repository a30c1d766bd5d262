package apply_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/checker/harness"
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
		if strings.Contains(l.eventLog(), blame) {
			l.Errorf("the run says %q, although nobody else has changed anything\n%s", blame, l.eventLog())
		}
	}
}

func TestEveryKindOfWriteIsWaitedFor(t *testing.T) {
	t.Parallel()
	configured := pinnedTopic("orders", list(1, 3))
	configured.Config["segment.ms"] = "3600000"
	for name, edit := range map[string]func(*config.Desired){
		"a topic":      func(d *config.Desired) { d.Topics = []config.Topic{declaredTopic("new", 3, 2)} },
		"partitions":   func(d *config.Desired) { d.Topics = []config.Topic{declaredTopic("orders", 3, 2)} },
		"a config":     func(d *config.Desired) { d.Topics = []config.Topic{configured} },
		"a deletion":   func(d *config.Desired) { d.Absent = []config.AbsentTopic{{Name: "empty"}} },
		"a new factor": func(d *config.Desired) { d.Topics = []config.Topic{declaredTopic("orders", 1, 3)} },
		"a new leader": func(d *config.Desired) { d.Topics = []config.Topic{pinnedTopic("orders", list(3, 1))} },
		"a drain": func(d *config.Desired) {
			d.Brokers, d.Unmanaged.Replicas = []config.Broker{{ID: 1, Drain: true}}, config.UnmanagedDrain
		},
	} {
		for who, late := range map[string][]state.BrokerID{"all": list(1, 2, 3, 4, 5, 6), "most": list(1, 3, 4, 5, 6)} {
			t.Run(name+"/"+who, func(t *testing.T) {
				topics := []state.Topic{liveTopic("empty", 0, list(2)), liveTopic("orders", 20*mb, list(1, 3))}
				withLag(t, 0, topics, func(l *lab) {
					for _, id := range late {
						l.must(l.DelayMetadata(id, longLag))
					}
					d := impatient()
					edit(d)
					res := l.expectDone(l.plan(d))
					l.expectNoBlame()
					if who == "all" && res.Waits[event.MetadataGate] == 0 {
						l.Errorf("the run does not say that it waits at the gate metadata\n%s", l.eventLog())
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
		if waits := len(l.messages(event.GateWaiting)); waits < 4 || waits > 5 || res.Elapsed > 125 {
			l.Errorf("want a line every 30 seconds for two minutes, got\n%s", l.eventLog())
		}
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
		if len(requests) != 2 || requests[1].At.Sub(requests[0].At) < 10*time.Second {
			l.Errorf("want a second batch once the first is visible, got %d requests\n%s", len(requests), l.eventLog())
		}
	})
}

func TestABrokerThatIsBehindHoldsOnlyItsOwnMoves(t *testing.T) {
	topics := []state.Topic{liveTopic("first", 10_000*mb, list(1)), liveTopic("same", 10*mb, list(2), list(2))}
	withLag(t, 0, topics, func(l *lab) {
		l.must(l.DelayMetadata(4, longLag))
		l.StallMove("first", 0)
		d := desiredState(0, pinnedTopic("first", list(4)), pinnedTopic("same", list(4), list(5)))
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
		if len(starts) != 3 || starts[1] >= longLag || starts[2] < longLag {
			l.Errorf("want only the second move to broker 4 to wait for it, got starts after %v\n%s", starts, l.eventLog())
		}
	})
}

func TestABrokerThatIsBehindGetsNoMoreCopiesWhileItIsSilent(t *testing.T) {
	topics := []state.Topic{liveTopic("first", 10_000*mb, list(1)), liveTopic("second", 10*mb, list(2))}
	withLag(t, 0, topics, func(l *lab) {
		l.must(l.DelayMetadata(4, longLag))
		l.StallMove("first", 0)
		d := desiredState(0, pinnedTopic("first", list(4)), pinnedTopic("second", list(4)))
		d.Apply.Elections = config.Elections{Count: 1, Every: 20}
		var endSilence func()
		l.after(15*time.Second, func() {
			endSilence = l.InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), Brokers: list(4), NoRequest: true})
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
		if len(starts) != 2 || starts[1] < longLag {
			l.Errorf("want the second move to wait for broker 4, got starts after %v\n%s", starts, l.eventLog())
		}
	})
}

func TestACancelByAnotherToolIsNoticedDespiteALag(t *testing.T) {
	withLag(t, longLag, []state.Topic{liveTopic("orders", 200*mb, list(1, 3))}, func(l *lab) {
		l.once(copying, func() { l.after(5*time.Second, func() { l.must(l.ForeignReassignment("orders", 0)) }) })
		l.expectStopped(l.plan(impatient(pinnedTopic("orders", list(1, 5)))))
		l.expectMessage("another tool has cancelled its move")
		if left := l.throttles(); left != "" {
			l.Errorf("throttles are left: %s", left)
		}
	})
}

func TestACancelThatNoBrokerHasShownIsNotBlamedOnTheBrokers(t *testing.T) {
	withLag(t, 0, []state.Topic{liveTopic("orders", 200*mb, list(1, 3))}, func(l *lab) {
		l.StallMove("orders", 0)
		isSubmitted := func(e event.Event) bool { return e.Kind == event.Submitted }
		l.once(isSubmitted, func() { l.must(l.ForeignReassignment("orders", 0)) })
		l.expectStopped(l.plan(impatient(pinnedTopic("orders", list(1, 5)))))
		l.expectMessage("do not show the move of orders-0")
		l.expectNoBlame()
		for _, e := range l.events {
			if e.Kind == event.GateWaiting && !strings.Contains(e.Blockers[0].Do, "behind, or the change was undone") {
				l.Errorf("got the advice %q, want both possible causes", e.Blockers[0].Do)
			}
		}
	})
}

func TestARepairOfRefusedWritesDoesNotWaitForALag(t *testing.T) {
	t.Parallel()
	for who, late := range map[string][]state.BrokerID{"all": list(1, 2, 4, 5, 6), "one survivor": list(1)} {
		t.Run(who, func(t *testing.T) {
			orders := liveTopic("orders", 20*mb, list(1, 3), list(2, 3), list(1, 3), list(2, 3))
			withLag(t, 0, []state.Topic{withOverride(orders, state.MinISRConfig, "2")}, func(l *lab) {
				l.must(l.StopBroker(3))
				for _, id := range late {
					l.must(l.DelayMetadata(id, longLag))
				}
				repaired := pinnedTopic("orders", list(1, 5), list(2, 5), list(1, 5), list(2, 5))
				repaired.Config[state.MinISRConfig] = "2"
				repaired.Config["segment.ms"] = "3600000"
				d := impatient(repaired)
				d.Apply.MaxMovesPerBroker = 1
				l.expectDone(l.plan(d))
				requests := l.Requests(kmsg.AlterPartitionAssignments.Int16())
				if last := requests[len(requests)-1].At.Sub(l.events[0].At); len(requests) < 2 || last >= longLag {
					l.Errorf("the last of %d batches started after %s\n%s", len(requests), last, l.eventLog())
				}
				l.expectMessage("brokers do not show it yet")
				l.expectNoBlame()
			})
		})
	}
}

func TestAPauseAndACancelWriteAtOnceAndWaitForTheBrokers(t *testing.T) {
	withLag(t, longLag, []state.Topic{liveTopic("orders", 9000*mb, list(1, 3))}, func(l *lab) {
		l.applyInterrupted(l.plan(impatient(pinnedTopic("orders", list(3, 5)))))
		l.ForgetRequests()
		began := l.clock.Now()
		l.journal(func(j *journal.Journal) {
			res, err := harness.Pause(l.Context(), l.checker, l.env(j), time.Hour)
			if err != nil || res.Exit != apply.ExitDone || l.Writes()[0].At.Sub(began) > 5*time.Second {
				l.Errorf("pause: got %+v, %v, want a write at once, and exit 0\n%s", res, err, l.eventLog())
			}
		})
		l.journal(func(j *journal.Journal) {
			res, err := harness.Cancel(l.Context(), l.checker, l.env(j), false)
			if err != nil || res.Exit != apply.ExitDone || len(res.Canceled) != 1 {
				l.Errorf("cancel: got %+v, %v, want one cancelled move, and exit 0\n%s", res, err, l.eventLog())
			}
		})
		l.expectNoBlame()
		if replicas := l.partition("orders", 0).Replicas; !slices.Equal(replicas, list(1, 3)) || l.throttles() != "" {
			l.Errorf("got the replicas %v and the throttles %q, want [1 3] and none", replicas, l.throttles())
		}
	})
}

func TestTheFinalCheckBlamesNobodyWhileBrokersDisagree(t *testing.T) {
	withLag(t, 0, []state.Topic{liveTopic("orders", mb, list(1, 3))}, func(l *lab) {
		configured := pinnedTopic("orders", list(1, 3))
		configured.Config["segment.ms"] = "3600000"
		l.configureRun = func(o *apply.Options) {
			o.AwaitAgreement = func(context.Context, []string) {
				l.must(l.DelayMetadata(1, time.Hour))
				l.must(l.ForeignConfig(topicResource("orders"), "segment.ms", nil))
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
	moves := map[string][]state.BrokerID{"a replacement": list(1, 5), "an addition": list(1, 3, 5)}
	plansFromBefore := map[string]*config.Desired{
		"a demotion":     demotionOf(1),
		"a reorder":      impatient(pinnedTopic("orders", list(3, 1))),
		"a lower factor": impatient(pinnedTopic("orders", list(3))),
	}
	for move, after := range moves {
		for next, d := range plansFromBefore {
			for _, isSeenToFinish := range []bool{true, false} {
				t.Run(fmt.Sprintf("%s/%s/seen=%t", move, next, isSeenToFinish), func(t *testing.T) {
					withLag(t, 0, []state.Topic{liveTopic("orders", mb, list(1, 3))}, func(l *lab) {
						stale := l.plan(d)
						l.moveUnseen(after, isSeenToFinish)
						l.ForgetRequests()
						l.expectStopped(stale)
						if n := len(l.Requests(kmsg.AlterPartitionAssignments.Int16())); n > 0 {
							l.Errorf("got %d reassignments, want none\n%s", n, l.eventLog())
						}
						l.expectMessage("the result of an earlier move of orders-0")
					})
				})
			}
		}
	}
}

// moveUnseen finishes a move of orders-0 that no broker shows for longLag. The journal is left as by a killed run.
// If isSeenToFinish is true, that run has read the end of the move from a broker that has stopped answering since.
func (l *lab) moveUnseen(after []state.BrokerID, isSeenToFinish bool) {
	for _, id := range list(1, 2, 3, 4, 5, 6) {
		l.must(l.DelayMetadata(id, longLag))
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
		l.must(j.Lock(l.Context(), journal.Holder{}))
		_, err := j.Latest(l.Context())
		l.must(err)
		l.must(j.Append(l.Context(), r))
	})
}

func TestOnlyThePartitionInDoubtWaitsForItsDemotion(t *testing.T) {
	topics := []state.Topic{liveTopic("orders", mb, list(1, 3)), liveTopic("users", mb, list(1, 2))}
	withLag(t, 0, topics, func(l *lab) {
		stale := l.plan(demotionOf(1))
		l.moveUnseen(list(1, 5), false)
		l.ForgetRequests()
		began := l.clock.Now()
		l.expectStopped(stale)
		requests := l.Requests(kmsg.AlterPartitionAssignments.Int16())
		if len(requests) != 1 || requests[0].At.Sub(began) > 2*time.Second {
			l.Errorf("want one reorder at once, got %d\n%s", len(requests), l.eventLog())
		}
		l.expectMessage("Moved the leader of users-0")
	})
}

func TestAMoveThatAnotherToolHasUndoneHoldsADemotionOnlyForAWhile(t *testing.T) {
	withLag(t, 3*time.Second, []state.Topic{liveTopic("orders", 9000*mb, list(1, 3))}, func(l *lab) {
		l.applyInterrupted(l.plan(impatient(pinnedTopic("orders", list(1, 5)))))
		l.must(l.ForeignReassignment("orders", 0))
		l.letBrokersCatchUp()
		if res := l.expectDone(l.plan(demotionOf(1))); res.Elapsed > 130 {
			l.Errorf("took %.0f s, want about two minutes\n%s", res.Elapsed, l.eventLog())
		}
	})
}

func TestACancelDoesNotReorderTheReplicasFromBeforeAFinishedMove(t *testing.T) {
	withLag(t, 0, []state.Topic{liveTopic("orders", mb, list(1, 3))}, func(l *lab) {
		l.moveUnseen(list(1, 5), false)
		// A cancel was killed before its request. It would have restored another order than the brokers show.
		move := plans.Move{Topic: "orders", Before: list(3, 1), After: list(1, 5)}
		write := journal.Write{Op: journal.OpCancel, Moves: []plans.Move{move}}
		l.record(journal.Record{Kind: journal.KindWrite, Write: &write})
		l.ForgetRequests()
		l.journal(func(j *journal.Journal) {
			_, err := harness.Cancel(l.Context(), l.checker, l.env(j), false)
			l.must(err)
		})
		if n := len(l.Requests(kmsg.AlterPartitionAssignments.Int16())); n > 0 {
			l.Errorf("got %d reassignments, want none\n%s", n, l.eventLog())
		}
	})
}

func TestAMoveThatNeverReachedKafkaHoldsADemotionOnlyForSeconds(t *testing.T) {
	withLag(t, 0, []state.Topic{liveTopic("orders", mb, list(1, 3), list(2, 4))}, func(l *lab) {
		l.applyInterrupted(l.plan(desiredState(mb/100, pinnedTopic("orders", list(1, 3), list(2, 6)))))
		// The run was killed between this record and its request.
		move := plans.Move{Topic: "orders", Before: list(1, 3), After: list(1, 5)}
		write := journal.Write{Op: journal.Op(plans.Reassign), Moves: []plans.Move{move}}
		l.record(journal.Record{Kind: journal.KindWrite, Write: &write})
		began := l.clock.Now()
		l.ForgetRequests()
		l.expectDone(l.plan(demotionOf(1)))
		requests := l.Requests(kmsg.AlterPartitionAssignments.Int16())
		if len(requests) == 0 || requests[0].At.Sub(began) > 15*time.Second {
			l.Errorf("want a reorder within 15 seconds\n%s", l.eventLog())
		}
	})
}

// withDispute runs a test with a plan that moves first-0, and second-0 a minute later. Five seconds into the run, the
// view and all brokers but broker 4 begin to show other replicas of second-0. endDispute ends that.
func withDispute(t *testing.T, test func(l *lab, p *plans.Plan, endDispute func())) {
	topics := []state.Topic{liveTopic("first", 10*mb, list(1)), liveTopic("second", 10*mb, list(2))}
	withLag(t, 0, topics, func(l *lab) {
		d := desiredState(0, pinnedTopic("first", list(5)), pinnedTopic("second", list(6)))
		d.Apply.Elections = config.Elections{Count: 1, Every: 60}
		ofView := sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: showSecondOnTwoBrokers}
		ofView.Only = func(r kmsg.Request) bool { return !asksAboutSecond(r) }
		ofBrokers := sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: showSecondOnTwoBrokers}
		ofBrokers.Only = asksAboutSecond
		ofBrokers.Brokers = list(1, 2, 3, 5, 6)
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
	answer := r.(*kmsg.MetadataResponse)
	answer.Topics = slices.Clone(answer.Topics)
	for i, topic := range answer.Topics {
		if *topic.Topic == "second" {
			answer.Topics[i].Partitions = slices.Clone(topic.Partitions)
			answer.Topics[i].Partitions[0].Replicas = []int32{2, 3}
		}
	}
}

func asksAboutSecond(r kmsg.Request) bool {
	topics := r.(*kmsg.MetadataRequest).Topics
	return len(topics) == 1 && *topics[0].Topic == "second"
}

// hangAboutSecond makes a broker leave all questions about the topic "second" unanswered.
func (l *lab) hangAboutSecond(id state.BrokerID) {
	l.InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), Only: asksAboutSecond, Brokers: list(id), Delay: time.Hour})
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
		if res := l.expectStopped(p); res.Elapsed < 120 || res.Elapsed > 150 {
			l.Errorf("took %.0f s, want about two minutes\n%s", res.Elapsed, l.eventLog())
		}
		l.expectMessage("its replicas are now [2 3]")
	})
}

func TestADisputeEndsOnceTheDissenterIsDownThoughAnotherBrokerHangs(t *testing.T) {
	withDispute(t, func(l *lab, p *plans.Plan, _ func()) {
		l.after(20*time.Second, func() { l.hangAboutSecond(3) })
		l.after(30*time.Second, func() { l.must(l.StopBroker(4)) })
		if res := l.expectStopped(p); res.Elapsed < 30 || res.Elapsed > 60 {
			l.Errorf("took %.0f s, want an end soon after broker 4 stops\n%s", res.Elapsed, l.eventLog())
		}
		l.expectMessage("its replicas are now [2 3]")
	})
}
