package realkafka

import (
	"testing"

	"ballast/state"
)

// TieredStorage returns the Options.Config with which brokers of the DefaultVersion have tiered
// storage in a temporary directory. They upload and delete segments within a second or two.
func TieredStorage(t testing.TB) map[string]string {
	const localStorage = "org.apache.kafka.server.log.remote.storage.LocalTieredStorage"
	return map[string]string{
		state.TieredStorageConfig:                                  "true",
		"remote.log.storage.manager.class.name":                    localStorage,
		"rsm.config.dir":                                           t.TempDir(),
		"remote.log.metadata.manager.listener.name":                "PLAINTEXT",
		"rlmm.config.remote.log.metadata.topic.replication.factor": "1",
		"rlmm.config.remote.log.metadata.topic.num.partitions":     "1",
		"rlmm.config.remote.log.metadata.topic.min.isr":            "1",
		"remote.log.manager.task.interval.ms":                      "500",
		"log.retention.check.interval.ms":                          "500",
		"log.initial.task.delay.ms":                                "0",
	}
}
