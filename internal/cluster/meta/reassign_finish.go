package meta

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// InSyncToFinish returns how many target replicas must be in sync before a reassignment that keeps the replication
// factor may remove the replicas in `going`. Min ISR applies only if one of those is in sync; otherwise removing
// them cannot block writes.
func (p *PartitionRecord) InSyncToFinish(going ...kafka.BrokerID) int {
	if !slices.ContainsFunc(going, p.InSync) {
		return min(2, p.TargetReplicas)
	}
	return min(max(p.MinISR, 2), p.TargetReplicas)
}

// IsExchanged reports whether a reassignment has an in-sync replacement for each replica that it removes, and
// enough target replicas are in sync. The reassignment need not wait for the other target replicas, because a
// replica on a full disk may catch up only after some reassignment has finished.
func (p *PartitionRecord) IsExchanged() bool {
	if !p.IsReassigning() || len(p.Adding) != len(p.Removing) || p.Regrow > 0 {
		return false
	}
	isBehind := func(id kafka.BrokerID) bool { return !p.InSync(id) }
	inSync := slices.DeleteFunc(slices.Clone(p.Target()), isBehind)
	return !slices.ContainsFunc(p.Adding, isBehind) && len(inSync) >= p.InSyncToFinish(p.Removing...)
}
