package journal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// Log holds the text of a journal: a list of records, of which those since the last
// Begin count, and a lock that ends with its process. There is one in a file (file.go)
// and one in a topic of the cluster (package state/kafka).
type Log interface {
	// Name returns its path or topic, for messages.
	Name() string
	// Topic returns its topic, or "" for a file.
	Topic() string
	// Session returns how long a dead holder keeps the lock.
	Session() time.Duration
	// Lock takes the lock without waiting. If somebody else has it, the error has a
	// method HeldBy() []byte that returns who, as given to Lock.
	Lock(ctx context.Context, holder []byte) error
	// Held returns an error if the lock is lost.
	Held(ctx context.Context) error
	// Holder returns who has the lock, as given to Lock, and whether anybody has it. It
	// does not affect runs that hold the lock or wait for it.
	Holder(ctx context.Context) (holder []byte, held bool, err error)
	// Records reads all records, oldest first; none if there is no log yet.
	Records(ctx context.Context) ([][]byte, error)
	// Begin replaces all records by one, all or nothing.
	Begin(ctx context.Context, record []byte) error
	// Append adds a record. Like Begin, it returns when the record is on stable storage.
	Append(ctx context.Context, record []byte) error
	// Close releases the lock.
	Close() error
}

// Journal writes numbered records to a Log.
type Journal struct {
	log     Log
	cluster string
	last    int64 // Seq of the last record, or unknown
	locked  bool

	declaredMinISR DeclaredMinISR // nil: restores have no limit
}

const unknown = -1

// Open opens the journal of a cluster. It writes nothing: Lock does.
func Open(log Log, clusterID string) *Journal {
	return &Journal{log: log, cluster: clusterID, last: unknown}
}

// Name returns the journal's path or topic, for messages.
func (j *Journal) Name() string { return j.log.Name() }

// Lock takes the lock or returns a *LockedError. It does not wait. If it has taken the lock
// before, it checks that it still has it.
func (j *Journal) Lock(ctx context.Context, h Holder) error {
	if j.locked {
		return j.Held(ctx)
	}
	who, err := json.Marshal(h)
	if err != nil {
		return err
	}
	j.last = unknown
	err = j.log.Lock(ctx, who)
	j.locked = err == nil
	var held interface{ HeldBy() []byte }
	if errors.As(err, &held) {
		return &LockedError{Holder: holderOf(held.HeldBy()), Expires: j.log.Session()}
	}
	return err
}

// holderOf reads a holder. One that is just starting may not be known yet.
func holderOf(text []byte) (h Holder) {
	_ = json.Unmarshal(text, &h)
	return h
}

// Held returns an error if the lock is lost. Apply calls it before each write to the
// cluster.
func (j *Journal) Held(ctx context.Context) error { return j.log.Held(ctx) }

// HeldBy returns the holder of the lock, or nil.
func (j *Journal) HeldBy(ctx context.Context) (*Holder, error) {
	who, held, err := j.log.Holder(ctx)
	if err != nil || !held {
		return nil, err
	}
	h := holderOf(who)
	return &h, nil
}

// Records reads all records, oldest first; none if there is no journal yet. It returns a
// *DamagedError if it cannot trust what it reads.
func (j *Journal) Records(ctx context.Context) ([]Record, error) {
	j.last = unknown
	texts, err := j.log.Records(ctx)
	if err != nil {
		return nil, err
	}
	var out []Record
	for i, text := range texts {
		r, err := Decode(text)
		switch {
		case err != nil:
		case r.Seq != int64(i+1):
			err = fmt.Errorf("it is record %d, but %d should follow: records are missing", r.Seq, i+1)
		case i == 0 && r.Kind != KindBegin:
			err = fmt.Errorf("the first record is %q, not a begin record", r.Kind)
		case i == 0 && r.Begin.Cluster != j.cluster:
			err = fmt.Errorf("it is the journal of cluster %s, not of %s", r.Begin.Cluster, j.cluster)
		}
		if err != nil {
			return nil, &DamagedError{Name: j.Name(), Line: i + 1, Why: err.Error(), Topic: j.log.Topic()}
		}
		j.limitRestores(ctx, &r)
		out = append(out, r)
	}
	j.last = int64(len(out))
	return out, nil
}

// Begin replaces all records with r, whose field Begin must be set.
func (j *Journal) Begin(ctx context.Context, r Record) (Record, error) {
	r.Kind = KindBegin
	r.Begin.Version = Version
	r.Begin.Cluster = j.cluster
	return j.write(ctx, r, 1, j.log.Begin)
}

// Append adds a record and returns it with its number. It first reads what became of
// the record before, if that is not known.
func (j *Journal) Append(ctx context.Context, r Record) (Record, error) {
	if j.last == unknown {
		if _, err := j.Records(ctx); err != nil {
			return r, err
		}
	}
	return j.write(ctx, r, j.last+1, j.log.Append)
}

func (j *Journal) write(ctx context.Context, r Record, seq int64, write func(context.Context, []byte) error) (Record, error) {
	r.Seq = seq
	j.last = unknown
	text, err := Encode(r)
	if err != nil {
		return r, err
	}
	if err := write(ctx, text); err != nil {
		return r, fmt.Errorf("cannot write the journal: %w", err)
	}
	j.last = seq
	return r, nil
}

// Close releases the lock.
func (j *Journal) Close() error {
	j.locked = false
	return j.log.Close()
}

// LockedError says who holds the lock.
type LockedError struct {
	Holder  Holder
	Expires time.Duration // after which a holder that died loses the lock; 0: at once
}

func (e *LockedError) Error() string { return fmt.Sprintf("%s holds the lock", e.Holder) }

// DamagedError says where a journal cannot be read.
type DamagedError struct {
	Name  string
	Line  int
	Why   string
	Topic string // of a journal in the cluster, whose Line is a record's number
}

func (e *DamagedError) Error() string {
	line := "line"
	remove := "move the file away"
	if e.Topic != "" {
		line = "record"
		remove = fmt.Sprintf("delete the topic %q with kafka-topics", e.Topic)
	}
	return fmt.Sprintf("%s, %s %d: %s. Nothing was written. Wait until `ballast status` shows no moves. "+
		"Then %s and plan again. `ballast status -full` lists leftover throttles", e.Name, line, e.Line, e.Why, remove)
}
