package realkafka

import (
	"context"
	"os"
	"sync"
	"testing"
)

// shared is the one cluster of this test binary.
var shared struct {
	once    sync.Once
	dir     string
	cluster *Cluster
	err     error
}

// Shared returns the cluster with default options that all tests of a test binary share. The first
// call starts it. Tests must leave it as they found it, without throttles, dead brokers or topics
// of their own. A package that uses Shared must call Main in its TestMain.
func Shared(t testing.TB) *Cluster {
	t.Helper()
	Require(t)
	allowRetry(t, Options{})
	shared.once.Do(func() {
		if shared.dir, shared.err = os.MkdirTemp("", "ballast-kafka-"); shared.err == nil {
			shared.cluster, shared.err = start(context.Background(), shared.dir, Options{}.withDefaults(), nil)
		}
	})
	if shared.err != nil {
		if shared.cluster != nil {
			t.Log(shared.cluster.logs())
		}
		t.Fatalf("no real cluster: %v", shared.err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(shared.cluster.logs())
		}
	})
	return shared.cluster
}

// Main runs a package's tests and ends the shared cluster, if one was started:
//
//	func TestMain(m *testing.M) { os.Exit(realkafka.Main(m)) }
func Main(m *testing.M) int {
	defer func() {
		if shared.cluster != nil {
			shared.cluster.stop()
		}
		if shared.dir != "" {
			os.RemoveAll(shared.dir)
		}
	}()
	return m.Run()
}
