package archives

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/units"
	"holdfast/internal/storage/objects"
)

const initLong = `First set archive.url in the file of every broker and controller: a directory that all of them have
mounted, s3://BUCKET/PREFIX, or azblob://CONTAINER/PREFIX. Each of them must be able to write and
read there.

From then on the cluster makes a restore point every 15 minutes. Running the command again only puts
the archive's marker or claim back, if the store has lost it. It refuses a store that has the archive of
another cluster: "archive claim" goes on with that one, and --beside begins a second one.`

const claimLong = `Make this cluster the owner of an archive, the only cluster that writes to it: after
"archive restore --all" into a new cluster, after "cluster recover", or when two clusters
have written to it.

The points in the store are kept, and expire in time. Every partition is uploaded anew, except the
evicted records of tiered topics. The former owner, if it still runs, stops its backups, so never claim
the archive of production in a drill. The claim needs --force if the owner has made a point since
this cluster was restored or recovered, or if this cluster lacks topics or records of the newest point.
On the owner, it only judges points of earlier owners that the store did not show at the first claim.`

const checkLong = `Have every broker and controller store, read, list and delete an object in the store of archive.url.
A bucket is also asked for lifecycle rules, which could delete what a restore point needs.
A store that does not delete gets a warning: backups go on there, and it grows.

Exit status: 0 all of them can use the store, 10 one cannot.`

func initCommand(a *connect.App) *cobra.Command {
	o, beside := &run{App: a}, false
	cmd := &cobra.Command{Use: "init", Short: "Begin backups to the store of archive.url", Long: initLong, Args: command.ArgRange(0, 0),
		Example: "  holdfast archive init\n  holdfast archive init --beside     the store has the archive of another cluster"}
	cmd.Flags().BoolVar(&beside, "beside", false, "begin a new archive in a store that has others")
	o.planFlags(cmd)
	_ = cmd.Flags().MarkHidden("yes") // --yes is hidden because init destroys nothing and so never asks for confirmation.
	return o.setClusterHandler(cmd, func(ctx context.Context, c restore.Cluster) error { return o.initArchive(ctx, c, beside) })
}

func (r *run) initArchive(ctx context.Context, c restore.Cluster, beside bool) error {
	a, err := c.Call(ctx, archivecall.Call{Kind: archivecall.Init, Beside: beside, DryRun: r.dryRun})
	if err != nil {
		return r.showFailedChecks(a, err)
	}
	if r.dryRun {
		defer r.Talk(nothingChanged)
		return r.Show(a, func(p *page, _ bool) { writeChecks(p, a.Checks) })
	}
	s, unknown := c.Status(ctx)
	return r.Show(a, func(p *page, _ bool) {
		writeChecks(p, a.Checks)
		writeRepaired(p, a)
		switch {
		case unknown != nil || s.Archive != a.Archive: // The broker that reported the status may have stale metadata.
			p.Line("This cluster has archive %s. `holdfast archive status` shows its restore points.", a.Archive)
		case s.Ownership != meta.Owner.String():
			p.Line("This cluster has archive %s, but makes no backups. `holdfast archive status` says why.", a.Archive)
		default:
			p.Line("Backups go to archive %s in %s: a restore point every %s, kept for %s.",
				a.Archive, s.URL, units.Duration(s.Interval), units.Duration(s.History))
			p.Line("`holdfast archive point` makes one now, and `holdfast archive status` shows the newest.")
		}
	})
}

func writeRepaired(p *page, a archivecall.Reply) {
	if len(a.Repaired) > 0 {
		p.Line("Put the archive's %s back. Look for what has deleted in the store, and run `holdfast archive verify`.",
			strings.Join(a.Repaired, " and "))
	}
}

// showFailedChecks prints each broker's result of the object store check, if there are any, and then returns err.
func (r *run) showFailedChecks(a archivecall.Reply, err error) error {
	if len(a.Checks) == 0 {
		return err
	}
	return display.CmpOr(r.Show(a, func(p *page, _ bool) { writeCheckTable(p, a.Checks) }), err)
}

func claimCommand(a *connect.App) *cobra.Command {
	o, call := &run{App: a}, archivecall.Call{Kind: archivecall.Claim}
	cmd := &cobra.Command{Use: "claim", Short: "Go on with the backups of an archive, in place of its owner", Long: claimLong,
		Args: command.ArgRange(0, 0), Example: "  holdfast archive claim --dry-run\n  holdfast archive claim"}
	cmd.Flags().StringVar(&call.Choice.Archive, "archive", "", "the id of the archive, if the store has several")
	cmd.Flags().BoolVar(&call.Force, "force", false,
		"although the owner still makes points, or this cluster lacks records of the archive, which then expire there")
	o.planFlags(cmd)
	return o.setClusterHandler(cmd, func(ctx context.Context, c restore.Cluster) error { return o.claim(ctx, c, call) })
}

func (r *run) claim(ctx context.Context, c restore.Cluster, call archivecall.Call) error {
	call.DryRun = true
	plan, err := c.Call(ctx, call)
	if err != nil {
		return r.showFailedChecks(plan, err)
	}
	effect := fmt.Sprintf("This makes %s the owner of archive %s.", r.Target, plan.Archive)
	if len(plan.Judged) > 0 {
		effect = fmt.Sprintf("This lets the points of earlier owners expire in archive %s.", plan.Archive)
	}
	agreed, err := r.confirmPlan(plan, func(p *page, wide bool) { r.writeClaim(p, plan, wide) }, effect)
	if !agreed {
		return err
	}
	call.DryRun, call.Choice.Archive = false, plan.Archive
	a, err := c.Call(ctx, call)
	if err != nil {
		return r.showFailedChecks(a, err)
	}
	return r.Show(a, func(p *page, _ bool) {
		if len(a.Judged) > 0 {
			p.Line("The points of earlier owners expire in time. If they are overdue, that is within an hour.")
			return
		}
		writeWarnings(p, a.Checks)
		writeRepaired(p, a)
		p.Line("This cluster owns archive %s. `holdfast archive point` returns when its first point is complete.", a.Archive)
	})
}

func (r *run) writeClaim(p *page, plan archivecall.Reply, wide bool) {
	if len(plan.Judged) > 0 {
		p.Line("This cluster owns archive %s already. Its claim has not judged: %s.", plan.Archive, strings.Join(plan.Judged, ", "))
		p.Line("Any records that only those points have are deleted for good when they expire.")
		writeNotes(p, "only in the backup", plan.Lacking, wide)
		return
	}
	writeChecks(p, plan.Checks)
	shown := plan.Points
	if !wide {
		shown = shown[max(0, len(shown)-display.SomeShown):]
	}
	p.Line("Archive %s has %s, which this cluster adopts.", plan.Archive, units.Plural(len(plan.Points)+plan.Earlier, "restore point"))
	if len(shown) < len(plan.Points) {
		p.Line("These are the newest; -O wide lists all.")
	}
	r.writePoints(p, shown, true)
	if plan.Conflict {
		p.Line("Two clusters have written to it. Stop the other one, or give it another archive.url.")
	}
	if len(plan.Lacking) > 0 {
		p.Line("warning: the newest point has records that new points will lack. They are deleted for good when these points expire.")
		p.Line("To keep them, first restore those topics from the newest point, with --as.")
		writeNotes(p, "only in the backup", plan.Lacking, wide)
	}
	if plan.Carried > 0 {
		p.Line("The records of %s stay in their objects, which this cluster takes over.", units.Plural(plan.Carried, "tiered partition"))
		p.Line("Every other partition is uploaded anew, so the store needs room for a second copy until these points expire.")
	} else {
		p.Line("Every partition is uploaded anew, so the store needs room for a second copy until these points expire.")
	}
	if plan.OwnerWarning != "" {
		p.Line("warning: %s.", plan.OwnerWarning)
	}
	p.Line("The former owner, if it still runs, stops its backups.")
}

func checkCommand(a *connect.App) *cobra.Command {
	o := &run{App: a}
	return o.setClusterHandler(&cobra.Command{Use: "check", Short: "Try the store from every broker", Long: checkLong,
		Args: command.ArgRange(0, 0), Example: "  holdfast archive check"}, o.check)
}

func (r *run) check(ctx context.Context, c restore.Cluster) error {
	a, err := c.Try(ctx, archivecall.Call{Kind: archivecall.Check})
	if len(a.Checks) == 0 && err != nil {
		return err
	}
	if slices.ContainsFunc(a.Checks, func(c archivecall.CheckResult) bool { return c.Error != nil }) {
		err = command.Exit(command.ExitBad)
	}
	return display.CmpOr(r.Show(a, func(p *page, _ bool) { writeChecks(p, a.Checks) }), err)
}

// writeChecks writes the table of object store checks, followed by one suggested fix for each distinct cause of
// failure.
func writeChecks(p *page, checks []archivecall.CheckResult) {
	writeCheckTable(p, checks)
	var causes []objects.Cause
	for _, c := range checks {
		if c.Error != nil && !slices.Contains(causes, c.Error.Cause) {
			causes = append(causes, c.Error.Cause)
			p.Line("%s: %s", c.Error.Cause, archivestatus.Fix(c.Error.Cause))
		}
	}
}

func writeCheckTable(p *page, checks []archivecall.CheckResult) {
	var rows [][]any
	for _, c := range checks {
		result := "ok"
		if c.Error != nil {
			result = fmt.Sprintf("%s: %s", c.Error.Cause, c.Error.Text)
		} else if c.URL == "" {
			result = "not asked"
		}
		rows = append(rows, []any{fmt.Sprint(c.Broker), display.Dash(c.URL), result})
	}
	p.Grid([]any{"BROKER", "STORE", "RESULT"}, rows)
	writeWarnings(p, checks)
}

func writeWarnings(p *page, checks []archivecall.CheckResult) {
	warned := map[string][]int32{}
	for _, c := range checks {
		for _, text := range c.Warnings {
			warned[text] = append(warned[text], int32(c.Broker))
		}
	}
	for _, text := range slices.Sorted(maps.Keys(warned)) {
		p.Line("warning: broker %s: %s", display.Joined(warned[text], ", "), text)
	}
}
