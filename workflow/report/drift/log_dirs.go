package drift

import (
	"fmt"
	"slices"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// These are the kinds of differences in the log dirs of a broker.
const (
	// FailedLogDir means that a log dir is offline. That counts as drift until a block declares the log dir
	// drained or dead, and its replicas are rebuilt.
	FailedLogDir Kind = "failed_log_dir"
	// LogDirMove means that replicas belong in other log dirs of the same broker.
	LogDirMove Kind = "log_dir"
)

// addLogDirs adds the failed log dirs, and the plan's moves between log dirs. It also lists the brokers that get
// metrics per log dir, in r.withLogDirs.
func (r *Report) addLogDirs(p *plans.Plan, s *state.Snapshot, d *config.Desired) {
	offlineReplicas := map[state.BrokerID]int{}
	for _, partition := range s.Partitions {
		for _, id := range partition.Offline {
			offlineReplicas[id]++
		}
	}
	moves := map[state.BrokerID]int{}
	for _, m := range p.LogDirMoves {
		// Moves that only even out the load are reported separately: see the function imbalance.
		if m.Cause != plans.BalanceAddress {
			moves[m.Broker]++
		}
	}
	for _, b := range s.Brokers {
		hasFailedDir := slices.ContainsFunc(b.LogDirs, func(dir state.LogDir) bool { return dir.Offline })
		if len(b.LogDirs) > 1 || hasFailedDir {
			r.withLogDirs = append(r.withLogDirs, b)
		}
		for _, dir := range b.LogDirs {
			if !dir.Offline {
				continue
			}
			detail := fmt.Sprintf("log dir %q of broker %d has failed, and the broker has %s",
				dir.Path, b.ID, phrase.Count(offlineReplicas[b.ID], "offline replica"))
			item := Item{Kind: FailedLogDir, Broker: &b.ID, Name: dir.Path, Detail: detail}
			declared := d.DeclaredBroker(b.ID).LogDirs.At(dir.Path)
			if hasRecovered(declared, offlineReplicas[b.ID]) {
				r.Transient = append(r.Transient, item) // The report lists the log dir, but not as drift.
			} else {
				r.Durable = append(r.Durable, item)
			}
		}
		if n := moves[b.ID]; n > 0 {
			detail := fmt.Sprintf("broker %d has %s to move between its log dirs", b.ID, phrase.Count(n, "replica"))
			targets := []string{plans.BrokerAddress(b.ID).Target()}
			r.Durable = append(r.Durable, Item{Kind: LogDirMove, Broker: &b.ID, Count: n, Detail: detail, targets: targets})
		}
	}
}

// hasRecovered reports whether the cluster has recovered from the failure of a log dir: its block declares it drained
// or dead, and its replicas are rebuilt. Kafka reports an offline replica with its broker, but without its log dir.
// So the replicas count as rebuilt only once the whole broker has no offline replica.
func hasRecovered(declared config.LogDir, offlineReplicasOfBroker int) bool {
	return declared.Empties() && offlineReplicasOfBroker == 0
}
