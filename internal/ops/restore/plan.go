package restore

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/serving/admin"
)

// Request is a restore as somebody asks for it.
type Request struct {
	Choice archivecall.Choice
	Topics []string
	Wish   archivecall.Wish
}

// Plan is what the cluster would do, and whether that fits on its disks.
type Plan struct {
	archivecall.Plan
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
func (p Plan) Hold(r archivecall.Restoration) time.Duration {
	return max(controller.ForcedHold, time.Duration(r.Ended-p.Point.Began)*time.Millisecond)
}

// Plan changes nothing. It waits for the brokers that it needs: a new cluster answers before all of its founders have come.
func (c Cluster) Plan(ctx context.Context, r Request) (Plan, error) {
	for began, tries := c.Conn.Clock.Now(), 0; ; tries++ {
		isStarting := c.isStarting(ctx) // first: a broker that comes while the plan is made is not in it
		planned, err := c.restore(ctx, r, true)
		if err != nil {
			return Plan{}, err
		}
		if !isStarting || len(planned.Obstacles) == 0 || c.Conn.Clock.Since(began) >= AwayMax {
			return Plan{planned, ops.RoomFor(ctx, c.Conn, neededBy(planned))}, nil
		}
		if tries == 0 {
			c.Tell("waiting: not all brokers of the new cluster have started")
		}
		if !clock.Wait(ctx, c.Conn.Clock, time.Second, nil) {
			return Plan{}, ctx.Err()
		}
	}
}

// isStarting is false where the cluster does not tell. The plan then says what is in the way.
func (c Cluster) isStarting(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, ops.AnswerMax)
	defer cancel()
	members, _ := ops.Members(ctx, c.Conn)
	return slices.ContainsFunc(members, func(m admin.Member) bool { return m.Address == "" })
}

func neededBy(p archivecall.Plan) (bytes int64) {
	for _, t := range p.Topics {
		bytes += t.Bytes * int64(t.Replicas)
	}
	return bytes
}

// Begin carries a plan out, with the point that it has shown. With obstacles in the result, nothing was done.
func (c Cluster) Begin(ctx context.Context, r Request, shown Plan) (Plan, error) {
	r.Choice = archivecall.Choice{Store: r.Choice.Store, Archive: shown.Archive, Point: shown.Point.Point, TopicID: r.Choice.TopicID}
	begun, err := c.restore(ctx, r, false)
	added := slices.DeleteFunc(begun.Warnings, func(text string) bool { return slices.Contains(shown.Warnings, text) })
	begun.Warnings, begun.Namesakes = slices.Concat(shown.Warnings, added), shown.Namesakes // of the search for the point
	return Plan{begun, shown.Room}, err
}

func (c Cluster) restore(ctx context.Context, r Request, dryRun bool) (archivecall.Plan, error) {
	a, err := c.Call(ctx, archivecall.Call{Kind: archivecall.Restore, Choice: r.Choice, Topics: r.Topics, Restore: r.Wish, DryRun: dryRun})
	switch {
	case err != nil:
		return archivecall.Plan{}, err
	case a.Plan == nil:
		return archivecall.Plan{}, errors.New("the broker has answered without a plan")
	}
	return *a.Plan, r.checkHeeded(*a.Plan)
}

// checkHeeded notices a broker of an older version, which ignores what it does not know.
func (r Request) checkHeeded(p archivecall.Plan) error {
	isOther := func(t archivecall.Planned) bool { return t.ID != cmp.Or(r.Choice.TopicID, t.ID) }
	if slices.ContainsFunc(p.Topics, isOther) || r.Wish.Throttle != nil && *r.Wish.Throttle != p.Throttle {
		return failure.WithFix(errors.New("the broker runs an older version, whose restores know neither ids nor a throttle"),
			"Upgrade the cluster, or leave out --id and --throttle.")
	}
	return nil
}
