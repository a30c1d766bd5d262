package journal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"

	"ballast/plans"
)

// Version is the version of the journal's records. Each ballast reads all older versions. It also
// reads a newer one, unless that has an unfinished run. So a change of the format follows these rules:
//
//   - A field keeps its type and its meaning. New fields, kinds of records and kinds of keys are
//     ignored by older readers, and their checkpoints keep them: see UnknownFields and State.Cursors.
//   - Raise Version if an older ballast must not continue or clean up a run of the new one.
//   - Before a new version is released, add its journals to cmd/ballast/testdata/journals.
const Version = 4

// UnknownFields holds the members of a JSON object that this version has no field for. They are
// written again as they were read.
type UnknownFields map[string]jsontext.Value

// marshal is json.Marshal for types that have UnknownFields.
func marshal(v any) ([]byte, error) { return jsonv2.Marshal(v, jsonv1.DefaultOptionsV1()) }

// unmarshal is json.Unmarshal for types that have UnknownFields. It refuses times that marshal would refuse.
func unmarshal(text []byte, v any) error {
	return jsonv2.Unmarshal(text, v, jsonv1.DefaultOptionsV1(), jsonv1.ParseTimeWithLooseRFC3339(false))
}

// A line of the journal is a JSON object whose first member has a fixed width: the CRC-32 of
// the object without that member. The checksum covers the exact bytes, so it is verified
// before anything is parsed.
const (
	headerStart = `{"sum":"`
	headerBytes = len(`{"sum":"01234567",`)
)

// header returns what replaces the opening brace of a record's JSON.
func header(body []byte) []byte {
	return fmt.Appendf(nil, `%s%08x",`, headerStart, crc32.ChecksumIEEE(body))
}

// Encode returns a record as one line with its checksum, without a line break.
func Encode(r Record) ([]byte, error) {
	body, err := marshal(r)
	if err != nil {
		return nil, err
	}
	return append(header(body), body[len("{"):]...), nil
}

// verifiedBody returns the JSON of a line's record, if its checksum is right.
func verifiedBody(line []byte) ([]byte, error) {
	if len(line) == 0 {
		return nil, errors.New("it is empty")
	}
	if len(line) < headerBytes || !bytes.HasPrefix(line, []byte(headerStart)) {
		return nil, errors.New("not a record of a ballast journal")
	}
	body := append([]byte("{"), line[headerBytes:]...)
	if !bytes.HasPrefix(line, header(body)) {
		return nil, fmt.Errorf("its checksum is wrong, not %08x: it was edited or damaged", crc32.ChecksumIEEE(body))
	}
	return body, nil
}

// Decode reads one line of any version. It returns an error for a wrong checksum, or for a record
// with the content of another kind.
func Decode(line []byte) (Record, error) {
	var r Record
	body, err := verifiedBody(line)
	if err == nil {
		err = unmarshal(body, &r)
	}
	if err == nil {
		err = r.checkContent()
	}
	if err == nil && r.Begin != nil && r.Begin.Unknown["version"] != nil {
		err = r.splitBegin()
	}
	return r, err
}

// checkContent returns an error unless the record has what its kind needs, and nothing of another kind.
func (r *Record) checkContent() error {
	hasContent := map[Kind]bool{KindBegin: r.Begin != nil, KindWrite: r.Write != nil, KindAnswer: r.Answer != nil}
	if has, needed := hasContent[r.Kind]; needed && !has {
		return fmt.Errorf("it is a %s record without its content", r.Kind)
	}
	for kind, has := range hasContent {
		if has && kind != r.Kind {
			return fmt.Errorf("it is a %q record with the content of another kind", r.Kind)
		}
	}
	return nil
}

// splitBegin converts the first record of a journal up to version 3. Its begin object also had the
// fields of a checkpoint.
func (r *Record) splitBegin() error {
	text, err := marshal(r.Begin.Unknown)
	if err != nil {
		return err
	}
	r.Begin.Unknown = nil
	return unmarshal(text, &r.Checkpoint)
}

// EncodePlan returns a plan in the form of Begin.Plan.
func EncodePlan(p *plans.Plan) (json.RawMessage, error) {
	var out bytes.Buffer
	if err := plans.Encode(&out, p); err != nil {
		return nil, err
	}
	return bytes.TrimSpace(out.Bytes()), nil
}

// DecodePlan reads the plan as a plan file is read: one whose steps do not follow
// from its changes, or that was edited, is refused.
func (b *Begin) DecodePlan(name string) (*plans.Plan, error) {
	return plans.Decode(bytes.NewReader(b.Plan), "the plan in "+name)
}
