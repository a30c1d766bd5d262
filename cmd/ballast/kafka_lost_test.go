package main

import (
	"strings"
	"testing"

	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

// adviceForLostPartitionsWorks destroys broker 2 with its disk, and follows the plan's advice. That broker
// has the only replica of orders-1, and the only in-sync replica of payments-0.
func adviceForLostPartitionsWorks(t *testing.T, s *story) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const records, bytes = 10, 100_000
	s.createTopic(state.NewTopic{Name: "orders", Assignments: [][]state.BrokerID{{1}, {2}}})
	s.createTopic(state.NewTopic{Name: "payments", Assignments: [][]state.BrokerID{{2, 3}}})
	s.fill("orders", 2, bytes)
	s.fill("payments", 1, bytes)
	must(s.kafka.Stop(3))
	s.awaitMetadata("broker 3 is out of sync", func(now *state.Snapshot) bool { return len(now.Topic("payments").Partitions[0].ISR) == 1 })
	s.fill("payments", 1, bytes)
	must(s.kafka.Stop(2))
	must(s.kafka.Restart(3))

	s.declare("", `broker "2" { dead = true }`)
	wait.Until(t, "the plan advises an unclean election", func() bool {
		cmd, out := s.command("plan")
		_ = cmd.Run()
		words := strings.Join(strings.Fields(out.String()), " ")
		return strings.Contains(words, "orders-1, payments-0") && strings.Contains(words, "--election-type unclean")
	})
	s.tool(realkafka.ElectionCommand, "--election-type", "unclean", "--topic", "payments", "--partition", "0")
	must(s.kafka.ReplaceDisk(2))
	must(s.kafka.Restart(2))

	// Kafka does not always elect the empty broker by itself. It also refuses an election until it knows the
	// new log dir, so the test retries.
	s.awaitMetadata("orders-1 has a leader", func(now *state.Snapshot) bool {
		if now.Topic("orders").Partitions[1].Leader == 2 {
			return true
		}
		out, _ := s.kafka.Tool(realkafka.ElectionCommand, "--bootstrap-server", s.kafka.Bootstrap()[0],
			"--election-type", "unclean", "--topic", "orders", "--partition", "1")
		t.Log(out)
		return false
	})
	s.awaitInSync()
	wait.Until(t, "only the records that broker 2 alone had are lost", func() bool {
		orders, _ := s.client.Offsets(t.Context(), "orders")
		payments, _ := s.client.Offsets(t.Context(), "payments")
		return len(orders) == 2 && orders[0].Latest == records && orders[1].Latest == 0 && payments[0].Latest == records
	})
	s.fill("orders", 2, bytes)
}
