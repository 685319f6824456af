package overview

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/serving/report"
)

const reassignmentsEvery = 4 * time.Second

// reassignSummary is the overview's summary line for partition reassignments.
type reassignSummary struct {
	Running, Planned, Stuck int
	BytesLeft               int64
	Estimate                string
}

// currentReassignments summarises the partition reassignments in progress. It returns nil if there are none or if
// their state is unknown; the Moves page shows the reason.
func currentReassignments(r *console.Request) *reassignSummary {
	m, err := console.CachedIfReady(r, "", reassignmentsEvery, func(ctx context.Context) (*reassignSummary, error) {
		// The controller's status makes every broker report on every replica, so first check on the local broker
		// whether any reassignment exists.
		list, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, r.Conn.Client.SeedBrokers()[0])
		if err != nil || len(list.Topics) == 0 {
			return nil, err
		}
		s, err := report.MovesRoute.Read(ctx, r.Reports())
		if err != nil || s.RunningCount+s.PlannedCount == 0 {
			return nil, err
		}
		return &reassignSummary{s.RunningCount, s.PlannedCount, s.StuckCount, s.BytesLeft, ops.TimeLeft(s)}, nil
	})
	if err != nil {
		return nil
	}
	return m
}
