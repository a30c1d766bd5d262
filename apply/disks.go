package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/journal"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// disks knows how much space each log dir has, and which copies are going to take it. Kafka
// checks none of this: a copy that does not fit takes the log dir offline, with all its replicas.
type disks struct {
	*run
	dirs     map[state.BrokerID][]*logDir
	logs     map[replica]replicaLog
	claims   map[replica]*claim
	failures map[state.BrokerID]int // requests to choose a log dir that failed in a row
}

// logDir is a log dir as it was last read.
type logDir struct {
	state.LogDir
	broker state.BrokerID
	closed bool // by the plan, or because Kafka has refused it
	claims []*claim
}

// replicaLog is what a broker reported about a replica. Without a report, dir is nil.
type replicaLog struct {
	dir         *logDir
	bytes       int64
	future      *logDir // the target of its move, or nil
	futureBytes int64
}

// claim is the space that a copy in flight needs. What is left counts from the last reading of
// the broker, as the free space does.
type claim struct {
	replica
	dir  *logDir
	size int64 // bytes of the whole replica
	left int64 // bytes still to copy
}

const diskGate = "disk"

func newDisks(r *run) *disks {
	d := &disks{
		run:      r,
		dirs:     map[state.BrokerID][]*logDir{},
		logs:     map[replica]replicaLog{},
		claims:   map[replica]*claim{},
		failures: map[state.BrokerID]int{},
	}
	for _, b := range r.view.Brokers {
		d.store(nil, state.BrokerLogDirs{Broker: b.ID, Dirs: b.LogDirs})
	}
	for tp, p := range r.view.Partitions {
		for id, bytes := range p.Copied {
			d.logs[replica{tp, id}] = replicaLog{dir: d.dir(id, r.view.Broker(id).LogDirOf(p)), bytes: bytes}
		}
	}
	return d
}

// dir returns a log dir, or nil.
func (d *disks) dir(id state.BrokerID, path string) *logDir {
	for _, dir := range d.dirs[id] {
		if dir.Path == path {
			return dir
		}
	}
	return nil
}

// store stores a broker's answer about some partitions.
func (d *disks) store(asked []state.TopicPartition, answer state.BrokerLogDirs) {
	id := answer.Broker
	for _, dir := range d.dirs[id] {
		dir.Offline = true // unless the broker still lists it
	}
	for _, shown := range answer.Dirs {
		dir := d.dir(id, shown.Path)
		if dir == nil {
			dir = &logDir{broker: id, closed: d.plan.ClosesLogDir(id, shown.Path)}
			d.dirs[id] = append(d.dirs[id], dir)
		}
		dir.LogDir = shown
	}
	for _, tp := range asked {
		delete(d.logs, replica{tp, id})
	}
	for _, r := range answer.Replicas {
		key := replica{r.TopicPartition, id}
		log := d.logs[key]
		if r.Future {
			log.future = d.dir(id, r.Dir)
			log.futureBytes = r.Bytes
		} else {
			log.dir = d.dir(id, r.Dir)
			log.bytes = r.Bytes
		}
		d.logs[key] = log
	}
	for _, tp := range asked {
		if c := d.claims[replica{tp, id}]; c != nil {
			d.claim(c.replica, c.dir, c.size)
		}
	}
}

// read asks brokers about some partitions, and about all copies that they are getting. A broker
// that does not answer is missing from the result.
func (d *disks) read(ask map[state.BrokerID][]state.TopicPartition) map[state.BrokerID]state.BrokerLogDirs {
	for r := range d.claims {
		if ask[r.broker] != nil {
			ask[r.broker] = append(ask[r.broker], r.TopicPartition)
		}
	}
	for id, partitions := range ask {
		slices.SortFunc(partitions, state.TopicPartition.Compare)
		ask[id] = slices.Compact(partitions)
	}
	answers := d.Cluster.ReplicaSizes(d.readCtx, ask)
	for id, answer := range answers {
		d.store(ask[id], answer)
	}
	return answers
}

// claim notes that a replica of a size is being copied into a log dir. A nil log dir is unknown.
func (d *disks) claim(r replica, dir *logDir, size int64) {
	d.release(r)
	if dir == nil {
		return
	}
	c := &claim{replica: r, dir: dir, size: size, left: size}
	switch log := d.logs[r]; dir {
	case log.dir:
		c.left = max(0, size-log.bytes)
	case log.future:
		c.left = max(0, size-log.futureBytes)
	}
	d.claims[r] = c
	dir.claims = append(dir.claims, c)
}

// release ends the claim of a copy, if it has one.
func (d *disks) release(r replica) {
	if c := d.claims[r]; c != nil {
		c.dir.claims = slices.DeleteFunc(c.dir.claims, func(other *claim) bool { return other == c })
		delete(d.claims, r)
	}
}

// complete ends the claim of a copy that has arrived. The last reading does not show all of it.
func (d *disks) complete(r replica) {
	if c := d.claims[r]; c != nil {
		c.dir.Usable.Bytes = max(0, c.dir.Usable.Bytes-c.left)
		d.release(r)
	}
}

// minFreeBytes returns the free space below which a copy must stop. Beyond what is left to copy, that
// is half of its headroom, so that it does not end on a full disk. 1% of the disk is enough.
func (d *disks) minFreeBytes(c *claim) int64 {
	reserve := (d.withHeadroom(c.size) - c.size) / 2
	return c.left + min(reserve, c.dir.Total.Bytes/100)
}

func (d *disks) withHeadroom(bytes int64) int64 {
	return int64(float64(bytes) * max(1, d.limits.DiskHeadroom))
}

// unclaimed returns the free space of a log dir that no copy in flight claims.
func (d *disks) unclaimed(dir *logDir) int64 {
	room := dir.Usable.Bytes
	for _, c := range dir.claims {
		room -= max(d.withHeadroom(c.left), d.minFreeBytes(c))
	}
	return room
}

// fits reports whether a copy can start into a log dir. Brokers before Kafka 3.3 do not report
// free space, and the plan has warned of that.
func (d *disks) fits(dir *logDir, size int64) bool {
	return !dir.Usable.Known || max(0, d.unclaimed(dir)) >= d.withHeadroom(size)
}

// noSpaceHold returns the hold of a copy that does not fit.
func (d *disks) noSpaceHold(dir *logDir, tp state.TopicPartition, size int64) *Hold {
	return clusterHold(diskGate, dir.broker, "Free space on it.",
		"broker %d has only %s free in log dir %q, but %s needs %s (disk_headroom = %g)",
		dir.broker, phrase.Bytes(d.unclaimed(dir)), dir.Path, tp, phrase.Bytes(d.withHeadroom(size)), d.limits.DiskHeadroom)
}

// whyUnsafe says why the copies into a log dir cannot all continue, or returns "".
func (d *disks) whyUnsafe(dir *logDir) string {
	var needed int64
	for _, c := range dir.claims {
		needed += d.minFreeBytes(c)
	}
	switch {
	case dir.Offline:
		return fmt.Sprintf("%s has failed", dir)
	case dir.Usable.Known && needed > dir.Usable.Bytes:
		return fmt.Sprintf("%s has only %s free, but the copies to it still need %s",
			dir, phrase.Bytes(dir.Usable.Bytes), phrase.Bytes(needed))
	}
	return ""
}

func (dir *logDir) String() string {
	return fmt.Sprintf("log dir %q of broker %d", dir.Path, dir.broker)
}

func (dir *logDir) open() bool { return dir.AcceptsReplicas() && !dir.closed }

// maxFailures is how often a broker can refuse the choice of a log dir before ballast
// leaves that choice to Kafka.
const maxFailures = 3

// canChoose reports whether ballast chooses the log dirs of a broker's new replicas.
func (d *disks) canChoose(id state.BrokerID) bool {
	return len(d.dirs[id]) > 1 && d.failures[id] < maxFailures && d.Cluster.Supports(state.AlterLogDirsAPI)
}

// choose returns the log dir for a copy: the planned one if the copy fits, or else the one with
// the most room. If Kafka chooses, it can be any, so the one with the least room counts. It
// returns nil if the broker has no log dir that takes replicas.
func (d *disks) choose(id state.BrokerID, planned string, size int64) *logDir {
	bySpace := func(a, b *logDir) int { return cmp.Compare(d.unclaimed(a), d.unclaimed(b)) }
	open := filter(d.dirs[id], (*logDir).open)
	switch dir := d.dir(id, planned); {
	case len(open) == 0:
		return nil
	case !d.canChoose(id):
		return slices.MinFunc(open, bySpace)
	case dir != nil && dir.open() && d.fits(dir, size):
		return dir
	}
	return slices.MaxFunc(open, bySpace)
}

// assignment returns what the plan has for a partition, or the zero value.
func (d *disks) assignment(tp state.TopicPartition) plans.Assignment {
	if c := d.changes[tp.Topic]; c != nil {
		if a := c.Assignment(tp.Partition); a != nil {
			return *a
		}
	}
	return plans.Assignment{}
}

// plannedDirs returns the log dirs that the plan has for the new replicas of a partition.
func (d *disks) plannedDirs(tp state.TopicPartition) state.ReplicaDirs {
	return d.assignment(tp).LogDirs
}

// assignLogDirs sets the log dirs of replicas, and returns the partitions for which that failed.
func (d *disks) assignLogDirs(choices []state.AlterLogDir) (map[state.TopicPartition]bool, error) {
	errs, err := d.alterLogDirs(journal.OpChooseLogDir, choices)
	failed := map[state.TopicPartition]bool{}
	counted := map[state.BrokerID]bool{}
	for i, e := range errs {
		id := choices[i].Broker
		// Kafka answers with an error if the replica does not exist yet, but remembers the choice.
		if e == nil || errors.Is(e, kerr.ReplicaNotAvailable) || errors.Is(e, kerr.UnknownTopicOrPartition) {
			d.failures[id] = 0
			continue
		}
		failed[choices[i].TopicPartition] = true
		switch {
		case errors.Is(e, kerr.KafkaStorageError), errors.Is(e, kerr.InvalidReplicaAssignment):
			d.dir(id, choices[i].Path).closed = true // it has just failed, or was cordoned
		case !counted[id]:
			counted[id] = true
			d.failures[id]++
			if !d.canChoose(id) {
				d.warn("Broker %d does not let ballast choose log dirs: %v. "+
					"Copies to it now start only if they fit into each of them", id, e)
			}
		}
	}
	return failed, err
}

// assignNewPartitions sends the plan's log dirs for the partitions that some tasks create. If
// that fails, Kafka chooses: an empty replica fills no disk.
func (d *disks) assignNewPartitions(tasks []*task) error {
	var choices []state.AlterLogDir
	for _, m := range slices.Concat(mapSlice(tasks, func(t *task) []plans.Move { return t.step.Moves })...) {
		for _, planned := range d.plannedDirs(m.Key()) {
			if dir := d.choose(planned.Broker, planned.Path, 0); dir != nil && d.canChoose(dir.broker) {
				choices = append(choices, dir.request(m.Key()))
			}
		}
	}
	_, err := d.assignLogDirs(choices)
	return err
}

// request returns the request that puts a partition's replica into the log dir.
func (dir *logDir) request(tp state.TopicPartition) state.AlterLogDir {
	return state.AlterLogDir{TopicPartition: tp, Broker: dir.broker, Path: dir.Path}
}

// alterLogDirs sends a request that is not a step, and returns what became of each item.
func (s *session) alterLogDirs(op journal.Op, alters []state.AlterLogDir) ([]error, error) {
	if len(alters) == 0 {
		return nil, nil
	}
	return s.write(journal.Write{Op: op, LogDirs: alters}, len(alters), func(ctx context.Context) ([]error, error) {
		return s.Cluster.AlterLogDirs(ctx, alters)
	})
}
