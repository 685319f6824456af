package quorum

import (
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// discoveryInterval is the time between two requests of voterDiscovery.
const discoveryInterval = time.Second

// voterDiscovery finds the current voters if all voters that this member knows were replaced while it was down. It
// runs alongside the pulls from the known voters, so it never delays the first reply of a voter that was merely
// down.
type voterDiscovery struct {
	q *Quorum
	// unserved is true if the last pull from a known voter failed, or if that voter knew no leader.
	unserved atomic.Bool
}

// search polls the other brokers in turn while no known voter serves this member. It runs until ctx ends.
func (x *voterDiscovery) search(ctx context.Context) {
	o := x.q.o
	for turn := 0; o.Others != nil && clock.Wait(ctx, o.Env.Clock, clock.ToNext(o.Env.Clock, discoveryInterval), nil); turn++ {
		var s sight
		if !x.unserved.Load() || x.q.call(ctx, func(c *core) { s = c.sight() }) != nil || !s.needed {
			continue
		}
		others := slices.DeleteFunc(o.Others(), func(id kafka.BrokerID) bool { return id == o.Self || slices.Contains(s.voters, id) })
		if len(others) == 0 {
			continue
		}
		node := others[turn%len(others)]
		if err := x.tryNode(ctx, node, s); err != nil {
			o.Log.Debug("metadata was not pulled", "node", node, "error", err)
		}
	}
}

// tryNode pulls metadata from the node only if the node follows a leader that this member does not know as a voter.
// Otherwise two observers of a voter that was restored from a backup would confirm its log to each other
// (fork_check.go).
func (x *voterDiscovery) tryNode(ctx context.Context, node kafka.BrokerID, s sight) error {
	// Pull beyond the log end, because a reply with a snapshot would not name the leader.
	head, err := x.q.pullWhole(ctx, node, math.MaxInt64, pullTimeoutMax)
	if err != nil || head.Leader() == kafka.NoBroker || slices.Contains(s.voters, head.Leader()) || head.Committed <= s.from {
		return err
	}
	_, _, err = x.q.pullFrom(ctx, node, s, pullSource{}, pullTimeoutMax)
	return err
}
