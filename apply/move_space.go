package apply

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"ballast/internal/phrase"
	"ballast/planner/schedule"
	"ballast/plans"
	"ballast/state"
)

// spaceGuard keeps moves between brokers from filling a disk. It chooses the log dir of each
// copy, starts a move only if it fits, and finds the moves in flight that no longer do.
type spaceGuard struct {
	*disks
	meter    *meter
	chosen   map[replica]*logDir
	inFlight map[replica]*move // the copies in flight; nil for those that the plan does not have
	checked  time.Time         // the reading that was last checked
	warned   map[*logDir]bool
}

func newSpaceGuard(r *run, m *meter) *spaceGuard {
	return &spaceGuard{disks: r.disks, meter: m, chosen: map[replica]*logDir{}, warned: map[*logDir]bool{}}
}

// refresh claims the space of all copies in flight, including those of other tools.
func (g *spaceGuard) refresh() {
	inFlight := map[replica]*move{}
	for tp, p := range g.view.Partitions {
		for _, id := range p.Adding {
			inFlight[replica{tp, id}] = nil
		}
	}
	for _, m := range filter(g.meter.moves, func(m *move) bool { return m.inFlight(g.view) }) {
		for _, id := range m.receivers {
			inFlight[replica{m.partition(), id}] = m
		}
	}
	maps.DeleteFunc(inFlight, func(r replica, _ *move) bool { return g.inSync(r) })
	for r := range g.inFlight {
		if g.inSync(r) {
			g.complete(r)
		}
		g.release(r)
	}
	g.inFlight = inFlight
	for r := range inFlight {
		g.claim(r, g.destination(r), g.sizeOf(r.TopicPartition))
	}
}

func (g *spaceGuard) inSync(r replica) bool {
	p := g.view.Partition(r.TopicPartition)
	return p != nil && slices.Contains(p.ISR, r.broker)
}

// destination returns the log dir in which a copy in flight will end, or nil if that is unknown.
func (g *spaceGuard) destination(r replica) *logDir {
	if dirs := g.dirs[r.broker]; len(dirs) == 1 {
		return dirs[0]
	}
	return cmp.Or(g.logs[r].future, g.logs[r].dir, g.chosen[r])
}

// sizeOf returns the last known size of a partition, or 0.
func (g *spaceGuard) sizeOf(tp state.TopicPartition) int64 {
	size, measured := g.meter.sizes[tp]
	if p := g.initial.Partition(tp); !measured && p != nil {
		return p.Size.Bytes
	}
	return size
}

// targets returns a log dir for each receiver of a move, or why one may have no room.
func (g *spaceGuard) targets(m *move) ([]*logDir, *Hold) {
	var targets []*logDir
	size, sized := g.meter.sizes[m.partition()]
	planned := g.plannedDirs(m.partition())
	for _, id := range m.receivers {
		switch dir := g.choose(id, planned.On(id), size); {
		case g.plannedUnchecked(m):
		case len(g.dirs[id]) == 0, g.meter.isUnresponsive(id):
			return nil, clusterHold("unknown", id, "Check that it answers.", "broker %d does not report its free space", id)
		case !sized:
			return nil, hold("unknown", m.partition(), g.view.leader(m.partition()), "Check that it answers.",
				"its leader does not report its size")
		case dir == nil:
			return nil, clusterHold(diskGate, id, "Repair it, or plan again.",
				"all log dirs of broker %d are offline, cordoned or draining", id)
		case !g.fits(dir, size):
			return nil, g.noSpaceHold(dir, m.partition(), size)
		default:
			targets = append(targets, dir)
		}
	}
	return targets, nil
}

// plannedUnchecked reports whether no broker reports its log dirs, and the plan has warned that
// it cannot check the space for a move. If the plan knew the size, its reviewer relies on the check.
func (g *spaceGuard) plannedUnchecked(m *move) bool {
	return len(g.dirs) == 0 && g.assignment(m.partition()).Bytes == nil
}

// gate returns why a move has no room now, or nil.
func (g *spaceGuard) gate(m *move) *Hold {
	_, h := g.targets(m)
	return h
}

// reserve claims space for moves that are about to start, and assigns their log dirs. It
// returns the moves for which both worked.
func (g *spaceGuard) reserve(moves []*move) ([]*move, error) {
	var fitting []*move
	var choices []state.AlterLogDir
	for _, m := range moves {
		targets, h := g.targets(m)
		if h != nil {
			continue // one before it has taken the room
		}
		fitting = append(fitting, m)
		for _, dir := range targets {
			r := replica{m.partition(), dir.broker}
			g.chosen[r] = dir
			g.inFlight[r] = m
			g.claim(r, dir, g.sizeOf(m.partition()))
			if g.canChoose(dir.broker) {
				choices = append(choices, dir.request(m.partition()))
			}
		}
	}
	failed, err := g.assignLogDirs(choices)
	return filter(fitting, func(m *move) bool { return !failed[m.partition()] }), err
}

// check looks at each new reading of the log dirs. It redirects copies that are in the wrong
// one, and returns the moves that would fill a disk, with the reason. The rate is the throttle
// in bytes per second, or 0.
func (g *spaceGuard) check(rate int64) (map[*move]string, error) {
	if g.checked.Equal(g.meter.measured) {
		return nil, nil
	}
	g.checked = g.meter.measured
	copies := g.cancelOrder()
	ours := filter(copies, func(r replica) bool { return g.startedByBallast(g.inFlight[r].task) })
	if err := g.redirect(ours); err != nil {
		return nil, err
	}
	reasons := map[*move]string{}
	for _, r := range ours {
		why := g.whyCopyUnsafe(r, rate)
		if why == "" || g.claims[r].dir.Offline { // no cancel saves a failed disk
			continue
		}
		m := g.inFlight[r]
		reasons[m] = why
		for _, id := range m.receivers {
			g.release(replica{r.TopicPartition, id}) // the copies after it may fit now
		}
	}
	for _, r := range filter(copies, func(r replica) bool { return !g.startedByBallast(g.inFlight[r].task) }) {
		if why := g.whyCopyUnsafe(r, rate); why != "" && !g.warned[g.claims[r].dir] {
			g.warned[g.claims[r].dir] = true
			g.warn("Another tool is moving %s, and %s. Free space, or stop apply and run: ballast cancel -all", r.TopicPartition, why)
		}
	}
	return reasons, nil
}

// failedTarget returns a failed log dir that a move is copying into, or nil.
func (g *spaceGuard) failedTarget(m *move) *logDir {
	for _, id := range m.receivers {
		r := replica{m.partition(), id}
		if c := g.claims[r]; c != nil && c.dir.Offline && g.inFlight[r] == m {
			return c.dir
		}
	}
	return nil
}

// cancelOrder returns the plan's copies in flight, in the order in which they make way for
// the others. Those with the most left to copy come first, and those that producers need last.
func (g *spaceGuard) cancelOrder() []replica {
	copies := filter(slices.Collect(maps.Keys(g.inFlight)), func(r replica) bool { return g.inFlight[r] != nil && g.claims[r] != nil })
	slices.SortFunc(copies, func(a, b replica) int {
		return cmp.Or(
			cmp.Compare(g.claims[b].left, g.claims[a].left),
			a.Compare(b.TopicPartition),
			cmp.Compare(a.broker, b.broker),
		)
	})
	var first, last []replica
	for _, r := range copies {
		if g.producersNeed(g.inFlight[r]) {
			last = append(last, r)
		} else {
			first = append(first, r)
		}
	}
	return append(first, last...)
}

// producersNeed reports whether a partition accepts writes only because of a replica that its
// move has added.
func (g *spaceGuard) producersNeed(m *move) bool {
	submitted := plans.Move{Before: m.sources, After: m.move.After}
	return g.view.cancelStopsWrites(submitted, g.view.Partition(m.partition()), g.health.minISR[m.topic])
}

// whyCopyUnsafe says why a copy cannot continue, or returns "".
func (g *spaceGuard) whyCopyUnsafe(r replica, rate int64) string {
	c := g.claims[r]
	if c == nil {
		return ""
	}
	// During a correction, the copy also grows in the wrong log dir.
	untilNextCheck := min(c.left, cmp.Or(rate, schedule.Unthrottled)*int64(2*sizesEvery/time.Second))
	if wrong := g.logs[r].dir; wrong != nil && wrong != c.dir && wrong.Usable.Known && wrong.Usable.Bytes < untilNextCheck {
		return fmt.Sprintf("Kafka has put it into %s, which has only %s free", wrong, phrase.Bytes(wrong.Usable.Bytes))
	}
	return g.whyUnsafe(c.dir)
}

// redirect redirects copies that are not in their chosen log dir: a broker forgets the choice when
// it restarts. The copy of an earlier run stays in its log dir, if it can.
func (g *spaceGuard) redirect(copies []replica) error {
	var choices []state.AlterLogDir
	for _, r := range copies {
		c := g.claims[r]
		if g.chosen[r] == nil && (c.dir.closed || g.whyUnsafe(c.dir) != "") {
			g.chosen[r] = g.choose(r.broker, g.plannedDirs(r.TopicPartition).On(r.broker), c.size)
		}
		chosen := cmp.Or(g.chosen[r], c.dir)
		g.chosen[r] = chosen
		if chosen != c.dir && g.canChoose(r.broker) && chosen.open() && g.fits(chosen, c.size) {
			g.warn("Kafka has put %s into %s. Moving it to %q", r.TopicPartition, c.dir, chosen.Path)
			g.claim(r, chosen, c.size)
			choices = append(choices, chosen.request(r.TopicPartition))
		}
	}
	_, err := g.assignLogDirs(choices) // the next reading shows whether it worked
	return err
}
