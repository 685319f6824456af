package mirrors

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
)

const offsetsLong = `Show the groups that have read further in mirrors than they have at the source. If you abandon the
migration, the source needs these offsets, or the groups repeat records there. It changes nothing.

It also reads mirrors that were deleted, for as long as the cluster keeps those. --export prints the
offsets of one group for "holdfast group seek --from-file", which works with Kafka, too.`

func offsetsCommand(a *connect.App) *cobra.Command {
	o, group := &run{App: a}, ""
	cmd := &cobra.Command{Use: "offsets LINK", Short: "Show the offsets that the source needs if the migration is abandoned",
		Long:    offsetsLong,
		Args:    command.ArgRange(0, 1),
		Example: "  holdfast mirror offsets old\n  holdfast mirror offsets old --export billing > billing.csv"}
	o.topicsFlag(cmd, "only the topics that match this regular expression")
	cmd.Flags().StringVar(&group, "export", "", "print the offsets of this group as TOPIC,PARTITION,OFFSET lines")
	o.setHandler(cmd, nil, func(ctx context.Context, l cutover.Link) error {
		leads, err := l.Leads(ctx, o.topics)
		switch {
		case err != nil:
			return err
		case cmd.Flags().Changed("export"):
			return o.export(group, leads)
		}
		return o.Show(leads, func(p *page, _ bool) { writeGroupsAhead(p, leads) })
	})
	return cmd
}

func writeGroupsAhead(p *page, leads []cutover.Lead) {
	if len(leads) == 0 {
		p.Line("No group has read further in a mirror than at the source.")
		return
	}
	var rows [][]any
	var running []string
	for _, x := range leads {
		there := "-"
		if x.Source >= 0 {
			there = fmt.Sprint(x.Source)
		}
		rows = append(rows, []any{x.Group, x.Topic, fmt.Sprint(x.Partition), fmt.Sprint(x.Here), there})
		if x.Running {
			running = append(running, x.Group)
		}
	}
	p.Grid([]any{"GROUP", "TOPIC", "PARTITION", "HERE", "SOURCE"}, rows)
	for _, x := range leads {
		if x.Unverified {
			p.Line("%s", notExportedText(x))
		}
	}
	if len(running) > 0 {
		p.Line("warning: these groups have members here, and read on: %s", display.SomeNames(slices.Compact(running)))
	}
	p.Line("To set them at the source, write each group to a file with --export GROUP, and give that to `group seek --from-file`.")
}

func notExportedText(x cutover.Lead) string {
	return fmt.Sprintf("warning: group %s: %s-%d is not exported, because the source may have other records than the group has read here",
		x.Group, x.Topic, x.Partition)
}

func (r *run) export(group string, leads []cutover.Lead) error {
	leads = slices.DeleteFunc(leads, func(x cutover.Lead) bool { return x.Group != group })
	switch {
	case len(leads) == 0:
		return failure.WithFix(fmt.Errorf("group %q has not read further in a mirror than at the source", group),
			"Without --export, the command lists the groups that have.")
	case leads[0].Running:
		return failure.WithFix(fmt.Errorf("group %q has members here, and reads on", group), "Stop its consumers first.")
	}
	for _, x := range leads {
		if x.Unverified {
			r.Say("%s", notExportedText(x))
		}
	}
	leads = slices.DeleteFunc(leads, func(x cutover.Lead) bool { return x.Unverified })
	return r.Show(leads, func(p *page, _ bool) {
		for _, x := range leads {
			p.Line("%s,%d,%d", x.Topic, x.Partition, x.Here)
		}
	})
}
