package state

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
)

// Format and Version are in the header of each snapshot document.
const (
	Format  = "ballast-snapshot"
	Version = 1
)

// The types below are a snapshot as JSON, as in docs/snapshot.schema.json.
// Pointers distinguish a missing value from 0 or false.

type snapshotDocument struct {
	Format    string           `json:"format"`
	Version   int              `json:"version"`
	ClusterID string           `json:"cluster_id"`
	TakenAt   time.Time        `json:"taken_at,omitzero"`
	Capped    *bool            `json:"min_isr_capped,omitempty"`
	TopicKeys []string         `json:"topic_config_keys,omitempty"`
	FixedDirs bool             `json:"fixed_log_dirs,omitempty"`
	Access    *Access          `json:"access,omitempty"`
	Brokers   []brokerDocument `json:"brokers"`
	Topics    []topicDocument  `json:"topics"`
	Unread    []Unread         `json:"unread,omitempty"`
}

type brokerDocument struct {
	ID      *BrokerID              `json:"id"`
	Rack    string                 `json:"rack,omitempty"`
	Host    string                 `json:"host,omitempty"`
	Port    int                    `json:"port,omitempty"`
	Alive   *bool                  `json:"alive"`
	Cordon  bool                   `json:"cordoned,omitempty"`
	LogDirs []logDirDocument       `json:"log_dirs,omitzero"`
	Config  map[string]ConfigValue `json:"config,omitzero"`
}

type logDirDocument struct {
	Path     string `json:"path"`
	Total    *int64 `json:"total_bytes,omitempty"`
	Usable   *int64 `json:"usable_bytes,omitempty"`
	Offline  bool   `json:"offline,omitempty"`
	Cordoned bool   `json:"cordoned,omitempty"`
}

type topicDocument struct {
	Name       string                 `json:"name"`
	ID         string                 `json:"id,omitempty"`
	Internal   bool                   `json:"internal"`
	Partitions []partitionDocument    `json:"partitions"`
	Config     map[string]ConfigValue `json:"config,omitzero"`
}

type partitionDocument struct {
	ID       *int32     `json:"id"`
	Replicas []BrokerID `json:"replicas"`
	ISR      []BrokerID `json:"isr"`
	Leader   *BrokerID  `json:"leader"`
	Adding   []BrokerID `json:"adding"`
	Removing []BrokerID `json:"removing"`
	Offline  []BrokerID `json:"offline,omitempty"`
	ELR      []BrokerID `json:"elr,omitempty"`
	Bytes    *int64     `json:"bytes,omitempty"`

	WriteRate   *int64     `json:"write_bytes_per_second,omitempty"`
	ReadRate    *int64     `json:"read_bytes_per_second,omitempty"`
	Approximate bool       `json:"traffic_approximate,omitempty"`
	Offsets     *Positions `json:"offsets,omitempty"`

	Copied  map[BrokerID]int64         `json:"copied_bytes,omitempty"`
	LogDirs ReplicaDirs                `json:"log_dirs,omitempty"`
	Future  map[BrokerID]FutureReplica `json:"future_replicas,omitempty"`
}

// Encode writes a snapshot document: the same bytes for the same cluster, with
// each broker and partition on a line of its own. It normalizes the snapshot first.
func Encode(w io.Writer, s *Snapshot) error {
	if err := s.Normalize(); err != nil {
		return fmt.Errorf("cannot write the snapshot: %w", err)
	}
	text, err := json.Marshal(newDocument(s))
	if err != nil {
		return fmt.Errorf("cannot write the snapshot: %w", err)
	}
	return writeLines(w, text)
}

func newDocument(s *Snapshot) *snapshotDocument {
	doc := &snapshotDocument{
		Format: Format, Version: Version, ClusterID: s.ClusterID, TakenAt: s.TakenAt.UTC(), Unread: s.Unread, Access: s.Access, Capped: s.MinISRCapped,
		TopicKeys: s.TopicConfigKeys,
		Brokers:   make([]brokerDocument, len(s.Brokers)), Topics: make([]topicDocument, len(s.Topics)),
	}
	doc.FixedDirs = s.FixedLogDirs
	for i := range s.Brokers {
		b := &s.Brokers[i]
		doc.Brokers[i] = brokerDocument{ID: &b.ID, Rack: b.Rack, Host: b.Host, Port: b.Port, Alive: &b.Alive, Cordon: b.Cordoned, Config: b.Config}
		if b.LogDirs != nil {
			doc.Brokers[i].LogDirs = []logDirDocument{}
		}
		for _, d := range b.LogDirs {
			doc.Brokers[i].LogDirs = append(doc.Brokers[i].LogDirs, logDirDocument{d.Path, bytesOf(d.Total), bytesOf(d.Usable), d.Offline, d.Cordoned})
		}
	}
	for i := range s.Topics {
		t := &s.Topics[i]
		doc.Topics[i] = topicDocument{t.Name, t.ID, t.Internal, make([]partitionDocument, len(t.Partitions)), t.Config}
		for j := range t.Partitions {
			p := &t.Partitions[j]
			doc.Topics[i].Partitions[j] = partitionDocument{
				ID: &p.ID, Replicas: p.Replicas, ISR: NotNil(p.ISR), Leader: &p.Leader, Adding: NotNil(p.Adding),
				Removing: NotNil(p.Removing), Offline: p.Offline, ELR: p.ELR, Bytes: bytesOf(p.Size),
				WriteRate: encodeRate(p.WriteRate), ReadRate: encodeRate(p.ReadRate), Offsets: p.Offsets,
				Approximate: p.WriteRate.Approximate || p.ReadRate.Approximate,
				Copied:      p.Copied, LogDirs: p.LogDirs, Future: p.Future,
			}
		}
	}
	return doc
}

func bytesOf(s Size) *int64 {
	if !s.Known {
		return nil
	}
	return &s.Bytes
}

// NotNil returns a list as documents have it: [] in JSON, never null.
func NotNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// writeLines writes compact JSON with each object of a list and each config on a
// line of its own.
func writeLines(w io.Writer, text []byte) error {
	out := bufio.NewWriter(w)
	const partitionDepth = 5 // brackets around the fields of a partition
	depth := 0
	inString := false
	for i := 0; i < len(text); i++ {
		out.WriteByte(text[i])
		switch c := text[i]; {
		case c == '\\':
			i++
			out.WriteByte(text[i])
		case c == '"':
			inString = !inString
		case inString:
		case c == '{' || c == '[':
			depth++
			if c == '[' && text[i+1] == '{' {
				out.WriteByte('\n')
			}
		case c == '}' || c == ']':
			depth--
		case c == ',' && text[i-1] == '}' && depth < partitionDepth:
			out.WriteByte('\n')
		}
	}
	out.WriteByte('\n')
	return out.Flush()
}

// WriteFile writes a snapshot document to a file. It replaces the file only
// when the whole document is on disk.
func WriteFile(path string, s *Snapshot) error {
	if err := ReplaceFile(path, 0o644, func(w io.Writer) error { return Encode(w, s) }); err != nil {
		return fmt.Errorf("cannot write the snapshot: %w", err)
	}
	return nil
}

// ReadFile reads a snapshot document from a file; see Decode.
func ReadFile(path string) (*Snapshot, []string, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot read the snapshot: %w", err)
	}
	defer f.Close()
	return Decode(f, path)
}

// Decode reads a snapshot document and normalizes the snapshot. Name is the
// document's name in errors and warnings, usually its file. An unknown field only
// causes a warning, since a newer version may have written it.
func Decode(r io.Reader, name string) (*Snapshot, []string, error) {
	var text bytes.Buffer
	if f, ok := r.(*os.File); ok {
		if info, err := f.Stat(); err == nil {
			text.Grow(int(info.Size()) + bytes.MinRead) // or else it grows in many steps
		}
	}
	if _, err := text.ReadFrom(r); err != nil {
		return nil, nil, fmt.Errorf("cannot read %s: %w", name, err)
	}
	s, warnings, err := decode(text.Bytes())
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w; create the snapshot again with `ballast snapshot`", name, err)
	}
	for i, w := range warnings {
		warnings[i] = name + ": " + w
	}
	return s, warnings, nil
}

func decode(text []byte) (*Snapshot, []string, error) {
	doc, warnings, err := unmarshalDocument(text)
	if err != nil {
		return nil, nil, err
	}
	if err := checkHeader(doc.Format, doc.Version); err != nil {
		return nil, nil, err
	}
	s, err := doc.snapshot()
	if err != nil {
		return nil, nil, err
	}
	if s.ClusterID == "" {
		warnings = append(warnings, "there is no cluster_id, so ballast cannot check that a plan is applied to the same cluster")
	}
	return s, warnings, nil
}

// unmarshalDocument parses the JSON. If it has an unknown field, a second pass ignores that.
func unmarshalDocument(text []byte) (*snapshotDocument, []string, error) {
	doc := &snapshotDocument{}
	err := unmarshal(bytes.NewReader(text), true, doc)
	if err == nil {
		return doc, nil, nil
	}
	unknownField := strings.TrimPrefix(err.Error(), "json: ")
	doc = &snapshotDocument{}
	if err := unmarshal(bytes.NewReader(text), false, doc); err != nil {
		return nil, nil, explain(text, err)
	}
	return doc, []string{"ignored " + unknownField}, nil
}

func unmarshal(r io.Reader, strict bool, doc any) error {
	decoder := json.NewDecoder(r)
	if strict {
		decoder.DisallowUnknownFields()
	}
	if err := decoder.Decode(doc); err != nil {
		return err
	}
	if _, err := decoder.Token(); err != io.EOF {
		return errors.New("there is more text after the document")
	}
	return nil
}

func checkHeader(format string, version int) error {
	if format != Format {
		return fmt.Errorf("this is not a snapshot: its format is %q, not %q", format, Format)
	}
	if version != Version {
		return fmt.Errorf("the snapshot has version %d, but this ballast reads only version %d", version, Version)
	}
	return nil
}

// explain returns a JSON error with its line. Documents of another format or
// version are named as such, since they have other fields.
func explain(text []byte, err error) error {
	var header struct {
		Format  string
		Version int
	}
	if json.Unmarshal(text, &header) == nil {
		if err := checkHeader(header.Format, header.Version); err != nil {
			return err
		}
	}
	line := func(offset int64) int { return 1 + bytes.Count(text[:min(int(offset), len(text))], []byte("\n")) }
	if syntax := (*json.SyntaxError)(nil); errors.As(err, &syntax) {
		return fmt.Errorf("line %d: %w", line(syntax.Offset), err)
	}
	if typ := (*json.UnmarshalTypeError)(nil); errors.As(err, &typ) {
		return fmt.Errorf("line %d: %s cannot be %s", line(typ.Offset), typ.Field, typ.Value)
	}
	if errors.Is(err, io.ErrUnexpectedEOF) || err == io.EOF {
		return errors.New("the document is incomplete")
	}
	return err
}

func (doc *snapshotDocument) snapshot() (*Snapshot, error) {
	if doc.Brokers == nil || doc.Topics == nil {
		return nil, errors.New(`"brokers" or "topics" is missing`)
	}
	s := &Snapshot{ClusterID: doc.ClusterID, TakenAt: doc.TakenAt.UTC(), Unread: doc.Unread, MinISRCapped: doc.Capped, TopicConfigKeys: doc.TopicKeys}
	s.FixedLogDirs = doc.FixedDirs
	s.Access = doc.Access
	for i, b := range doc.Brokers {
		if b.ID == nil || b.Alive == nil {
			return nil, fmt.Errorf(`brokers[%d]: "id" or "alive" is missing`, i)
		}
		broker := Broker{ID: *b.ID, Rack: b.Rack, Host: b.Host, Port: b.Port, Alive: *b.Alive, Cordoned: b.Cordon, Config: b.Config}
		if b.LogDirs != nil {
			broker.LogDirs = []LogDir{}
		}
		for _, d := range b.LogDirs {
			broker.LogDirs = append(broker.LogDirs, LogDir{d.Path, sizeOf(d.Total), sizeOf(d.Usable), d.Offline, d.Cordoned})
		}
		s.Brokers = append(s.Brokers, broker)
	}
	for _, t := range doc.Topics {
		topic := Topic{Name: t.Name, ID: t.ID, Internal: t.Internal, Partitions: make([]Partition, len(t.Partitions)), Config: t.Config}
		for i, p := range t.Partitions {
			if p.ID == nil || p.Replicas == nil || p.ISR == nil || p.Leader == nil {
				return nil, fmt.Errorf(`topic %q, partitions[%d]: "id", "replicas", "isr" or "leader" is missing`, t.Name, i)
			}
			topic.Partitions[i] = Partition{
				ID: *p.ID, Replicas: p.Replicas, ISR: p.ISR, Leader: *p.Leader, Adding: p.Adding,
				Removing: p.Removing, Offline: p.Offline, ELR: p.ELR, Size: sizeOf(p.Bytes),
				WriteRate: decodeRate(p.WriteRate), ReadRate: decodeRate(p.ReadRate), Offsets: p.Offsets,
				Copied: p.Copied, LogDirs: p.LogDirs, Future: p.Future,
			}
			topic.Partitions[i].markApproximate(p.Approximate)
		}
		s.Topics = append(s.Topics, topic)
	}
	return s, s.Normalize()
}

func sizeOf(bytes *int64) Size {
	if bytes == nil {
		return Size{}
	}
	return KnownSize(*bytes)
}

func encodeRate(r Rate) *int64 {
	if !r.Known {
		return nil
	}
	return new(r.BytesPerSecond)
}

func decodeRate(bytesPerSecond *int64) Rate {
	if bytesPerSecond == nil {
		return Rate{}
	}
	return KnownRate(*bytesPerSecond)
}
