package archives

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

const finishLong = `End a restore that cannot complete, and open its topics for writes. "loss list" keeps a note of
the records that they lack.

If a missing or corrupt object has stopped the restore, only the records of damaged objects are given up.
The restore copies all other records to their offsets, and the command waits for that. An object that
is denied or keeps failing may be intact, so the restore stops at it unless you give --include-failing.
That flag also covers the objects that the restore meets later. Repeat the command if a broker restarts.

Otherwise, or with --now, the restore ends at once. Each partition keeps the records that were restored so
far. The point's later records are missing, and new records get offsets after them.

"archive status" shows the number of the restore, and why it does not go on.`

func finishCommand(a *connect.App) *cobra.Command {
	o := &run{App: a}
	cmd := &cobra.Command{Use: "finish NUMBER", Short: "Open the topics of a stuck restore, without what is missing", Long: finishLong,
		Args: command.ArgRange(1, 1), Example: "  holdfast archive finish 3 --dry-run"}
	o.planFlags(cmd)
	now := cmd.Flags().Bool("now", false, "end at once, and give up the intact records that are not copied yet, too")
	includeFailing := cmd.Flags().Bool("include-failing", false, "also give up objects that cannot be read, but may be intact")
	return o.setHandler(cmd, func(cmd *cobra.Command, args []string) error {
		number, err := parseNumber(args[0])
		if err != nil {
			return err
		}
		return o.withCluster(cmd, func(ctx context.Context, c restore.Cluster) error {
			if !*now && !*includeFailing && !o.dryRun {
				status, err := c.Status(ctx)
				if err = cmp.Or(err, restore.RefuseFailing(status, number)); err != nil {
					return err
				}
			}
			return o.finish(ctx, c, number, *now, *includeFailing)
		})
	})
}

// finishResult is the JSON or YAML output of `archive finish`.
type finishResult struct {
	Number  int64                        `json:"number"`
	Lacking []archivecall.PartitionError `json:"lacking"`
	// Total sums up the missing data of all partitions, including those that do not fit into the list Lacking.
	Total archivecall.Shortfall `json:"total"`
}

func newFinishResult(number int64, a archivecall.Reply) finishResult {
	return finishResult{Number: number, Lacking: append([]archivecall.PartitionError{}, a.Lacking...), Total: a.Shortfall}
}

func (f finishResult) write(p *page, _ bool) {
	if f.Total.GoesOn {
		writeNotes(p, "to do", f.Lacking, true)
		p.Line("Of the %s in %s, the restore gives up only those of damaged objects, and copies the others.",
			units.Plural(f.Total.Offsets, "offset"), units.Plural(f.Total.Partitions, "partition"))
		return
	}
	writeNotes(p, "missing", f.Lacking, true)
	if more := f.Total.Partitions - len(f.Lacking); more > 0 {
		p.Line("missing: records of %s more", units.Plural(more, "partition"))
	}
	switch {
	case f.Total.ReadError != "":
		p.Line("The point cannot be read, so its ends are not known, and no group gets its offsets: %s", f.Total.ReadError)
	case f.Total.Partitions > 0:
		p.Line("In all, %s in %s. Every other partition is copied.", units.Plural(f.Total.Offsets, "offset"),
			units.Plural(f.Total.Partitions, "partition"))
	case len(f.Lacking) == 0:
		p.Line("Every partition is copied.")
	}
}

func (r *run) finish(ctx context.Context, c restore.Cluster, number int64, now, includeFailing bool) error {
	plan, err := c.Call(ctx, archivecall.Call{Kind: archivecall.Finish, Number: number, DryRun: true, SkipDamage: !now})
	if err != nil {
		return err
	}
	shown := newFinishResult(number, plan)
	how := "as they are"
	if plan.Shortfall.GoesOn {
		how = "without the records of damaged objects"
	}
	agreed, err := r.confirmPlan(shown, shown.write,
		fmt.Sprintf("This opens the topics of restore %d on %s %s, and cannot be taken back.", number, r.Target, how))
	if !agreed {
		return err
	}
	a, err := c.Call(ctx, archivecall.Call{Kind: archivecall.Finish, Number: number, SkipDamage: plan.Shortfall.GoesOn,
		IncludeFailing: includeFailing})
	if err != nil {
		return err
	}
	if a.Shortfall.GoesOn {
		return r.awaitFinished(ctx, c, number, includeFailing)
	}
	return r.Show(newFinishResult(number, a), func(p *page, _ bool) {
		p.Line("Restore %d has ended, and its topics are open for writes. `holdfast loss list` names what they lack.", number)
	})
}

// awaitFinished waits until a restore that skips damaged objects has ended, and shows what the restore has given up.
func (r *run) awaitFinished(ctx context.Context, c restore.Cluster, number int64, includeFailing bool) error {
	f := &restoreWait{watcher: restore.Watcher{Clock: r.Clock, Number: number, KeepsFailing: !includeFailing}}
	f.plan.Number = number
	atOnce := fmt.Sprintf("`%s` ends it at once, without all that is not copied yet.",
		shell.Holdfast("archive finish", fmt.Sprint(number)).With("--now"))
	err := connect.Follow(ctx, r.App, connect.NoTimeout, func(ctx context.Context) (connect.Progress, error) { return f.poll(ctx, c) })
	switch {
	case err != nil:
		return connect.IfUnfinished(err, fmt.Sprintf("Restore %d goes on in the cluster, and ends by itself. %s", number, atOnce))
	case f.stage == restore.Damaged && restore.FailingError(f.seen) != nil:
		return restore.FailingError(f.seen)
	case f.stage == restore.Damaged:
		return failure.WithFix(fmt.Errorf("restore %d cannot go on: %s", number, display.Clean(restore.Damage(f.seen)[0].Text)), "%s",
			atOnce)
	case f.stage == restore.Cancelled:
		return f.failure()
	}
	result := finishResult{Number: number, Lacking: append([]archivecall.PartitionError{}, f.seen.Skipped...),
		Total: archivecall.Shortfall{Partitions: f.seen.SkippedPartitions, Offsets: f.seen.SkippedOffsets}}
	return r.Show(result, func(p *page, _ bool) {
		writeRestoreNotes(p, f.seen)
		if f.stage == restore.Restored {
			p.Line("Restore %d has copied every record after all, and its topics are open for writes.", number)
			return
		}
		p.Line("Restore %d has ended, and its topics are open for writes. `holdfast loss list` names what they lack.", number)
	})
}
