package state

import (
	"encoding/json"
	"slices"
	"unique"
)

// LogDirRate is the broker config that limits the total rate of moves between a broker's log dirs, in bytes per second
// (KIP-113). Replication throttles do not limit these moves.
const LogDirRate = "replica.alter.log.dirs.io.max.bytes.per.second"

// LogDir is a log directory of a broker.
type LogDir struct {
	Path string
	// Total is the size of the volume.
	Total Size
	// Usable is the free space that Kafka can use.
	Usable Size
	// Offline means that the broker reports a storage error.
	Offline bool
	// Cordoned means that the log dir must not get new replicas (KIP-1066).
	Cordoned bool
}

// AcceptsReplicas reports whether the log dir is neither offline nor cordoned.
func (d LogDir) AcceptsReplicas() bool { return !d.Offline && !d.Cordoned }

// AllCordoned reports whether at least one log dir is cordoned, and all others are cordoned or offline.
func AllCordoned(dirs []LogDir) bool {
	someCordoned := slices.ContainsFunc(dirs, func(d LogDir) bool { return d.Cordoned })
	return someCordoned && !slices.ContainsFunc(dirs, LogDir.AcceptsReplicas)
}

// LogDir returns the broker's log dir with exactly this path, or nil.
func (b *Broker) LogDir(path string) *LogDir {
	i := slices.IndexFunc(b.LogDirs, func(d LogDir) bool { return d.Path == path })
	if i < 0 {
		return nil
	}
	return &b.LogDirs[i]
}

// ReplicaDirs are the log dirs of a partition's replicas, sorted by broker. In JSON they are
// an object with a path per broker id. In memory they are a slice, since a map would be three times as large.
type ReplicaDirs []ReplicaDir

// ReplicaDir is the log dir of one replica.
type ReplicaDir struct {
	Broker BrokerID `json:"broker"`
	Path   string   `json:"path"`
}

// On returns the path of the replica on a broker, or "" if it is not listed.
func (dirs ReplicaDirs) On(broker BrokerID) string {
	for _, d := range dirs {
		if d.Broker == broker {
			return d.Path
		}
	}
	return ""
}

// MarshalJSON writes {"1":"/data/a","2":"/data/b"}.
func (dirs ReplicaDirs) MarshalJSON() ([]byte, error) {
	paths := make(map[BrokerID]string, len(dirs))
	for _, d := range dirs {
		paths[d.Broker] = d.Path
	}
	return json.Marshal(paths)
}

// UnmarshalJSON reads what MarshalJSON writes. Equal paths share their memory. It fails unless
// the text is a JSON object from broker ids to paths, or null.
func (dirs *ReplicaDirs) UnmarshalJSON(text []byte) error {
	var paths map[BrokerID]string
	if err := json.Unmarshal(text, &paths); err != nil {
		return err
	}
	*dirs = slices.Grow(ReplicaDirs(nil), len(paths))
	for broker, path := range paths {
		*dirs = append(*dirs, ReplicaDir{Broker: broker, Path: unique.Make(path).Value()})
	}
	dirs.Sort()
	return nil
}

// Sort sorts by broker. It does not write to a list that is already sorted.
func (dirs ReplicaDirs) Sort() {
	sortBy(dirs, func(a, b ReplicaDir) int { return int(a.Broker) - int(b.Broker) })
}

// FutureReplica is the copy that a broker makes while it moves a replica to another of its
// log dirs.
type FutureReplica struct {
	// Path is the log dir that the replica is moving to.
	Path string `json:"path"`
	// Bytes is how much has been copied so far.
	Bytes int64 `json:"bytes"`
}

// AlterLogDir asks a broker to keep its replica of a partition in a log dir
// (AlterReplicaLogDirs, KIP-113). Naming the replica's present log dir cancels a move.
type AlterLogDir struct {
	TopicPartition
	Broker BrokerID `json:"broker"`
	Path   string   `json:"path"`
}

// AddReplica records what a broker reports about its replica, in p.Future, p.LogDirs, p.Size and p.Copied. It does
// not change p.Replicas. If the broker has only one log dir, p.LogDirs gets no entry.
func (p *Partition) AddReplica(r ReplicaSize, logDirCount int) {
	if !slices.Contains(p.Replicas, r.Broker) {
		return // The broker is about to delete this replica.
	}
	if r.Future {
		if p.Future == nil {
			p.Future = map[BrokerID]FutureReplica{}
		}
		p.Future[r.Broker] = FutureReplica{Path: r.Dir, Bytes: max(0, r.Bytes)}
		return
	}
	if logDirCount > 1 && p.LogDirs.On(r.Broker) == "" {
		p.LogDirs = append(p.LogDirs, ReplicaDir{Broker: r.Broker, Path: r.Dir})
		p.LogDirs.Sort()
	}
	if r.Bytes < 0 {
		return // The size is unknown.
	}
	if r.Broker == p.Leader {
		p.Size = KnownSize(r.Bytes)
	}
	if p.needsCopiedEntry(r) {
		if p.Copied == nil {
			p.Copied = map[BrokerID]int64{}
		}
		p.Copied[r.Broker] = r.Bytes
	}
}

// needsCopiedEntry reports whether p.Copied must have the size that a broker reports for its replica. p.Copied holds
// the progress of two kinds of replicas, and a missing entry has a different meaning for each kind.
func (p *Partition) needsCopiedEntry(r ReplicaSize) bool {
	if isAddedByMove := slices.Contains(p.Adding, r.Broker); isAddedByMove {
		return r.Bytes > 0 // An added replica starts empty, so a missing entry already means 0 bytes.
	}
	// For an out-of-sync replica, a missing entry means that the progress is unknown. So even 0 bytes need an entry.
	isOutOfSync := !slices.Contains(p.ISR, r.Broker)
	return isOutOfSync
}

// NearlyFull reports whether the volume is known to have less free space than NearlyFullBelow.
func (d LogDir) NearlyFull() bool {
	return d.Usable.Known && d.Total.Bytes > 0 && d.Usable.Bytes < NearlyFullBelow(d.Total.Bytes)
}

// LogDirOf returns the path of the broker's replica of a partition, or "" if it is unknown.
func (b *Broker) LogDirOf(p *Partition) string {
	if len(b.LogDirs) == 1 {
		return b.LogDirs[0].Path
	}
	return p.LogDirs.On(b.ID)
}

// LeftToCopy returns the bytes that a broker must still fetch, for a reassignment in flight or
// because its replica is out of sync. The result is 0 if the partition's size is unknown, or if the
// broker has not reported the size of its out-of-sync replica.
func (p *Partition) LeftToCopy(broker BrokerID) int64 {
	if isInSync := slices.Contains(p.ISR, broker); isInSync {
		return 0
	}
	copied, reported := p.Copied[broker]
	isProgressKnown := reported || slices.Contains(p.Adding, broker) // An added replica without an entry has 0 bytes.
	if !isProgressKnown {
		return 0
	}
	return max(0, p.Size.Bytes-copied) // If the size is unknown, Size.Bytes is 0, and so is the result.
}

// BrokerLogDirs is a broker's response to DescribeLogDirs.
type BrokerLogDirs struct {
	Broker   BrokerID
	Dirs     []LogDir
	Replicas []ReplicaSize
	// Remote lists the topics with data in remote storage. Some hosted clusters report that storage as a log dir,
	// such as remote://bucket. Dirs leaves out such log dirs.
	Remote []string
}

// ReplicaSize is the size of one replica.
type ReplicaSize struct {
	TopicPartition
	Broker BrokerID
	Dir    string
	// Bytes is negative if the size is unknown.
	Bytes int64
	// Future means that this is the unfinished copy of a replica that is moving to Dir.
	Future bool
}

// Find returns the log dirs of a partition's replica and of its future replica. Each is "" if the
// broker has no such replica.
func (b BrokerLogDirs) Find(tp TopicPartition) (dir, future string) {
	for _, r := range b.Replicas {
		if r.TopicPartition != tp {
			continue
		}
		if r.Future {
			future = r.Dir
		} else {
			dir = r.Dir
		}
	}
	return dir, future
}
