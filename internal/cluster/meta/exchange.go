package meta

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// CopiesToEndMove is how many of a target of the same size must be in sync before the old replicas go. Min ISR
// counts only where one of those is in sync: otherwise their going stops no write.
func (p *PartitionRecord) CopiesToEndMove(going ...kafka.BrokerID) int {
	if !slices.ContainsFunc(going, p.InSync) {
		return min(2, p.TargetReplicas)
	}
	return min(max(p.MinISR, 2), p.TargetReplicas)
}

// IsExchanged reports whether a move has put an in-sync replica in the place of each that leaves, and enough of its target are
// in sync. It need not wait for the others: one on a full disk catches up only after some move has ended.
func (p *PartitionRecord) IsExchanged() bool {
	if !p.IsReassigning() || len(p.Adding) != len(p.Removing) || p.Regrow > 0 {
		return false
	}
	isBehind := func(id kafka.BrokerID) bool { return !p.InSync(id) }
	inSync := slices.DeleteFunc(slices.Clone(p.Target()), isBehind)
	return !slices.ContainsFunc(p.Adding, isBehind) && len(inSync) >= p.CopiesToEndMove(p.Removing...)
}
