package onkafka

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/test/wait"
)

// aStreamsApplicationLivesOnThePrintedBlocks closes all topics, groups and transactional ids under a running
// application, which then has to restore its store.
func aStreamsApplicationLivesOnThePrintedBlocks(t *testing.T, s *story) {
	apply := func(exit int, hcl string) string {
		s.put("main.hcl", `journal { backend = "local" }`+"\n"+hcltext.NewTopic("bids", 1)+hcl)
		return s.ballast(exit, "apply", "-auto-approve", "-bootstrap", s.kafka.Address(1))
	}
	apply(exitDone, "")
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka.Address(1)))
	require.NoError(t, err)
	defer client.Close()
	admin := kadm.NewClient(client)
	// The application purges a record of its repartition topic once it has committed its count.
	runUntilCounted := func(count string, meanwhile func()) {
		printed, stop := startScorer(t, s)
		defer stop()
		const repartition = "scorer-KSTREAM-AGGREGATE-STATE-STORE-0000000002-repartition"
		firstOffsets := func() (sum int64) {
			offsets, _ := admin.ListStartOffsets(t.Context(), repartition)
			offsets.Each(func(o kadm.ListedOffset) { sum += max(0, o.Offset) })
			return sum
		}
		before := firstOffsets()
		require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "bids", Value: []byte("lot")}).FirstErr())
		wait.Until(t, "the application counts the bid", func() bool { return strings.Contains(printed(), count) })
		wait.Until(t, "it purges the record", func() bool { return firstOffsets() > before })
		meanwhile()
	}
	runUntilCounted("lot has 1 bids", func() {
		var monitor string
		for _, resource := range []string{"topic:*", "group:*", "transactional_id:*"} {
			monitor += hcltext.Rule("monitor", "allow", "Describe", resource)
		}
		apply(exitDone, monitor+e2etest.PrintedBlocks(t, apply(exitPartWay, monitor)))
	})
	runUntilCounted("lot has 2 bids", func() {})
}

// startScorer starts testdata/Scorer.java with an empty state directory.
func startScorer(t *testing.T, s *story) (printed func() string, stop func()) {
	log, err := os.Create(filepath.Join(t.TempDir(), "scorer.log"))
	require.NoError(t, err)
	java, err := s.kafka.Application(t.Context(), "testdata/Scorer.java",
		s.kafka.SecureBootstrap()[0], filepath.Join(s.dir, "ca.pem"), t.TempDir())
	require.NoError(t, err)
	java.Stdout, java.Stderr = log, log
	require.NoError(t, java.Start())
	printed = func() string { return read(log.Name()) }
	return printed, func() {
		java.Process.Kill()
		java.Wait()
		log.Close()
		if t.Failed() {
			t.Log(printed())
		}
	}
}
