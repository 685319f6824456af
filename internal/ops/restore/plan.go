package restore

import (
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
	"holdfast/internal/serving/report"
)

// Request is a user's request for a restore: the restore point, the topics and the options.
type Request struct {
	Choice  archivecall.Choice
	Topics  []string
	Options archivecall.RestoreOptions
}

// Plan describes what a restore would do, and whether the data fits on the cluster's disks.
type Plan struct {
	archivecall.Plan
	Room ops.DiskSpace `json:"room"`
}

// Bytes returns the total size of the topics to copy, counting one replica of each partition.
func (p Plan) Bytes() (n int64) {
	for _, t := range p.Topics {
		if !t.Attached {
			n += t.Bytes
		}
	}
	return n
}

// Offsets returns the total number of offsets in all partitions to copy.
func (p Plan) Offsets() (n int64) {
	for _, t := range p.Topics {
		if !t.Attached {
			n += t.Offsets
		}
	}
	return n
}

// Attached returns the number of planned topics whose records stay in the store.
func (p Plan) Attached() (n int) {
	for _, t := range p.Topics {
		if t.Attached {
			n++
		}
	}
	return n
}

// Missing returns the skipped topics that the cluster still lacks after the restore.
func (p Plan) Missing() []archivecall.SkippedTopic {
	return slices.DeleteFunc(slices.Clone(p.Skipped), func(t archivecall.SkippedTopic) bool { return !t.IsMissing })
}

// Hold returns how long time-based retention and compaction stay suspended on the restored topics after the restore
// `r` has ended.
func (p Plan) Hold(r archivecall.RestoreStatus) time.Duration {
	return max(controller.ForcedHold, time.Duration(r.Ended-p.Point.Began)*time.Millisecond)
}

// Plan runs the restore as a dry run. If the plan has obstacles while brokers are still starting, Plan retries for
// up to RetryTimeout, because a new cluster replies before all its initial brokers have joined.
func (c Cluster) Plan(ctx context.Context, r Request) (Plan, error) {
	for began, tries := c.Conn.Clock.Now(), 0; ; tries++ {
		// Check this before planning, because a broker that joins during the planning is not in the plan.
		isStarting := c.isStarting(ctx)
		planned, err := c.restore(ctx, r, true)
		if err != nil {
			return Plan{}, err
		}
		if !isStarting || len(planned.Obstacles) == 0 || c.Conn.Clock.Since(began) >= RetryTimeout {
			return Plan{planned, ops.DiskSpaceFor(ctx, c.Conn, neededBy(planned))}, nil
		}
		if tries == 0 {
			c.OnRetry("waiting: not all brokers of the new cluster have started")
		}
		if !clock.Wait(ctx, c.Conn.Clock, time.Second, nil) {
			return Plan{}, ctx.Err()
		}
	}
}

// isStarting reports whether some members of the cluster have not started yet. It returns false if the cluster does
// not reply; the plan then reports any obstacle.
func (c Cluster) isStarting(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, ops.RequestTimeout)
	defer cancel()
	members, _ := ops.Members(ctx, c.Conn)
	return slices.ContainsFunc(members, func(m report.Member) bool { return m.Address == "" })
}

func neededBy(p archivecall.Plan) (bytes int64) {
	for _, t := range p.Topics {
		if !t.Attached && !t.Evicts {
			bytes += t.Bytes * int64(t.Replicas)
		}
	}
	return bytes
}

// Begin starts the restore, from the same restore point as the plan `shown`. If the result has obstacles, nothing
// was done.
func (c Cluster) Begin(ctx context.Context, r Request, shown Plan) (Plan, error) {
	r.Choice = archivecall.Choice{Store: r.Choice.Store, Archive: shown.Archive, Point: shown.Point.Point, TopicID: r.Choice.TopicID}
	begun, err := c.restore(ctx, r, false)
	added := slices.DeleteFunc(begun.Warnings, func(text string) bool { return slices.Contains(shown.Warnings, text) })
	// Keep the warnings and same-name topics that only the dry run's search for the restore point produced.
	begun.Warnings, begun.SameName = slices.Concat(shown.Warnings, added), shown.SameName
	return Plan{begun, shown.Room}, err
}

func (c Cluster) restore(ctx context.Context, r Request, dryRun bool) (archivecall.Plan, error) {
	a, err := c.Call(ctx, archivecall.Call{Kind: archivecall.Restore, Choice: r.Choice, Topics: r.Topics, Restore: r.Options,
		DryRun: dryRun})
	switch {
	case err != nil:
		return archivecall.Plan{}, err
	case a.Plan == nil:
		return archivecall.Plan{}, errors.New("the broker has answered without a plan")
	}
	return *a.Plan, nil
}
