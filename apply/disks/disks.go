package disks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/apply/session"
	"ballast/apply/step"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// Disks knows how much space each log dir has, and which copies are going to take it. Kafka
// checks none of this: a copy that does not fit takes the log dir offline, with all its replicas.
type Disks struct {
	session *session.Session
	job     *step.Job

	Dirs     map[state.BrokerID][]*LogDir
	Logs     map[Replica]ReplicaLog
	Claims   map[Replica]*Claim
	failures map[state.BrokerID]int // requests to choose a log dir that failed in a row
}

// LogDir is a log dir as it was last read.
type LogDir struct {
	state.LogDir
	Broker state.BrokerID
	Closed bool // by the plan, or because Kafka has refused it
	Claims []*Claim
	refill int64 // bytes that replicas out of sync must still fetch into it
}

// ReplicaLog is what a broker reported about a replica. Without a report, dir is nil.
type ReplicaLog struct {
	Dir         *LogDir
	Bytes       int64
	Future      *LogDir // the target of its move, or nil
	FutureBytes int64
}

// Claim is the space that a copy in flight needs. What is left counts from the last reading of
// the broker, as the free space does.
type Claim struct {
	Replica
	Dir  *LogDir
	Size int64 // bytes of the whole replica
	Left int64 // bytes still to copy
}

// Gate is the name of the gate that waits for space.
const Gate = "disk"

// New returns the log dirs that the session's view shows.
func New(s *session.Session, job *step.Job) *Disks {
	d := &Disks{
		session:  s,
		job:      job,
		Dirs:     map[state.BrokerID][]*LogDir{},
		Logs:     map[Replica]ReplicaLog{},
		Claims:   map[Replica]*Claim{},
		failures: map[state.BrokerID]int{},
	}
	for _, b := range s.View.Brokers {
		d.Store(nil, state.BrokerLogDirs{Broker: b.ID, Dirs: b.LogDirs})
	}
	for tp, p := range s.View.Partitions {
		for id, bytes := range p.Copied {
			d.Logs[Replica{tp, id}] = ReplicaLog{Dir: d.Dir(id, s.View.Broker(id).LogDirOf(p)), Bytes: bytes}
		}
	}
	for id, partitions := range d.lagging() {
		d.countRefill(id, partitions)
	}
	return d
}

// Dir returns a log dir, or nil.
func (d *Disks) Dir(id state.BrokerID, path string) *LogDir {
	for _, dir := range d.Dirs[id] {
		if dir.Path == path {
			return dir
		}
	}
	return nil
}

// Store stores a broker's answer about some partitions.
func (d *Disks) Store(asked []state.TopicPartition, answer state.BrokerLogDirs) {
	id := answer.Broker
	for _, dir := range d.Dirs[id] {
		dir.Offline = true // unless the broker still lists it
	}
	for _, shown := range answer.Dirs {
		dir := d.Dir(id, shown.Path)
		if dir == nil {
			dir = &LogDir{Broker: id, Closed: d.job.Plan.ClosesLogDir(id, shown.Path)}
			d.Dirs[id] = append(d.Dirs[id], dir)
		}
		dir.LogDir = shown
	}
	for _, tp := range asked {
		delete(d.Logs, Replica{tp, id})
	}
	for _, r := range answer.Replicas {
		key := Replica{r.TopicPartition, id}
		log := d.Logs[key]
		if r.Future {
			log.Future = d.Dir(id, r.Dir)
			log.FutureBytes = r.Bytes
		} else {
			log.Dir = d.Dir(id, r.Dir)
			log.Bytes = r.Bytes
		}
		d.Logs[key] = log
	}
	for _, tp := range asked {
		if c := d.Claims[Replica{tp, id}]; c != nil {
			d.Claim(c.Replica, c.Dir, c.Size)
		}
	}
}

// Read asks brokers about some partitions, and about all that they are still fetching. A broker
// that does not answer is missing from the result.
func (d *Disks) Read(ask map[state.BrokerID][]state.TopicPartition) map[state.BrokerID]state.BrokerLogDirs {
	for r := range d.Claims {
		if ask[r.Broker] != nil {
			ask[r.Broker] = append(ask[r.Broker], r.TopicPartition)
		}
	}
	lagging := d.lagging()
	for id, partitions := range ask {
		partitions = append(partitions, lagging[id]...)
		slices.SortFunc(partitions, state.TopicPartition.Compare)
		ask[id] = slices.Compact(partitions)
	}
	answers := d.session.Cluster.ReplicaSizes(d.session.ReadCtx, ask)
	for id, answer := range answers {
		d.Store(ask[id], answer)
		d.countRefill(id, lagging[id])
	}
	return answers
}

// Claim notes that a replica of a size is being copied into a log dir. A nil log dir is unknown.
func (d *Disks) Claim(r Replica, dir *LogDir, size int64) {
	d.Release(r)
	if dir == nil {
		return
	}
	c := &Claim{Replica: r, Dir: dir, Size: size, Left: size}
	switch log := d.Logs[r]; dir {
	case log.Dir:
		c.Left = max(0, size-log.Bytes)
	case log.Future:
		c.Left = max(0, size-log.FutureBytes)
	}
	d.Claims[r] = c
	dir.Claims = append(dir.Claims, c)
}

// Release ends the claim of a copy, if it has one.
func (d *Disks) Release(r Replica) {
	if c := d.Claims[r]; c != nil {
		c.Dir.Claims = slices.DeleteFunc(c.Dir.Claims, func(other *Claim) bool { return other == c })
		delete(d.Claims, r)
	}
}

// Complete ends the claim of a copy that has arrived. The last reading does not show all of it.
func (d *Disks) Complete(r Replica) {
	if c := d.Claims[r]; c != nil {
		c.Dir.Usable.Bytes = max(0, c.Dir.Usable.Bytes-c.Left)
		d.Release(r)
	}
}

// minFreeBytes returns the free space below which a copy must stop. Beyond what is left to copy, that
// is half of its headroom, so that it does not end on a full disk. 1% of the disk is enough.
func (d *Disks) minFreeBytes(c *Claim) int64 {
	reserve := (d.withHeadroom(c.Size) - c.Size) / 2
	return c.Left + min(reserve, c.Dir.Total.Bytes/100)
}

func (d *Disks) withHeadroom(bytes int64) int64 {
	return state.DiskNeeded(bytes, d.job.Limits.DiskHeadroom)
}

// Unclaimed returns the free space of a log dir that no copy in flight and no replica out of sync needs.
func (d *Disks) Unclaimed(dir *LogDir) int64 {
	room := dir.Usable.Bytes - dir.refill
	for _, c := range dir.Claims {
		room -= max(d.withHeadroom(c.Left), d.minFreeBytes(c))
	}
	return room
}

func (d *Disks) compareRoom(a, b *LogDir) int { return cmp.Compare(d.Unclaimed(a), d.Unclaimed(b)) }

// Fits reports whether a copy can start into a log dir. Brokers before Kafka 3.3 do not report
// free space, and the plan has warned of that.
func (d *Disks) Fits(dir *LogDir, size int64) bool {
	return !dir.Usable.Known || max(0, d.Unclaimed(dir)) >= d.withHeadroom(size)
}

// NoSpace returns the blocker of a copy that does not fit.
func (d *Disks) NoSpace(dir *LogDir, tp state.TopicPartition, size int64) *event.Blocker {
	afterRefill := ""
	if dir.refill > 0 {
		afterRefill = fmt.Sprintf(" once it has fetched %s for replicas out of sync", phrase.Bytes(dir.refill))
	}
	return event.ClusterBlocker(Gate, dir.Broker, "Free space on it.",
		"broker %d has only %s free in log dir %q%s, but %s needs %s (disk_headroom = %g)",
		dir.Broker, phrase.Bytes(d.Unclaimed(dir)), dir.Path, afterRefill, tp, phrase.Bytes(d.withHeadroom(size)), d.job.Limits.DiskHeadroom)
}

// WhyUnsafe says why the copies into a log dir cannot all continue, or returns "".
func (d *Disks) WhyUnsafe(dir *LogDir) string {
	needed := dir.refill
	for _, c := range dir.Claims {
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

func (dir *LogDir) String() string {
	return fmt.Sprintf("log dir %q of broker %d", dir.Path, dir.Broker)
}

// Open reports whether the log dir can get new replicas.
func (dir *LogDir) Open() bool { return dir.AcceptsReplicas() && !dir.Closed }

// maxFailures is how often a broker can refuse the choice of a log dir before ballast
// leaves that choice to Kafka.
const maxFailures = 3

// CanChoose reports whether ballast chooses the log dirs of a broker's new replicas.
func (d *Disks) CanChoose(id state.BrokerID) bool {
	return len(d.Dirs[id]) > 1 && d.failures[id] < maxFailures && d.session.Cluster.Supports(state.AlterLogDirsAPI)
}

// Choose returns the log dir for a copy: the planned one if the copy fits, or else the one with
// the most room. If Kafka chooses, it can be any, so the one with the least room counts. It
// returns nil if the broker has no log dir that takes replicas.
func (d *Disks) Choose(id state.BrokerID, planned string, size int64) *LogDir {
	open := lists.Filter(d.Dirs[id], (*LogDir).Open)
	switch dir := d.Dir(id, planned); {
	case len(open) == 0:
		return nil
	case !d.CanChoose(id):
		return slices.MinFunc(open, d.compareRoom)
	case dir != nil && dir.Open() && d.Fits(dir, size):
		return dir
	}
	return slices.MaxFunc(open, d.compareRoom)
}

// Assignment returns what the plan has for a partition, or the zero value.
func (d *Disks) Assignment(tp state.TopicPartition) plans.Assignment {
	if c := d.job.Changes[tp.Topic]; c != nil {
		if a := c.Assignment(tp.Partition); a != nil {
			return *a
		}
	}
	return plans.Assignment{}
}

// PlannedDirs returns the log dirs that the plan has for the new replicas of a partition.
func (d *Disks) PlannedDirs(tp state.TopicPartition) state.ReplicaDirs {
	return d.Assignment(tp).LogDirs
}

// AssignLogDirs sets the log dirs of replicas, and returns the partitions for which that failed.
func (d *Disks) AssignLogDirs(choices []state.AlterLogDir) (map[state.TopicPartition]bool, error) {
	errs, err := AlterLogDirs(d.session, journal.OpChooseLogDir, choices)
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
			d.Dir(id, choices[i].Path).Closed = true // it has just failed, or was cordoned
		case !counted[id]:
			counted[id] = true
			d.failures[id]++
			if !d.CanChoose(id) {
				d.session.Warn("Broker %d does not let ballast choose log dirs: %v. "+
					"Copies to it now start only if they fit into each of them", id, e)
			}
		}
	}
	return failed, err
}

// AssignNewPartitions sends the plan's log dirs for the partitions that some tasks create. If
// that fails, Kafka chooses: an empty replica fills no disk.
func (d *Disks) AssignNewPartitions(tasks []*step.Task) error {
	var choices []state.AlterLogDir
	for _, m := range slices.Concat(lists.Map(tasks, func(t *step.Task) []plans.Move { return t.Step.Moves })...) {
		for _, planned := range d.PlannedDirs(m.Key()) {
			if dir := d.Choose(planned.Broker, planned.Path, 0); dir != nil && d.CanChoose(dir.Broker) {
				choices = append(choices, dir.Request(m.Key()))
			}
		}
	}
	_, err := d.AssignLogDirs(choices)
	return err
}

// Request returns the request that puts a partition's replica into the log dir.
func (dir *LogDir) Request(tp state.TopicPartition) state.AlterLogDir {
	return state.AlterLogDir{TopicPartition: tp, Broker: dir.Broker, Path: dir.Path}
}

// AlterLogDirs sends a request that is not a step, and returns what became of each item.
func AlterLogDirs(s *session.Session, op journal.Op, alters []state.AlterLogDir) ([]error, error) {
	if len(alters) == 0 {
		return nil, nil
	}
	return s.Write(journal.Write{Op: op, LogDirs: alters}, len(alters), func(ctx context.Context) ([]error, error) {
		return s.Cluster.AlterLogDirs(ctx, alters)
	})
}

// Replica is a partition's copy on a broker.
type Replica struct {
	state.TopicPartition
	Broker state.BrokerID
}

// ReplicaOf returns the replica of a partition on a broker.
func ReplicaOf(tp state.TopicPartition, id state.BrokerID) Replica { return Replica{tp, id} }
