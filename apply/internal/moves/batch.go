package moves

import (
	"ballast/apply/event"
	"ballast/apply/internal/step"
	"ballast/internal/lists"
	"ballast/planner/plans"
)

var _ step.Batcher = (*Reassign)(nil)

// DescribeBatch implements step.Batcher. It returns the bytes that the batch copies, and the gates that apply to at
// least one of its moves.
func (k *Reassign) DescribeBatch(tasks []*step.Task) (batch event.Batch) {
	var passed []string
	for _, t := range tasks {
		m := k.byTask[t]
		passed = append(passed, k.gatesThatApply(m)...)
		if receivers := m.newReceivers(); len(receivers) > 0 {
			batch.Bytes += k.space.sizeOf(m.Partition()) * int64(len(receivers))
		}
	}
	// List each gate once, in the order of GatesBeforeMoves.
	isPassed := lists.Set(passed)
	batch.Gates = lists.Filter(plans.GatesBeforeMoves, func(gate string) bool { return isPassed[gate] })
	return batch
}

// gatesThatApply returns the gates that have something to check for a move. Only these gates are shown as passed. For
// example, the user must not be told that the disk space was checked if the brokers do not report their free space.
//
// The gates do not record what they have checked. So the conditions here must match those of the gates, which are in
// Health.MoveGate and spaceGuard.chooseLogDirs.
func (k *Reassign) gatesThatApply(m *move) (gates []string) {
	if k.health.NeedsSync(k.actualMove(m)) {
		gates = append(gates, plans.GateInSync)
	}
	receivers := m.newReceivers()
	if len(receivers) == 0 {
		return gates // The other gates check only the brokers that start to receive a copy.
	}
	gates = append(gates, plans.GateBrokersAlive)
	if k.space.knowsFreeSpace(receivers) {
		gates = append(gates, plans.GateDiskSpace)
	}
	return gates
}
