package archives

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

const pointLong = `The point has every record that was committed when the command began, except in partitions that it
names as incomplete.

Exit status: 0 the point is complete, 10 it is not, 1 none was made in time.`

// defaultPointTimeout is the default of --timeout. It covers a restore point that is already in progress and the
// next one, each of which may wait for one archive interval.
const defaultPointTimeout = 35 * time.Minute

// pointRun holds the flags and state of one run of `archive point`.
type pointRun struct {
	run
	timeout time.Duration

	after kafka.Timestamp // after is the cluster's time at the first request for a restore point.
	made  *archive.Head
}

func pointCommand(a *connect.App) *cobra.Command {
	o := &pointRun{run: run{App: a}}
	cmd := &cobra.Command{Use: "point", Short: "Make a restore point now, and wait until it is complete", Long: pointLong,
		Args:    command.ArgRange(0, 0),
		Example: "  holdfast archive point\n  holdfast archive point --timeout 2h     the first one of a large cluster"}
	cmd.Flags().DurationVar(&o.timeout, "timeout", defaultPointTimeout, "how long to wait")
	return o.setHandler(cmd, func(cmd *cobra.Command, _ []string) error {
		if o.timeout <= 0 {
			return failure.Usagef("--timeout %s: expected a time such as 10m", o.timeout)
		}
		return o.withCluster(cmd, o.make)
	})
}

func (o *pointRun) make(ctx context.Context, c restore.Cluster) error {
	err := connect.Follow(ctx, o.App, o.timeout, func(ctx context.Context) (connect.Progress, error) { return o.poll(ctx, c) })
	if err != nil {
		return connect.IfUnfinished(err, "The cluster goes on with the point. `holdfast archive status` shows what it waits for.")
	}
	result := struct {
		Point      archive.Head                 `json:"point"`
		Incomplete []archivecall.PartitionError `json:"incomplete,omitzero"`
	}{Point: *o.made}
	if o.made.Incomplete > 0 {
		contents, err := restore.Show(ctx, c, archivecall.Choice{Point: o.made.Point}, nil)
		if err != nil {
			return fmt.Errorf("point %s has %s; ask which: %w", o.made.Point, units.Plural(o.made.Incomplete, "incomplete partition"), err)
		}
		result.Incomplete = contents.Incomplete()
	}
	err = o.Show(result, func(p *page, wide bool) { writeNewPoint(p, result.Point, result.Incomplete, wide) })
	if !o.made.IsComplete() {
		return display.CmpOr(err, command.Exit(command.ExitBad))
	}
	return err
}

func (o *pointRun) poll(ctx context.Context, c restore.Cluster) (connect.Progress, error) {
	a, err := c.Try(ctx, archivecall.Call{Kind: archivecall.Point, After: o.after})
	if err != nil {
		return connect.Progress{}, err
	}
	if o.after == 0 {
		o.after = a.After
	}
	if o.made = a.Point; o.made != nil {
		return connect.Progress{}, nil
	}
	s, err := c.Status(ctx)
	return pointProgress(s), err
}

// pointProgress describes what the next restore point is waiting for.
func pointProgress(s archivecall.Status) connect.Progress {
	progress, backlog := connect.Progress{Waits: "the point is being made"}, int64(0)
	for _, w := range s.Brokers {
		if backlog += w.Backlog; w.StoreError != nil {
			progress.Waits = fmt.Sprintf("broker %d: %s. %s", w.Broker, w.StoreError, archivestatus.Fix(w.StoreError.Cause))
		}
	}
	w := s.Watch
	if w == nil {
		return progress
	}
	if w.PointError != nil {
		progress.Waits = fmt.Sprintf("%s. %s", w.PointError, archivestatus.Fix(w.PointError.Cause))
	}
	if len(w.WaitsFor) > 0 {
		progress.Figures = fmt.Sprintf("about %s to upload; it waits for %s, first %s", units.Size(backlog),
			units.Plural(w.Waiting, "partition"), restore.PartitionErrorText(w.WaitsFor[0]))
	}
	return progress
}

func writeNewPoint(p *page, h archive.Head, incomplete []archivecall.PartitionError, wide bool) {
	what := fmt.Sprintf("%s, %s, %s", units.Plural(h.Topics, "topic"), units.Plural(h.Groups, "group"), units.Size(h.Bytes))
	if h.IsComplete() {
		p.Line("Point %s is complete: %s.", h.Point, what)
		return
	}
	p.Line("Point %s is stored, but not complete: %s.", h.Point, what)
	writeNotes(p, "incomplete", incomplete, wide)
	writeStaleOffsets(p, h)
	p.Line("%s", archivestatus.Fix(archivecall.Incomplete))
}
