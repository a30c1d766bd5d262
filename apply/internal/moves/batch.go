package moves

import (
	"ballast/apply/event"
	"ballast/apply/internal/step"
	"ballast/internal/lists"
	"ballast/planner/plans"
)

var _ step.Batcher = (*Reassign)(nil)

// DescribeBatch implements step.Batcher. It lists only the gates that have really checked a move of the batch.
// For example, it leaves out the disk space gate if the brokers do not report their free space.
func (k *Reassign) DescribeBatch(tasks []*step.Task) (batch event.Batch) {
	checked := map[string]bool{}
	for _, t := range tasks {
		m := k.byTask[t]
		if k.health.NeedsSync(k.submitted(m)) {
			checked[plans.GateInSync] = true
		}
		if receivers := m.newReceivers(); len(receivers) > 0 {
			batch.Bytes += k.space.sizeOf(m.Partition()) * int64(len(receivers))
			checked[plans.GateBrokersAlive] = true
			if k.space.knowsFreeSpace(receivers) {
				checked[plans.GateDiskSpace] = true
			}
		}
	}
	batch.Gates = lists.Filter(plans.GatesBeforeMoves, func(g string) bool { return checked[g] })
	return batch
}
