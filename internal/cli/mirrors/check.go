package mirrors

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
)

const checkLong = `The command checks the connection and its permissions, topic names that are taken, settings that are
not copied, disk space and groups. It also lists missing users, ACLs and quotas, users who may read
in only one of the clusters, and broker defaults that differ. It changes nothing. -O wide also lists
the topics.

--print-access prints the source's ACLs and quotas as a file for "holdfast user apply" instead.
Passwords cannot be read there: add password_file to the users who log in with one.

Exit status: 0, or 10 if there is a problem, such as an ACL that denies and that the file lacks.`

func checkCommand(a *connect.App) *cobra.Command {
	o, printAccess := &run{App: a}, false
	cmd := &cobra.Command{Use: "check LINK", Short: "Check whether the source can be migrated to this cluster", Long: checkLong,
		Args: command.ArgRange(0, 1), Example: "  holdfast mirror check old\n  holdfast mirror check old --print-access > users.yaml"}
	o.topicsFlag(cmd, "only the topics that match this regular expression")
	cmd.Flags().BoolVar(&printAccess, "print-access", false, "print the source's ACLs and quotas as a file for 'user apply'")
	cmd.MarkFlagsMutuallyExclusive("topics", "print-access")
	cmd.MarkFlagsMutuallyExclusive("exclude", "print-access")
	o.setHandler(cmd, nil, func(ctx context.Context, l cutover.Link) error {
		if printAccess {
			return o.printAccess(ctx, l)
		}
		return o.check(ctx, l)
	})
	return cmd
}

func (r *run) check(ctx context.Context, l cutover.Link) error {
	report, err := l.Check(ctx, r.topics)
	if err != nil {
		return err
	}
	if err := r.Show(report, func(p *page, wide bool) { writeReport(p, report, wide) }); err != nil {
		return err
	}
	if report.Count(finding.Problem) > 0 {
		return command.Exit(command.ExitBad)
	}
	return nil
}

func writeReport(p *page, report cutover.Report, wide bool) {
	if wide {
		writeMirrorTopics(p, report.Topics)
	}
	for _, f := range report.Findings {
		head := fmt.Sprintf("%-8s %s: %s", cutover.LevelText(f.Severity), f.Subject, f.Text)
		switch {
		case len(f.Names) == 0:
			p.Line("%s", head)
		case wide:
			p.Line("%s: %s", head, strings.Join(f.Names, ", "))
		default:
			p.Line("%s: %s", head, display.SomeNames(f.Names))
		}
		if f.Fix != "" {
			p.Line("%8s %s.", "", f.Fix)
		}
	}
	p.Line("%s, %s.", units.Plural(report.Count(finding.Problem), "problem"), units.Plural(report.Count(finding.Warning), "warning"))
}

func (r *run) printAccess(ctx context.Context, l cutover.Link) error {
	export, err := l.ExportAccess(ctx)
	if err != nil {
		return err
	}
	if r.IsText() {
		r.Format = command.FormatYAML
	}
	if err := r.Print(command.Listing{Value: export.File}); err != nil {
		return err
	}
	if len(export.File.Users)+len(export.File.Quotas) == 0 {
		r.Say("the source has no user, ACL or quota; there is nothing to apply")
	}
	if len(export.Passwords) > 0 {
		r.Say("passwords cannot be read at the source; add password_file for %s", display.SomeNames(export.Passwords))
	}
	for _, text := range export.NotExported {
		r.Say("warning: not in the file: %s", text)
	}
	if export.WidensAccess {
		r.Say("error: the file lacks an ACL that denies, so somebody may do more here than at the source")
		return command.Exit(command.ExitBad)
	}
	return nil
}
