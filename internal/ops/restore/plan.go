package restore

import (
	"context"
	"errors"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/copying/backup"
	"holdfast/internal/ops"
)

// Request is a restore as somebody asks for it.
type Request struct {
	Choice backup.Choice
	Topics []string
	Wish   backup.Wish
}

// Plan is what the cluster would do, and whether that fits on its disks.
type Plan struct {
	backup.Plan
	Room ops.Room `json:"room"`
}

// Bytes is the size of one copy.
func (p Plan) Bytes() (n int64) {
	for _, t := range p.Topics {
		n += t.Bytes
	}
	return n
}

// Offsets counts those of all partitions.
func (p Plan) Offsets() (n int64) {
	for _, t := range p.Topics {
		n += t.Offsets
	}
	return n
}

// Hold is how long retention by age and compaction wait after a restore that has ended.
func (p Plan) Hold(r backup.Restoration) time.Duration {
	return max(controller.ForcedHold, time.Duration(r.Ended-p.Point.Began)*time.Millisecond)
}

// Plan changes nothing.
func (c Cluster) Plan(ctx context.Context, r Request) (Plan, error) {
	planned, err := c.restore(ctx, r, true)
	if err != nil {
		return Plan{}, err
	}
	var needed int64
	for _, t := range planned.Topics {
		needed += t.Bytes * int64(t.Replicas)
	}
	return Plan{planned, ops.RoomFor(ctx, c.Conn, needed)}, nil
}

// Begin carries a plan out, with the point that it has shown. With obstacles in the result, nothing was done.
func (c Cluster) Begin(ctx context.Context, r Request, shown Plan) (Plan, error) {
	r.Choice = backup.Choice{Store: r.Choice.Store, Archive: shown.Archive, Point: shown.Point.Point}
	begun, err := c.restore(ctx, r, false)
	return Plan{begun, shown.Room}, err
}

func (c Cluster) restore(ctx context.Context, r Request, dryRun bool) (backup.Plan, error) {
	a, err := c.Call(ctx, backup.Call{Kind: backup.Restore, Choice: r.Choice, Topics: r.Topics, Restore: r.Wish, DryRun: dryRun})
	switch {
	case err != nil:
		return backup.Plan{}, err
	case a.Plan == nil:
		return backup.Plan{}, errors.New("the broker has answered without a plan")
	}
	return *a.Plan, nil
}
