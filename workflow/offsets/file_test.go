package offsets

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

var twoOffsets = map[state.TopicPartition]int64{{Topic: "orders"}: 1200, {Topic: "orders", Partition: 1}: 7}

func readText(t *testing.T, text string) (File, error) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "offsets.csv")
	require.NoError(t, os.WriteFile(name, []byte(text), 0o644))
	return ReadFile(name, "app")
}

func TestAFileIsReadAsPeopleSaveIt(t *testing.T) {
	for name, text := range map[string]string{
		"Kafka's export":    "orders,1,7\norders,0,1200\n\n",
		"several groups":    "app,orders,0,1200\n\"a,b\",orders,0,5\napp,orders,1,7\n",
		"from Windows":      "\ufefforders,0,1200\r\norders,1,7",
		"quotes and spaces": "\"orders\", \"0\",1200 \n orders ,1,7\n",
		"a spreadsheet":     "Topic,Partition,Offset,\norders,0,1200,\n,,\norders,1,7\n",
		"a repeated line":   "orders,0,1200\norders,1,7\norders,1,7\n",
	} {
		t.Run(name, func(t *testing.T) {
			file, err := readText(t, text)
			require.NoError(t, err)
			assert.Equal(t, twoOffsets, file.Offsets)
		})
	}
}

func TestAnAmbiguousFileIsRefusedWithItsLine(t *testing.T) {
	for text, cause := range map[string]string{
		"":                                `no offsets of group "app"`,
		"other,orders,0,1\n":              `no offsets of group "app"`,
		"orders;0;1200\n":                 "not by semicolons or tabs",
		"\n\"orders\";\"0\";\"1\"\n":      `Line 2 is "\"orders\";\"0\";\"1\"": its values must be separated by commas`,
		"orders\t0\t1200\n":               "not by semicolons or tabs",
		"orders,0,1\nmy orders,0,1\n":     `Line 2 is "my orders,0,1": the topic name "my orders" has characters`,
		"orders,1,7\norders,0,1,200\n":    `2 is "orders,0,1,200": it needs 3 values`,
		"orders,0,1.2E+3\n":               "must consist of digits",
		"orders,0,-1\n":                   "must consist of digits",
		"orders,4294967296,1\n":           "must consist of digits",
		"topic,offset,partition\nt,1,0\n": "must consist of digits",
		",0,1\n":                          "the topic is missing",
		"orders,0,1\norders,0,2\n":        "an earlier line has offset 1",
	} {
		t.Run(text, func(t *testing.T) {
			_, err := readText(t, text)
			require.ErrorContains(t, err, cause)
		})
	}
}

func TestAnEndlessLineIsRefusedEarly(t *testing.T) {
	for name, cell := range map[string]string{"commas": ",", "quoted line breaks": "\"\n\","} {
		t.Run(name, func(t *testing.T) {
			_, err := readText(t, "orders,0,1\n"+strings.Repeat(cell, 1<<20))
			require.ErrorContains(t, err, "Line 2 is")
			require.ErrorContains(t, err, "it is too long")
			assert.Less(t, len(err.Error()), 1000)
		})
	}
}

func TestASavedFileHasASafeNameAndReplacesNoOther(t *testing.T) {
	t.Chdir(t.TempDir())
	now := time.Date(2027, 1, 5, 10, 0, 0, 0, time.UTC)
	first, err := WriteFile("old", "../a b/$(c)", twoOffsets, now)
	require.NoError(t, err)
	second, err := WriteFile("old", "../a b/$(c)", map[state.TopicPartition]int64{{Topic: "other"}: 1}, now)
	require.NoError(t, err)
	assert.Equal(t, "old-.._a_b_c_-20270105T100000Z.csv", first)
	assert.Equal(t, "old-.._a_b_c_-20270105T100000Z-2.csv", second)
	text, err := os.ReadFile(first)
	require.NoError(t, err)
	assert.Equal(t, "orders,0,1200\norders,1,7\n", string(text))
}

func TestAPrintedCommandNeverNamesAnotherGroup(t *testing.T) {
	assert.Equal(t, `ballast reset-offsets -group 'it'\''s $x' -from-file f`, FileCommand("it's $x", "f").String())
	assert.Equal(t, "ballast reset-offsets -from-file f", FileCommand("a\nb", "f").String())
}
