package archives

import (
	"context"
	"fmt"
	"strings"
	"time"

	"holdfast/internal/cli/connect"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// pollPausePerPartition is the pause between status polls, for each partition being restored. Every poll makes the
// brokers go over all partitions of the restore, so large restores are polled less often.
const pollPausePerPartition = time.Millisecond

// restoreResult is the JSON or YAML output of `archive restore`.
type restoreResult struct {
	restore.Plan
	// Restore is the last status of the restore, or nil if the command did not wait.
	Restore *archivecall.RestoreStatus `json:"restore,omitzero"`
}

// restoreWait is the state of a command that waits for a restore to end, including the status from the last poll.
type restoreWait struct {
	plan    restore.Plan
	watcher restore.Watcher

	outline archivecall.Summary
	seen    archivecall.RestoreStatus
	stage   restore.Stage
}

func (o *restoreRun) follow(ctx context.Context, c restore.Cluster, plan restore.Plan) error {
	f := &restoreWait{plan: plan, watcher: restore.Watcher{Clock: o.Clock, Number: plan.Number}}
	err := connect.Follow(ctx, o.App, connect.NoTimeout, func(ctx context.Context) (connect.Progress, error) { return f.poll(ctx, c) })
	if err != nil {
		again := "run the command again"
		if o.time != "" { // A relative --time may select a different restore point when the command is run again.
			again += " with --point " + plan.Point.Point + " in place of --time"
		}
		return connect.IfUnfinished(err, fmt.Sprintf("Restore %d goes on in the cluster, and deleting its topics cancels it.\n"+
			"To follow it, see `holdfast archive status`, or %s.", plan.Number, again))
	}
	return display.CmpOr(o.Show(restoreResult{plan, &f.seen}, func(p *page, _ bool) { f.write(p, o.request) }), f.failure())
}

func (f *restoreWait) poll(ctx context.Context, c restore.Cluster) (connect.Progress, error) {
	s, err := c.Status(ctx)
	if err != nil {
		return connect.Progress{}, err
	}
	f.outline = s.Summary
	if f.seen, f.stage, err = f.watcher.Observe(s); err != nil || f.stage > restore.Running {
		return connect.Progress{}, err
	}
	progress := connect.Progress{Waits: fmt.Sprintf("restore %d runs", f.plan.Number)}
	if f.stage == restore.Unseen {
		return progress, nil
	}
	progress.Figures, progress.Pause = copiedText(f.seen), time.Duration(f.seen.Partitions)*pollPausePerPartition
	if left := f.plan.SecondsLeft(f.seen); left > 0 {
		progress.Figures += ", " + units.Estimate(left) + " left"
	}
	if f.seen.SkippedOffsets > 0 {
		progress.Figures += ", " + units.Plural(f.seen.SkippedOffsets, "offset") + " given up"
	}
	for _, t := range restore.Errors(f.seen) {
		if f.seen.SkipsDamage && t.Cause.IsDamage() { // The operator has already decided about damage.
			progress.Waits = t.Text
			break
		}
		// Every new partition waits briefly for a leader, so a short wait is not reported as a problem.
		if t.Cause != archivecall.Retriable || f.seen.Stopped >= ops.WaitNoticeDelay {
			progress.Waits = fmt.Sprintf("%s. %s", t.Text, archivestatus.Fix(t.Cause))
			break
		}
	}
	return progress, nil
}

func (f *restoreWait) failure() error {
	n := f.plan.Number
	switch f.stage {
	case restore.Damaged:
		if why := archivestatus.ExpiryOf(f.seen); why != nil {
			return failure.WithFix(fmt.Errorf("restore %d cannot end: %s", n, display.Clean(why.Text)), "%s", archivestatus.ExpiryFix(n))
		}
		var lines []string
		for _, e := range restore.Damage(f.seen) {
			lines = append(lines, display.Clean(e.Text))
		}
		return failure.WithFix(fmt.Errorf("restore %d cannot end:\n%s", n, strings.Join(lines[:min(len(lines), display.SomeShown)], "\n")),
			"The other partitions go on, and its topics take no writes. Choose one:\n"+
				"- Put the object back, as from an older version in the bucket. The restore goes on by itself.\n"+
				"- Delete the topics that have stopped, and restore them from another point that `holdfast archive verify --point "+
				"POINT` passes. The other topics then open.\n"+
				"- `%s` gives up the damaged records, copies the others, and opens the topics.",
			shell.Holdfast("archive finish", fmt.Sprint(n)))
	case restore.CutShort:
		return failure.WithFix(fmt.Errorf("restore %d was cut short, so its topics lack records", n), "`holdfast loss list` names them.")
	case restore.Cancelled:
		return fmt.Errorf("restore %d was cancelled: its topics were deleted", n)
	}
	return nil
}

func (f *restoreWait) write(p *page, asked restore.Request) {
	writeRestoreNotes(p, f.seen)
	if f.stage != restore.Restored {
		return
	}
	p.Line("Restore %d is done: %s restored and open for writes, with the offsets of %s.",
		f.seen.Number, units.Plural(f.seen.Topics, "topic"),
		units.Plural(f.seen.Groups, "group"))
	p.Line("Retention by age and compaction wait for %s, so that consumers can catch up.", units.Duration(f.plan.Hold(f.seen)))
	p.Line("Lowering a topic's retention.ms or delete.retention.ms ends that wait, even if records are still unread.")
	suggestCheck(p, f.plan)
	switch {
	case f.plan.Attached() > 0:
		f.writeAttached(p)
	// No advice on backups is needed after a restore without --all, on the cluster that owns the archive, or in a
	// restore drill (no archive.url).
	case !asked.Options.All || f.outline.Ownership == meta.Owner.String() || f.outline.URL == "":
	case asked.Choice.Store != "":
		p.Line("This cluster makes no backups yet. `holdfast archive init` begins them.")
	default:
		p.Line("This cluster makes no backups yet. If the old one is gone for good, go on with its archive: `%s`.",
			shell.Holdfast("archive claim").With("--archive", f.plan.Archive))
		p.Line("If it still runs, as in a drill, leave its archive alone; `holdfast archive init --beside` begins another.")
	}
}

// writeAttached explains on what the attached topics depend, and how to end that dependence.
func (f *restoreWait) writeAttached(p *page) {
	p.Line("The records of %s were not read: they stay in archive %s. `holdfast archive verify` checks them.",
		units.Plural(f.plan.Attached(), "tiered topic"), f.plan.Archive)
	p.Line("This cluster makes no backups and evicts nothing yet. If the old one is gone for good, go on with its archive: `%s`.",
		shell.Holdfast("archive claim").With("--archive", f.plan.Archive))
	p.Line("If it still runs, as in a drill, leave its archive alone. The attached records are readable until the point expires.")
}
