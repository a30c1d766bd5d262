package topicconfig

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// kafkaValues returns the rows of testdata/kafka-values.tsv, which records how Kafka treats many values of
// each topic config. The columns are the key, the value, Kafka's verdict, and the value as Kafka writes it
// back.
func kafkaValues(t *testing.T) (rows [][4]string) {
	t.Helper()
	data, err := os.ReadFile("testdata/kafka-values.tsv")
	require.NoError(t, err)
	for _, line := range strings.Split(strings.TrimSpace(string(data)), "\n")[1:] {
		f := strings.Split(line, "\t")
		var row [4]string
		copy(row[:], f)
		for _, i := range []int{1, 3} {
			if row[i] == "" {
				continue
			}
			require.NoError(t, json.Unmarshal([]byte(row[i]), &row[i]), line)
		}
		rows = append(rows, row)
	}
	return rows
}

func TestValuesAreAcceptedAsByKafka(t *testing.T) {
	keys := map[string]bool{}
	for _, row := range kafkaValues(t) {
		key, value, taken := row[0], row[1], row[2] == "taken"
		keys[key] = true
		err := CheckValue(key, value)
		isAccepted := err == nil && !NeedsKafka3(key, value)
		assert.Equal(t, taken, isAccepted, "%s = %q: %v", key, value, err)
		if taken {
			assert.True(t, SameValue(key, value, row[3]), "%s: %q and %q, as Kafka writes it, are said to differ",
				key, value, row[3])
		}
	}
	for _, k := range KnownKeys() {
		if !keys[k] {
			assert.True(t, IsThrottleKey(k), "%s is not one of Kafka's topic configs", k)
		}
		delete(keys, k)
	}
	assert.Empty(t, keys, "configs of Kafka that are missing")
}

func TestEveryDefaultIsValid(t *testing.T) {
	for _, k := range KnownKeys() {
		info, _ := KnownKey(k)
		require.NoError(t, CheckValue(k, info.Default), "%s: default %q", k, info.Default)
	}
}

func TestSameValue(t *testing.T) {
	for _, c := range []struct {
		key, a, b string
		same      bool
	}{
		{key: "retention.ms", a: "-1", b: "-1", same: true},
		{key: "retention.ms", a: "007", b: "7", same: true},
		{key: "retention.ms", a: "9223372036854775807", b: "9223372036854775806", same: false},
		{key: "cleanup.policy", a: "compact,delete", b: "delete, compact", same: true},
		{key: "cleanup.policy", a: "compact", b: "compact,delete", same: false},
		{key: "preallocate", a: "TRUE", b: "true", same: true},
		{key: "min.cleanable.dirty.ratio", a: "0.50", b: "0.5", same: true},
		{key: "compression.type", a: "ZSTD", b: "zstd", same: false},
		{key: "retention.ms", a: "abc", b: "abc", same: true},
		{key: "vendor.key", a: "1", b: "01", same: false},
	} {
		t.Run(fmt.Sprintf("key=%v,a=%v,b=%v", c.key, c.a, c.b), func(t *testing.T) {
			assert.Equal(t, c.same, SameValue(c.key, c.a, c.b))
		})
	}
}

func TestSuggestKey(t *testing.T) {
	for given, want := range map[string]string{
		"retention.hours":     "retention.ms",
		"retention.gb":        "retention.bytes",
		"retention_ms":        "retention.ms",
		"log.retention.hours": "retention.ms",
		"log.retention.ms":    "retention.ms",
		"message.max.bytes":   "max.message.bytes",
		"log.roll.hours":      "segment.ms",
		"cleanup.polcy":       "cleanup.policy",
		"min_insync_replicas": "min.insync.replicas",
		"retention.ms":        "",
		"number.of.squirrels": "",
	} {
		t.Run(given, func(t *testing.T) {
			assert.Equal(t, want, SuggestKey(given))
		})
	}
}
