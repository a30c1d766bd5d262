package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/wait"
)

func TestImportDoesNotDeclareAHeldMinISR(t *testing.T) {
	t.Parallel()
	snap := sandbox.Empty(3, 0)
	only := []state.BrokerID{1}
	snap.Topics = []state.Topic{{
		Name:       "orders",
		Partitions: []state.Partition{{Replicas: only, ISR: only, Leader: 1, Size: state.KnownSize(10e9)}},
		Config:     map[string]state.ConfigValue{state.MinISRConfig: {Value: "2", Source: state.SourceCluster}},
	}}
	box := startChecked(t, sandbox.Options{Snapshot: snap})
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(`topic "orders" { replication_factor = 3 }`), 0o644); err != nil {
		t.Fatal(err)
	}
	running := exec.Command(os.Args[0], "apply", "-auto-approve", "-throttle", "1MB/s", "-bootstrap", box.Bootstrap()[0], dir)
	if err := running.Start(); err != nil {
		t.Fatal(err)
	}
	defer running.Wait()
	defer running.Process.Kill()
	wait.Until(t, "the copy starts", func() bool { return box.Snapshot().Topic("orders").Partitions[0].InFlight() })
	held, _ := box.Snapshot().Topic("orders").MinISR()
	if _, _, out := ballast("import", "-update", "-bootstrap", box.Bootstrap()[0], dir); held != 1 || !strings.Contains(out, "Updated 0 topics") {
		t.Errorf("with min ISR at %d, import says %q; want it held at 1, and no topic updated", held, out)
	}
}

func TestAFirstImportDoesNotDeclareAMinISRThatAnotherCheckoutHolds(t *testing.T) {
	t.Parallel()
	snap := sandbox.Empty(3, 0)
	only := []state.BrokerID{1}
	snap.Topics = []state.Topic{{
		Name:       "orders",
		Partitions: []state.Partition{{Replicas: only, ISR: only, Leader: 1, Size: state.KnownSize(10e9)}},
		Config:     map[string]state.ConfigValue{state.MinISRConfig: {Value: "2", Source: state.SourceTopic}},
	}}
	box := startChecked(t, sandbox.Options{Snapshot: snap})
	const declared = `
journal { backend = "kafka" }
topic "orders" {
  replication_factor  = 3
  min_insync_replicas = 2
}`
	other := t.TempDir()
	if err := os.WriteFile(filepath.Join(other, "main.hcl"), []byte(declared), 0o644); err != nil {
		t.Fatal(err)
	}
	running := exec.Command(os.Args[0], "apply", "-auto-approve", "-throttle", "1MB/s", "-bootstrap", box.Bootstrap()[0], other)
	if err := running.Start(); err != nil {
		t.Fatal(err)
	}
	defer running.Wait()
	defer running.Process.Kill()
	wait.Until(t, "the copy starts", func() bool { return box.Snapshot().Topic("orders").Partitions[0].InFlight() })

	dir := t.TempDir()
	_, _, out := ballast("import", "-bootstrap", box.Bootstrap()[0], dir)
	orders := config.Load(dir, config.Options{}).Desired.Topic("orders")
	if orders == nil {
		t.Fatalf("the import has not declared the topic: %s", out)
	}
	held, _ := box.Snapshot().Topic("orders").MinISR()
	if imported := orders.Config[state.MinISRConfig]; held != 1 || imported != "2" {
		t.Errorf("with min ISR at %d, import declares %q; want it held at 1, and 2 declared", held, imported)
	}
}
