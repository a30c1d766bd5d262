package realkafka

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"ballast/state"
)

// emptyStorage is a plugin for tiered storage that stores nothing. Kafka comes without any.
const emptyStorage = `import java.io.InputStream;
import java.util.*;
import org.apache.kafka.server.log.remote.storage.*;

public class EmptyStorage implements RemoteStorageManager {
  public Optional<RemoteLogSegmentMetadata.CustomMetadata> copyLogSegmentData(RemoteLogSegmentMetadata m, LogSegmentData d) { throw new UnsupportedOperationException(); }
  public InputStream fetchLogSegment(RemoteLogSegmentMetadata m, int from) { throw new UnsupportedOperationException(); }
  public InputStream fetchLogSegment(RemoteLogSegmentMetadata m, int from, int to) { throw new UnsupportedOperationException(); }
  public InputStream fetchIndex(RemoteLogSegmentMetadata m, IndexType t) { throw new UnsupportedOperationException(); }
  public void deleteLogSegmentData(RemoteLogSegmentMetadata m) {}
  public void configure(Map<String, ?> configs) {}
  public void close() {}
}
`

// TieredStorage returns the Options.Config with which brokers of the DefaultVersion accept
// topics with tiered storage. They cannot copy any segment there.
func TieredStorage(t testing.TB) map[string]string {
	t.Helper()
	Require(t)
	jars, err := Jars(t.Context(), DefaultVersion)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	source := filepath.Join(dir, "EmptyStorage.java")
	if err := os.WriteFile(source, []byte(emptyStorage), 0o644); err != nil {
		t.Fatal(err)
	}
	javac := exec.CommandContext(t.Context(), "javac", "-proc:none", "-cp", filepath.Join(jars, "*"), source)
	if out, err := javac.CombinedOutput(); err != nil {
		t.Fatalf("javac: %v\n%s", err, out)
	}
	return map[string]string{
		state.TieredStorageConfig:                                  "true",
		"remote.log.storage.manager.class.name":                    "EmptyStorage",
		"remote.log.storage.manager.class.path":                    dir,
		"remote.log.metadata.manager.listener.name":                "PLAINTEXT",
		"rlmm.config.remote.log.metadata.topic.replication.factor": "1",
		"rlmm.config.remote.log.metadata.topic.num.partitions":     "1",
		"rlmm.config.remote.log.metadata.topic.min.isr":            "1",
	}
}
