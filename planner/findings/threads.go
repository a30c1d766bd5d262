package findings

import (
	"fmt"

	"ballast/internal/phrase"
	"ballast/state"
)

// RestartDropsDefaults is the code of the finding about a thread count for which state.ThreadPoolSize.BreaksRestart is
// true.
const RestartDropsDefaults = "restart_drops_defaults"

// unsafeThreadCounts names the default thread counts that make brokers ignore all broker defaults after a restart.
func unsafeThreadCounts(c *cluster) (found []Finding) {
	entity := state.Entity{Block: state.BrokerDefaults.Block}
	for _, name := range state.ThreadCounts {
		brokers := c.snapshot.BrokersWhere(name, state.ThreadPoolSize.BreaksRestart)
		if len(brokers) == 0 {
			continue
		}
		summary := fmt.Sprintf("After a restart, %s would ignore all broker defaults", phrase.Brokers(brokers))
		hasRestarted := func(t state.ThreadPoolSize) bool { return t.BreaksRestart() && t.Running == t.Static }
		if restarted := c.snapshot.BrokersWhere(name, hasRestarted); len(restarted) > 0 {
			summary = fmt.Sprintf("No broker default is in effect on %s", phrase.Brokers(restarted))
		}
		threads := c.snapshot.Broker(brokers[0]).ThreadPools[name]
		safe := state.NearestThreads(threads.Static, threads.Default)
		next := safe
		if !c.snapshot.AllIgnoreDefault(name) {
			next = state.NearestThreads(threads.Default, safe)
		}
		how := fmt.Sprintf("Before any restart, set it to %d in broker_defaults, and apply that.", next)
		if c.config.ValueBlock(entity) == nil {
			how = fmt.Sprintf("Before any restart, run: kafka-configs --bootstrap-server HOST:PORT --alter "+
				"--broker-defaults --add-config %s=%d", name, next)
		}
		f := c.aboutValue(RestartDropsDefaults, entity, name, summary, joinSentences(
			fmt.Sprintf("The default of %s is %d, too far from the %d with which broker %d starts.",
				name, threads.Default, threads.Static, brokers[0]),
			"Kafka then also drops the default retention, which can delete records.",
			sentenceIf(next != safe, "It takes several steps to reach the safe count of %d.", safe),
			how))
		f.isImminent = true
		found = append(found, f)
	}
	return found
}
