package journal

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/internal/phrase"
)

// Log holds the text of a journal: a checkpoint and the records after it. It also has a lock
// that ends with its process. There is one in a file (file.go) and one in a topic of the cluster
// (package state/kafka).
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
	// Records returns all records, oldest first; none if there is no log yet.
	Records(ctx context.Context) ([][]byte, error)
	// Checkpoint replaces all records by one, all or nothing.
	Checkpoint(ctx context.Context, record []byte) error
	// Append adds a record. Like Checkpoint, it returns when the record is on stable storage.
	// After Lock and after an error, Records must be called first.
	Append(ctx context.Context, record []byte) error
	// Close releases the lock.
	Close() error
}

// Journal reads and writes the records of a Log, and keeps what they add up to. It is not safe for
// concurrent use.
type Journal struct {
	log     Log
	cluster string
	locked  bool

	state   *State
	version int     // the format of the records in the log; 0 if it has none
	records summary // sums up the records that state was made from
	current bool    // the log was read since Lock, and no write has failed since
	limit   int     // the size of the records at which a checkpoint can be due

	declaredMinISR DeclaredMinISR // nil: restores have no limit
}

// summary describes a list of records, so that Read notices if the log has another.
type summary struct {
	count    int64
	bytes    int
	checksum uint32
}

func (s *summary) add(text []byte) {
	s.count++
	s.bytes += len(text)
	s.checksum = crc32.Update(s.checksum, crc32.IEEETable, text)
}

// Open opens the journal of a cluster. It writes nothing: Lock does.
func Open(log Log, clusterID string) *Journal {
	return &Journal{log: log, cluster: clusterID, state: Empty()}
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
	j.current = false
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

// Read returns what the journal's records add up to. It needs no lock. Each call returns the same
// value, which later reads and writes update. With an error it returns an empty state instead. The
// error is a *DamagedError if it cannot trust what it reads.
func (j *Journal) Read(ctx context.Context) (*State, error) {
	j.current = false
	texts, err := j.log.Records(ctx)
	if err != nil {
		return Empty(), err
	}
	var records summary
	for _, text := range texts {
		records.add(text)
	}
	if records != j.records {
		s, version, err := j.replay(texts)
		if err != nil {
			return Empty(), err
		}
		*j.state = *s
		j.version = version
		j.records = records
	}
	j.limitRestores(ctx, j.state.Settings)
	j.current = true
	return j.state, nil
}

// replay returns what records add up to, and their version.
func (j *Journal) replay(texts [][]byte) (s *State, version int, err error) {
	s = Empty()
	for i, text := range texts {
		r, err := Decode(text)
		if err == nil {
			err = j.checkPosition(r, int64(i+1))
		}
		if err == nil && i == 0 {
			version = r.Checkpoint.Version
		}
		if err == nil && version <= Version { // a newer one can have other settings, and must have restored them
			err = checkSettings(r)
		}
		if err != nil {
			return nil, 0, &DamagedError{Name: j.Name(), Line: i + 1, Why: err.Error(), Topic: j.log.Topic()}
		}
		s.add(r)
	}
	if version > Version && (s.Unfinished() || s.Outstanding()) {
		return nil, 0, fmt.Errorf("%s has an unfinished run of a newer ballast: its journal version is %d, and this ballast has %d. "+
			"Nothing was written. Upgrade this ballast, or use the newer one to finish or cancel that run", j.Name(), version, Version)
	}
	return s, version, nil
}

// checkPosition returns an error unless a record can be the one with a number in this journal.
func (j *Journal) checkPosition(r Record, seq int64) error {
	switch {
	case r.Seq != seq:
		return fmt.Errorf("it is record %d, but %d should follow: records are missing", r.Seq, seq)
	case seq == 1 && r.Checkpoint == nil:
		return fmt.Errorf("the first record is %q, not a checkpoint", r.Kind)
	case seq == 1 && r.Checkpoint.Cluster != j.cluster:
		return fmt.Errorf("it is the journal of cluster %s, not of %s", r.Checkpoint.Cluster, j.cluster)
	case seq > 1 && r.Checkpoint != nil:
		return errors.New("it is a second checkpoint")
	}
	return nil
}

// checkSettings returns an error if a record has a config that is not a temporary setting.
func checkSettings(r Record) error {
	var settings []temporary.Setting
	if r.Checkpoint != nil {
		settings = append(settings, r.Checkpoint.Settings...)
		for _, f := range cmp.Or(r.Checkpoint.Progress, &progress{}).Finished {
			settings = append(settings, f.Settings...)
		}
	}
	if r.Write != nil {
		settings = append(settings, r.Write.Settings...)
	}
	return errors.Join(lists.Map(settings, temporary.Setting.Validate)...)
}

// refresh reads the log, unless the state is known to have all of it.
func (j *Journal) refresh(ctx context.Context) (err error) {
	if !j.current {
		_, err = j.Read(ctx)
	}
	return err
}

// Append numbers a record, writes it and adds it to the state. The caller must hold the lock. After an
// error, the log can have the record or not. The next call finds that out first.
func (j *Journal) Append(ctx context.Context, r Record) error {
	if err := j.refresh(ctx); err != nil {
		return err
	}
	if err := j.append(ctx, r); err != nil {
		j.current = false
		return fmt.Errorf("cannot write the journal: %w", err)
	}
	return nil
}

func (j *Journal) append(ctx context.Context, r Record) error {
	if j.version != Version { // also if the log is empty
		if err := j.checkpoint(ctx, true); err != nil {
			return err
		}
	}
	r.Seq = j.records.count + 1
	text, err := Encode(r)
	if err != nil {
		return err
	}
	if err := j.log.Append(ctx, text); err != nil {
		return err
	}
	j.records.add(text)
	j.state.add(r)
	canShrink := r.Kind == KindBegin || r.Kind == KindEnd || r.Kind == KindCursor
	if r.Kind == KindWrite || j.records.bytes < minSaving || (j.records.bytes < j.limit && !canShrink) {
		return nil
	}
	return j.checkpoint(ctx, false)
}

// minSaving is by how many bytes a checkpoint must shorten a journal at least.
const minSaving = 64 << 10

// checkpoint replaces the records by their sum. Unless it is forced, it does so only if that saves
// readers a third. So a large state is written again only after many small records.
func (j *Journal) checkpoint(ctx context.Context, force bool) error {
	text, err := Encode(j.state.checkpoint(j.cluster))
	if err != nil {
		return err
	}
	j.limit = len(text) + max(len(text)/2, minSaving)
	if !force && j.records.bytes < j.limit {
		return nil
	}
	if err := j.log.Checkpoint(ctx, text); err != nil {
		return err
	}
	j.version = Version
	j.records = summary{}
	j.records.add(text)
	return nil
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
	Topic string // set for a journal in the cluster; Line is then a record's number
}

func (e *DamagedError) Error() string {
	line := "line"
	remove := "move the file away"
	if e.Topic != "" {
		line = "record"
		remove = fmt.Sprintf("delete the topic %q with kafka-topics", e.Topic)
	}
	return fmt.Sprintf("%s, %s %d: %s. Nothing was written. Wait until `"+phrase.StatusCommand+"` shows no moves. "+
		"Then %s and plan again. `"+phrase.FullStatusCommand+"` lists leftover throttles", e.Name, line, e.Line, e.Why, remove)
}
