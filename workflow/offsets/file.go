package offsets

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/internal/textfile"
	"ballast/state"
)

// maxFileBytes is enough for an export of a million partitions.
const maxFileBytes = 64 << 20

// ReadFile reads a group's offsets in the format of `kafka-consumer-groups --export`. That is topic,partition,offset.
// An export of several groups has the group in a first column, and ReadFile skips the other groups.
func ReadFile(name, group string) (File, error) {
	file := File{Name: name, Offsets: map[state.TopicPartition]int64{}, OtherGroups: map[string]bool{}}
	text, err := textfile.ReadFile(name, maxFileBytes)
	if err == nil {
		err = file.parse(text, group)
	}
	if err == nil && len(file.Offsets) == 0 {
		err = fmt.Errorf("it has no offsets of group %s", phrase.Quote(group))
	}
	if err != nil {
		return file, diag.Fail("Cannot read the offsets in "+phrase.Quote(name),
			"%s\nEach line must have the form topic,partition,offset, such as orders,0,1200.", phrase.Sentence(err))
	}
	return file, nil
}

// maxLineBytes is far more than the longest names need. The CSV reader takes 40 bytes of memory for each comma.
const maxLineBytes = 128 << 10

func (f File) parse(text []byte, group string) error {
	input := &io.LimitedReader{R: bytes.NewReader(text)}
	rows := csv.NewReader(input)
	rows.FieldsPerRecord, rows.TrimLeadingSpace = -1, true
	for columns := 0; ; {
		input.N = maxLineBytes
		start := int(rows.InputOffset())
		row, err := rows.Read()
		if input.N == 0 {
			err = errors.New("it is too long")
		} else if errors.Is(err, io.EOF) {
			return nil
		} else if row = withoutFiller(row); err == nil && len(row) > 0 {
			// With a varying number of columns, the line orders,0,1,200 would pass for that of another group.
			if columns = cmp.Or(columns, min(max(len(row), 3), 4)); len(row) != columns {
				err = fmt.Errorf("it needs %d values, separated by commas", columns)
			} else {
				err = f.addRow(row, group)
			}
		}
		if err != nil {
			return lineError(text, start, err)
		}
	}
}

// withoutFiller removes what spreadsheets add: empty cells at the end of a row, and a header.
func withoutFiller(row []string) []string {
	for len(row) > 0 && strings.TrimSpace(row[len(row)-1]) == "" {
		row = row[:len(row)-1]
	}
	joined := strings.Join(lists.Map(row, strings.TrimSpace), ",")
	if strings.TrimPrefix(strings.ToLower(joined), "group,") == "topic,partition,offset" {
		return nil
	}
	return row
}

// lineError names the first line from start on that is not empty, and what is wrong with it.
func lineError(text []byte, start int, cause error) error {
	rest := bytes.TrimLeft(text[start:], "\r\n")
	line, _, _ := bytes.Cut(rest, []byte("\n"))
	if bytes.ContainsAny(line, ";\t") && bytes.Count(line, []byte(",")) < 2 {
		cause = errors.New("its values must be separated by commas, and not by semicolons or tabs")
	}
	number := 1 + bytes.Count(text[:len(text)-len(rest)], []byte("\n"))
	return fmt.Errorf("line %d is %s: %w", number, phrase.QuoteShort(string(bytes.TrimSpace(line)), 80), cause)
}

// addRow adds a row of three or four values.
func (f File) addRow(row []string, group string) error {
	values := lists.Map(row[len(row)-3:], strings.TrimSpace)
	id, idErr := strconv.ParseUint(values[1], 10, 31)
	offset, offsetErr := strconv.ParseUint(values[2], 10, 63)
	tp := state.TopicPartition{Topic: values[0], Partition: int32(id)}
	switch earlier, isRepeated := f.Offsets[tp]; {
	case tp.Topic == "":
		return errors.New("the topic is missing")
	case idErr != nil || offsetErr != nil:
		return errors.New("the partition and the offset must consist of digits")
	case len(row) == 4 && row[0] != group:
		f.OtherGroups[row[0]] = true
	case config.CheckTopicName(tp.Topic) != nil:
		return config.CheckTopicName(tp.Topic)
	case isRepeated && earlier != int64(offset):
		return fmt.Errorf("an earlier line has offset %d for that partition", earlier)
	default:
		f.Offsets[tp] = int64(offset)
	}
	return nil
}

var unsafeInName = regexp.MustCompile(`[^\w.-]+`)

// WriteFile saves a group's offsets in a new file in the current directory. The file's name begins with kind.
func WriteFile(kind, group string, offsets map[state.TopicPartition]int64, now time.Time) (name string, _ error) {
	var text []byte
	for _, tp := range slices.SortedFunc(maps.Keys(offsets), state.TopicPartition.Compare) {
		text = fmt.Appendf(text, "%s,%d,%d\n", tp.Topic, tp.Partition, offsets[tp]) // No topic's name needs quotes.
	}
	stamp := now.UTC().Format("20060102T150405Z")
	stem := fmt.Sprintf("%s-%.60s-%s", kind, unsafeInName.ReplaceAllString(group, "_"), stamp)
	name = stem + ".csv"
	for n := 2; ; n++ {
		f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if errors.Is(err, fs.ErrExist) {
			name = fmt.Sprintf("%s-%d.csv", stem, n)
			continue
		} else if err != nil {
			return "", err
		}
		_, err = f.Write(text)
		if err = cmp.Or(err, f.Sync(), f.Close()); err != nil {
			return "", errors.Join(err, os.Remove(name)) // A truncated offset would still look valid.
		}
		return name, nil
	}
}
