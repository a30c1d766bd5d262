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
)

// Format and Version are in the header of each snapshot document.
const (
	Format  = "ballast-snapshot"
	Version = 1
)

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

// writeLines writes compact JSON with a line for each broker, partition and config, so that
// snapshots can be compared line by line. json.Indent would give every number a line.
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
	return ReplaceFile(path, 0o644, func(w io.Writer) error { return Encode(w, s) })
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
	strict := json.NewDecoder(bytes.NewReader(text))
	strict.DisallowUnknownFields()
	err := decodeToEnd(strict, doc)
	if err == nil {
		return doc, nil, nil
	}
	unknownField := strings.TrimPrefix(err.Error(), "json: ")
	doc = &snapshotDocument{}
	if err := decodeToEnd(json.NewDecoder(bytes.NewReader(text)), doc); err != nil {
		return nil, nil, explain(text, err)
	}
	return doc, []string{"ignored " + unknownField}, nil
}

func decodeToEnd(decoder *json.Decoder, doc *snapshotDocument) error {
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
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("line %d: %w", line(syntax.Offset), err)
	}
	if typ, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("line %d: %s cannot be %s", line(typ.Offset), typ.Field, typ.Value)
	}
	if errors.Is(err, io.ErrUnexpectedEOF) || err == io.EOF {
		return errors.New("the document is incomplete")
	}
	return err
}
