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

// scoutPause is the time between two questions of a scout.
const scoutPause = time.Second

// scout finds the voters when all that this member knows of were replaced while it was away. It runs beside the pulls from the
// known voters, so that it never delays the first answer of one that was only down.
type scout struct {
	q *Quorum
	// unserved: the last pull from a known voter has failed, or that one knew no leader.
	unserved atomic.Bool
}

// search asks the other brokers in turn, until ctx ends.
func (x *scout) search(ctx context.Context) {
	o := x.q.o
	for turn := 0; o.Others != nil && clock.Wait(ctx, o.Env.Clock, clock.ToNext(o.Env.Clock, scoutPause), nil); turn++ {
		var s sight
		if !x.unserved.Load() || x.q.call(ctx, func(c *core) { s = c.sight() }) != nil || !s.needed {
			continue
		}
		others := slices.DeleteFunc(o.Others(), func(id kafka.BrokerID) bool { return id == o.Self || slices.Contains(s.voters, id) })
		if len(others) == 0 {
			continue
		}
		node := others[turn%len(others)]
		if err := x.ask(ctx, node, s); err != nil {
			o.Log.Debug("metadata was not pulled", "node", node, "error", err)
		}
	}
}

// ask takes metadata from a node only if that follows a leader who has no vote here. Otherwise two observers of one restored
// voter would vouch for it to each other (lineage.go).
func (x *scout) ask(ctx context.Context, node kafka.BrokerID, s sight) error {
	head, err := x.q.pullWhole(ctx, node, math.MaxInt64, pullPatienceMax) // a snapshot would not name the leader
	if err != nil || head.Leader() == kafka.NoBroker || slices.Contains(s.voters, head.Leader()) || head.Committed <= s.from {
		return err
	}
	_, _, err = x.q.pullFrom(ctx, node, s, origin{}, pullPatienceMax)
	return err
}
