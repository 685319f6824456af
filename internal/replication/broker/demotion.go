package broker

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/replication/isr"
)

// demotion returns what a partition's leader needs to know about a replica on a demoted (slow or unreachable)
// broker, or nil if there is no such replica. During a reassignment the replica is kept in the ISR, because the
// reassignment completes only when all target replicas are in sync.
func demotion(image *meta.Image, state meta.Partition) *isr.Demotion {
	d := image.Demoted()
	if d != nil && state.HasReplica(d.Broker) {
		return &isr.Demotion{Broker: d.Broker, Departing: d.Departing, Kept: state.IsReassigning() || isSecondRack(image, state, d)}
	}
	for _, id := range state.Replicas {
		// A broker whose demotion an operator has ended may still be slow, and might never catch up closely enough
		// to join the ISR by the usual rule.
		if image.DemotionOf(id).Rank == meta.PromotedByHand && !state.InSync(id) {
			return &isr.Demotion{Broker: id, Kept: true}
		}
	}
	return nil
}

// isSecondRack reports whether the rest of the ISR is in one rack and the demoted broker is in another. The only
// replica at a remote site is expected to be slow because of the distance.
func isSecondRack(image *meta.Image, state meta.Partition, d *meta.Demotion) bool {
	var racks []string
	for _, id := range state.ISR {
		if b := image.Broker(id); b != nil && id != d.Broker && !slices.Contains(d.Departing, id) {
			racks = append(racks, b.Rack)
		}
	}
	slices.Sort(racks)
	racks = slices.Compact(racks)
	if len(racks) > 1 && racks[0] == "" { // A broker without a rack adds none.
		racks = racks[1:]
	}
	return len(racks) == 1 && racks[0] != image.Broker(d.Broker).Rack
}
