package overview

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/planner"
	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/serving/admin"
)

const movingEvery = 4 * time.Second

// moving is the line about moves.
type moving struct {
	Running, Planned, Stuck int
	BytesLeft               int64
	Estimate                string
}

// movingNow is nil while nothing moves, or that is not known: the page of moves says why.
func movingNow(r *console.Request) *moving {
	m, err := console.CachedIfReady(r, "", movingEvery, func(ctx context.Context) (*moving, error) {
		// A plan has every broker report on every replica. This broker alone knows whether that is worth it.
		list, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, r.Conn.Client.SeedBrokers()[0])
		if err != nil || len(list.Topics) == 0 {
			return nil, err
		}
		s, err := console.Planned[planner.Status](ctx, r, admin.MovesRoute)
		if err != nil || s.RunningCount+s.PlannedCount == 0 {
			return nil, err
		}
		return &moving{s.RunningCount, s.PlannedCount, s.StuckCount, s.BytesLeft, ops.TimeLeft(s)}, nil
	})
	if err != nil {
		return nil
	}
	return m
}
