package sandbox

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"ballast/state"
)

// This file simulates the brokers' disks: where replicas are stored, how disks fill and fail, and
// how replicas move between the log dirs of one broker.

// logDir is a broker's log directory. As in Kafka, nothing checks its free space: a write that
// does not fit takes it offline, with all its replicas.
//
// The volume can hold other data, which the sandbox does not simulate. So the free space is not total minus used.
// It starts at initialFree, and shrinks as used grows. For example, if initialFree is 100 GB and used has grown from
// an initialUsed of 40 GB to 70 GB, then 70 GB are free.
type logDir struct {
	broker *broker
	path   string
	// total is the size of the volume in bytes, or -1 if it is unknown.
	total int64
	// initialFree is the free space in the snapshot, or at the latest call of SetLogDir. It is -1 if unknown.
	initialFree int64
	// initialUsed is how many bytes were in use when initialFree was set.
	initialUsed float64
	// used counts the bytes in this directory: replicas, future replicas, and deleted files that still take space.
	used float64
	// inflow is the bytes per second that copies write here. allocateBandwidth sets it.
	inflow float64
	// replicas is sorted by topic and id.
	replicas []*partition
	offline  bool
	// deleted has the files of deleted topics that still count as used, oldest first.
	deleted []deletedFiles
	// startsAt has the first offset of each replica that has skipped tiered records, or has dropped older ones.
	startsAt map[*partition]int64
}

// deleteDelay is how long the files of a deleted topic stay: the default of log.segment.delete.delay.ms.
const deleteDelay = time.Minute

type deletedFiles struct {
	until time.Time
	bytes int64
}

// keepUntil makes the bytes of a deleted replica count as used until the given time. Call it together with dropLog:
// dropLog subtracts the bytes at once, so keepUntil adds them back. Later, reclaim frees them.
func (d *logDir) keepUntil(until time.Time, bytes int64) {
	d.used += float64(bytes)
	d.deleted = append(d.deleted, deletedFiles{until: until, bytes: bytes})
}

// reclaim frees the space of the deleted files whose deleteDelay has passed.
func (d *logDir) reclaim(now time.Time) {
	for len(d.deleted) > 0 && !d.deleted[0].until.After(now) {
		d.used -= float64(d.deleted[0].bytes)
		d.deleted = d.deleted[1:]
	}
}

// growth returns by how many bytes the directory has grown since initialFree was set.
func (d *logDir) growth() int64 { return int64(d.used - d.initialUsed) }

// free returns the bytes left on a directory, and false if that is unknown.
func (d *logDir) free() (int64, bool) {
	if d.initialFree < 0 {
		return -1, false
	}
	return max(0, d.initialFree-d.growth()), true
}

// overflows reports whether more was written than fits.
func (d *logDir) overflows() bool { return d.initialFree >= 0 && d.growth() > d.initialFree }

func (d *logDir) cordoned() bool {
	paths := splitList(cmp.Or(d.broker.dynamic[state.CordonConfig], d.broker.static[state.CordonConfig]))
	return slices.Contains(paths, "*") || slices.Contains(paths, d.path)
}

// dirAt returns the log directory with exactly this path, or nil.
func (b *broker) dirAt(path string) *logDir {
	for _, d := range b.dirs {
		if d.path == path {
			return d
		}
	}
	return nil
}

// dir returns the log directory that holds the broker's replica of a partition. Outdated metadata
// can name a replica that the broker does not have. In that case, dir returns the directory where a
// new replica would go.
func (b *broker) dir(p *partition) *logDir {
	for _, d := range p.dirs {
		if d.broker == b {
			return d
		}
	}
	return b.nextDir()
}

// nextDir returns the log directory where Kafka puts a new replica: the one with the fewest
// replicas, whatever their size (LogManager.nextLogDirs). It takes a cordoned or offline directory
// only if there is no other.
func (b *broker) nextDir() *logDir {
	const usable, cordoned, offline = 0, 1, 2 // The lowest rank wins.
	rank := func(d *logDir) int {
		switch {
		case d.offline:
			return offline
		case d.cordoned():
			return cordoned
		}
		return usable
	}
	return slices.MinFunc(b.dirs, func(x, y *logDir) int {
		return cmp.Or(rank(x)-rank(y), len(x.replicas)-len(y.replicas))
	})
}

// createLogs gives new replicas their log directories. If AlterReplicaLogDirs has chosen one in
// advance, createLogs uses that choice and then forgets it.
func (c *cluster) createLogs(p *partition, brokers []int32) {
	key := state.TopicPartition{Topic: p.topic.name, Partition: p.id}
	for _, id := range brokers {
		b := c.byID[id]
		d := b.chosenDirs[key]
		delete(b.chosenDirs, key)
		if d == nil || d.offline {
			d = b.nextDir()
		}
		d.add(p)
	}
}

// add lists a replica of p in the directory. The caller adds the replica's bytes to d.used.
func (d *logDir) add(p *partition) {
	at, _ := slices.BinarySearchFunc(d.replicas, p, (*partition).compare)
	d.replicas = slices.Insert(d.replicas, at, p)
	p.dirs = append(p.dirs, d)
}

// useDisk adds bytes to the log directory that holds a broker's replica of p. A negative number frees space.
func (c *cluster) useDisk(p *partition, id int32, bytes float64) {
	c.byID[id].dir(p).used += bytes
}

// dropLog deletes a broker's replica of a partition from its disk, with any future replica. Call it before
// removing the replica's follower from p. Otherwise a partial copy would free the size of the whole partition.
func (c *cluster) dropLog(p *partition, id int32) {
	b := c.byID[id]
	c.dropFuture(b.future(p))
	d := b.dir(p)
	d.used -= float64(p.bytesAt(id))
	delete(d.startsAt, p)
	d.replicas = slices.DeleteFunc(d.replicas, func(other *partition) bool { return other == p })
	p.dirs = slices.DeleteFunc(p.dirs, func(other *logDir) bool { return other == d })
	c.ratesStale = true
}

// failDir takes a log directory offline. Unlike a real broker, the simulated one keeps running even if it has no
// other log directory.
func (c *cluster) failDir(d *logDir) {
	b := d.broker
	d.offline = true
	b.stranded = append(b.stranded, d.replicas...)
	c.ratesStale = true
	for _, f := range slices.Clone(b.futures) {
		if f.to == d || b.dir(f.p) == d {
			c.dropFuture(f)
		}
	}
	c.eachPartitionOn(b.id, func(p *partition) {
		if b.dir(p) == d && !c.isUnknownToController(p, b.id) {
			c.leaveISR(p, b.id)
			c.failOver(p)
		}
	})
}

// future is a future replica: the copy that a broker makes while it moves a replica to another of
// its log directories.
type future struct {
	p     *partition
	to    *logDir
	bytes float64
	// rate is the bytes per second by which the copy grows. allocateBandwidth sets it.
	rate float64
}

// missing returns the bytes that are left to copy.
func (f *future) missing() float64 { return float64(f.p.bytesAt(f.to.broker.id)) - f.bytes }

// future returns the broker's future replica of a partition, or nil.
func (b *broker) future(p *partition) *future {
	for _, f := range b.futures {
		if f.p == p {
			return f
		}
	}
	return nil
}

// dropFuture deletes a future replica. It accepts nil.
func (c *cluster) dropFuture(f *future) {
	if f == nil {
		return
	}
	b := f.to.broker
	f.to.used -= f.bytes
	b.futures = slices.DeleteFunc(b.futures, func(other *future) bool { return other == f })
	c.ratesStale = true
}

// shareDirRate divides a broker's throttle for log directories among its future replicas. It also
// adds each future replica's rate to the inflow of its directory.
func (c *cluster) shareDirRate(b *broker) {
	rate := c.throttleRate(b, state.LogDirRate)
	if isUnthrottled := math.IsInf(rate, 1); isUnthrottled {
		rate = float64(c.CopyRate)
	}
	for _, f := range b.futures {
		f.rate = 0
		if b.running && !f.p.stalled {
			share := rate / float64(len(b.futures))
			deletedByRetention := f.p.turnover // Retention deletes from the copy, too.
			f.rate = max(0, share-deletedByRetention)
		}
		f.to.inflow += f.rate
	}
}

// copyFutures advances a broker's future replicas by the given number of seconds. A future replica
// that has caught up replaces the original replica.
func (c *cluster) copyFutures(b *broker, seconds float64) {
	for _, f := range slices.Clone(b.futures) {
		// If retention has made the original smaller than the copy, got is negative and the copy shrinks too.
		got := min(f.rate*seconds, f.missing())
		f.bytes += got
		f.to.used += got
		if f.canReplaceOriginal() {
			c.promoteFuture(f)
		}
	}
}

// canReplaceOriginal reports whether the move to the other log directory can finish now.
func (f *future) canReplaceOriginal() bool {
	isCopying := f.rate > 0        // A stopped copy does not finish, even if the replica is empty.
	hasCaughtUp := f.missing() < 1 // Less than one byte is a rounding error.
	fits := !f.to.overflows()      // Otherwise runDueEvents fails the directory, which drops the copy.
	return isCopying && hasCaughtUp && fits
}

// promoteFuture replaces the original replica with the future replica f.
func (c *cluster) promoteFuture(f *future) {
	id := f.to.broker.id
	// dropLog frees the bytes of both the original and the future replica.
	// The next two lines put the replica, with its bytes, into its new log directory.
	c.dropLog(f.p, id)
	f.to.add(f.p)
	f.to.used += float64(f.p.bytesAt(id))
}

// SetDisk is like SetLogDir, for a broker's first log directory. It fails if the broker or the log directory
// does not exist.
func (s *Sandbox) SetDisk(id state.BrokerID, usable int64) error { return s.SetLogDir(id, "", usable) }

// SetLogDir sets the usable bytes of a log directory, as if other data had taken or freed space. An empty path means
// the broker's first log directory. SetLogDir fails if the broker or the log directory does not exist.
func (s *Sandbox) SetLogDir(id state.BrokerID, path string, usable int64) error {
	return s.onLogDir(id, path, func(c *cluster, d *logDir) {
		d.initialFree = usable
		d.initialUsed = d.used
		d.total = max(d.total, usable+int64(d.used))
		c.ratesStale = true
	})
}

// FailLogDir takes a log directory offline permanently, as an I/O error does.
func (s *Sandbox) FailLogDir(id state.BrokerID, path string) error {
	return s.onLogDir(id, path, (*cluster).failDir)
}

func (s *Sandbox) onLogDir(id state.BrokerID, path string, change func(*cluster, *logDir)) error {
	c, unlock := s.lock()
	defer unlock()
	b := c.byID[int32(id)]
	if b == nil {
		return fmt.Errorf("no broker %d", id)
	}
	d := b.dirAt(cmp.Or(path, b.dirs[0].path))
	if d == nil {
		return fmt.Errorf("broker %d has no log dir %q", id, path)
	}
	change(c, d)
	c.reportDisturbance(Disturbance{Space: true, Liveness: d.offline})
	return nil
}
