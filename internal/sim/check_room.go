package sim

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// cramped are the followers whose disks were down to twice their reserve when they sent their last fetch to this process. The
// world keeps it beside what the fetches say.
type cramped map[kafka.BrokerID]bool

// isCramped goes by the broker's last look at its disk.
func (n *node) isCramped() bool {
	free, total := n.dir.Space()
	return total > 0 && free < 2*reserveBytes
}

// leavesRoom is told of a leader that has stored a producer's batch. Where groups are named, the last room of every in-sync
// replica is for their commits.
func (c *checker) leavesRoom(r *replica) {
	n, groups := r.n, r.p.Config().Groups
	if groups != "" && (n.isCramped() || slices.ContainsFunc(r.inSync, func(id kafka.BrokerID) bool { return n.cramped[id] })) {
		c.w.find("NO ROOM: %s waits for %q and takes a batch, though it knows that a disk of %v is down to twice its reserve",
			r, groups, r.inSync)
	}
}
