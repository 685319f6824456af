package quorum

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
)

const (
	// foundersWait is for how long after the founding new partitions wait for the founders. All of them have just
	// answered, so they usually need less than a second.
	foundersWait = 5 * time.Second
	foundersPoll = 20 * time.Millisecond
)

// awaitFounders delays a command that places partitions until all founders of a new cluster are live. Otherwise the
// first broker to be unfenced would get every partition, and remain its preferred leader.
func (q *Quorum) awaitFounders(ctx context.Context, command controller.Command) {
	if !controller.PlacesPartitions(command) {
		return
	}
	isStarting := func(f Voter) bool {
		b := q.Image().Broker(f.Node)
		return b != nil && !b.IsLive()
	}
	for slices.ContainsFunc(q.o.Founders, isStarting) && q.o.Env.Clock.Since(q.opened) < foundersWait && ctx.Err() == nil &&
		!q.closing.Load() && q.Err() == nil {
		q.pause(ctx, foundersPoll)
	}
}
