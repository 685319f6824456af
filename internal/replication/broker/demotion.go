package broker

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/replication/isr"
)

// demotion is what the leader of a partition has to know of a demoted replica; nil: it has none. A move keeps that replica
// in the ISR, because it ends only when its target is in sync.
func demotion(image *meta.Image, state meta.Partition) *isr.Demotion {
	d := image.Demoted()
	if d != nil && state.HasReplica(d.Broker) {
		return &isr.Demotion{Broker: d.Broker, Going: d.Going, Kept: state.IsReassigning() || isSecondRack(image, state, d)}
	}
	for _, id := range state.Replicas {
		// It may be as slow as it was, and would never be near enough to join as others do.
		if image.DemotionOf(id).Rank == meta.PromotedByHand && !state.InSync(id) {
			return &isr.Demotion{Broker: id, Kept: true}
		}
	}
	return nil
}

// isSecondRack reports whether the rest of the ISR is in one rack, and the demoted broker in another. The only copy at a
// distant site is slow for being distant.
func isSecondRack(image *meta.Image, state meta.Partition, d *meta.Demotion) bool {
	var racks []string
	for _, id := range state.ISR {
		if b := image.Broker(id); b != nil && id != d.Broker && !slices.Contains(d.Going, id) {
			racks = append(racks, b.Rack)
		}
	}
	racks = slices.Compact(racks)
	return len(racks) == 1 && racks[0] != image.Broker(d.Broker).Rack
}
