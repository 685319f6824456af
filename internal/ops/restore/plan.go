package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/copying/backup"
	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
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

// Plan changes nothing. It waits for the brokers that it needs: a new cluster answers before the last one has started.
func (c Cluster) Plan(ctx context.Context, r Request) (Plan, error) {
	began, absent := c.Conn.Clock.Now(), c.absent(ctx) // first: one that comes while the plan is made is not in it
	planned, err := c.restore(ctx, r, true)
	for told := false; err == nil && absent.hinder(planned) && c.Conn.Clock.Since(began) < AwayMax; told = true {
		if !told {
			c.Tell(fmt.Sprintf("waiting: only %d of %d brokers run", absent.live, absent.all))
		}
		if !clock.Wait(ctx, c.Conn.Clock, pauseLast/2, nil) {
			return Plan{}, ctx.Err()
		}
		absent = c.absent(ctx)
		planned, err = c.restore(ctx, r, true)
	}
	if err != nil {
		return Plan{}, err
	}
	var needed int64
	for _, t := range planned.Topics {
		needed += t.Bytes * int64(t.Replicas)
	}
	return Plan{planned, ops.RoomFor(ctx, c.Conn, needed)}, nil
}

// absence counts brokers.
type absence struct{ live, all int }

// absent is zero where the cluster does not tell. The plan then says what is in the way.
func (c Cluster) absent(ctx context.Context) (a absence) {
	ctx, cancel := context.WithTimeout(ctx, ops.AnswerMax)
	defer cancel()
	members, _ := ops.Members(ctx, c.Conn)
	for _, m := range members {
		hasCome := m.Address != ""
		if m.Broker || !hasCome {
			a.all++
		}
		if m.Broker && hasCome && !m.Fenced {
			a.live++
		}
	}
	return a
}

// hinder reports whether a plan is refused, and has more replicas than only the live brokers can take.
func (a absence) hinder(p backup.Plan) bool {
	lacksBrokers := func(t backup.Planned) bool { return a.live < t.Replicas && t.Replicas <= a.all }
	return len(p.Obstacles) > 0 && slices.ContainsFunc(p.Topics, lacksBrokers)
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
