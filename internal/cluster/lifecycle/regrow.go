package lifecycle

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// canRegrow reports whether a partition of a cluster that was founded anew can get another
// of its copies back now.
func canRegrow(image *meta.Image) bool {
	live := 0
	for _, b := range image.Hosts() {
		if b.IsLive() {
			live++
		}
	}
	for _, p := range image.Reshaping() {
		if p.Regrow > 0 && p.Leader != kafka.NoBroker && !p.IsReassigning() && len(p.Replicas) < min(p.Regrow, live) {
			return true
		}
	}
	return false
}
