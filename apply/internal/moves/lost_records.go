package moves

import (
	"fmt"
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/apply/journal"
	"ballast/internal/phrase"
	"ballast/state"
)

// lossWatch notices if a partition loses records during its copy. ballast cannot rule that out: for example, only the
// controller's own file may allow unclean elections.
//
// The end offset that consumers see goes back only if a new leader lacks records. Until the former leader starts again,
// its disk still has them. So each new leader is asked at once.
type lossWatch struct {
	session    *session.Session
	meter      *meter
	partitions map[state.TopicPartition]*watchedEnd
	// losses has a sentence for each loss, without a full stop.
	losses []string
}

// watchedEnd is the highest end offset that the latest leader of a partition has reported.
type watchedEnd struct {
	state.LogEnd
	// leader is state.NoLeader until the first response.
	leader  state.BrokerID
	topic   state.Topic
	askedAt time.Time
	// isCopying is false once the move has ended. The partition is watched until its final leader has responded.
	isCopying bool
}

// readEndsEvery is how often the end of a partition is read while its leader stays the same.
const readEndsEvery = 10 * time.Second

// follow watches the given moves, and reads the ends that are due. An error means that the run must stop.
func (w *lossWatch) follow(moves []*move) error {
	for _, end := range w.partitions {
		end.isCopying = false
	}
	for _, m := range moves {
		topic := w.session.View.Topic(m.Topic)
		if topic == nil || len(m.receivers) == 0 {
			continue
		}
		if w.partitions[m.Partition()] == nil {
			w.partitions[m.Partition()] = &watchedEnd{leader: state.NoLeader, topic: state.Topic{ID: topic.ID}}
		}
		w.partitions[m.Partition()].isCopying = true
	}
	return w.read(w.dueQueries())
}

// dueQueries returns the partitions to ask about now. It forgets those that need no more watching.
func (w *lossWatch) dueQueries() (queries []state.OffsetQuery) {
	v := w.session.View
	for tp, end := range w.partitions {
		leader, topic := v.Leader(tp), v.Topic(tp.Topic)
		hasNewLeader := end.leader != state.NoLeader && leader != end.leader
		switch {
		case topic == nil, topic.HasDifferentID(&end.topic), !end.isCopying && !hasNewLeader:
			delete(w.partitions, tp)
		case !v.Alive[leader], w.meter.isUnresponsive(leader) && !hasNewLeader:
		case hasNewLeader, v.At.Sub(end.askedAt) >= max(readEndsEvery, w.session.Poll.Rounds(2)):
			end.askedAt, queries = v.At, append(queries, state.OffsetQuery{TopicPartition: tp, Leader: leader})
		}
	}
	slices.SortFunc(queries, func(a, b state.OffsetQuery) int { return a.Compare(b.TopicPartition) })
	return queries
}

// read asks the leaders, and reports each end that has gone back.
func (w *lossWatch) read(queries []state.OffsetQuery) error {
	if len(queries) == 0 {
		return nil
	}
	ends, lossesBefore := w.session.Cluster.EndsWithEpochs(w.session.ReadCtx, queries), len(w.losses)
	for _, q := range queries {
		was := w.partitions[q.TopicPartition]
		end, hasResponded := ends[q.TopicPartition]
		isKnown := was.leader != state.NoLeader
		if !hasResponded || (isKnown && end.LeaderEpoch < was.LeaderEpoch) { // A former leader can still respond.
			continue
		}
		if isKnown && end.LeaderEpoch > was.LeaderEpoch && end.Offset < was.Offset {
			w.report(q.TopicPartition, was, end)
		}
		was.LogEnd, was.leader = end, q.Leader
	}
	if len(w.losses) == lossesBefore {
		return nil
	}
	// The history must keep the loss even if this run is killed.
	return w.session.Record(journal.Record{Kind: journal.KindEnded, Note: DescribeLosses(w.losses)})
}

func (w *lossWatch) report(tp state.TopicPartition, was *watchedEnd, end state.LogEnd) {
	loss := fmt.Sprintf("%s has lost records: its end offset fell from %d on broker %d to %d",
		tp, was.Offset, was.leader, end.Offset)
	w.losses = append(w.losses, loss)
	w.session.Emit(event.Event{
		Kind: event.Warning, Partitions: []state.TopicPartition{tp}, Brokers: []state.BrokerID{was.leader},
		Message: fmt.Sprintf("%s, probably in an unclean election. If broker %d is down, save its log of that "+
			"partition before you start it", loss, was.leader),
	})
}

// DescribeLosses sums up the result of Reassign.Losses in one line. It returns "" if there are none.
func DescribeLosses(losses []string) string {
	return phrase.Fold(losses, 3, func(loss string) string { return loss })
}

// Losses returns a sentence for each loss of records that the run has seen.
func (k *Reassign) Losses() []string { return k.losses.losses }

// CleanUp implements step.Cleaner. The last move can end before its new leader responds, so it waits briefly for that.
func (k *Reassign) CleanUp() error {
	const patience, pause = 2 * time.Second, 200 * time.Millisecond
	for deadline := k.session.Clock.Now().Add(patience); k.session.Clock.Now().Before(deadline); {
		if err := k.losses.follow(nil); err != nil {
			return err
		}
		if len(k.losses.dueQueries()) == 0 || k.session.Sleep(pause) != nil {
			break
		}
	}
	return nil
}
