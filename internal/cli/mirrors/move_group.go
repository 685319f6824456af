package mirrors

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
)

const moveGroupLong = `Stop the consumers, run the command, and start them with the address of this cluster. They go on in
the mirrors, with their groups' settings, and skip or repeat no record.

A group must have no members in either cluster. Offsets are only raised, so the command cannot
rewind a group that has migrated already. "mirror promote" migrates the remaining groups.`

func moveGroupCommand(a *connect.App) *cobra.Command {
	o := &run{App: a, argsAfterLink: command.Unlimited}
	var names []string
	cmd := &cobra.Command{Use: "move-group GROUP... --link LINK", Short: "Copy the offsets of groups, so that consumers can migrate first",
		Long: moveGroupLong, Args: command.ArgRange(1, command.Unlimited), Example: "  holdfast mirror move-group billing --link old"}
	o.waitFlag(cmd, "how long to wait until the mirrors have what the groups have read")
	o.planFlags(cmd)
	o.setHandler(cmd, func(args []string) error {
		if names = args; slices.Contains(names, "") {
			return failure.Usagef("the name of a group is empty")
		}
		return nil
	}, func(ctx context.Context, l cutover.Link) error { return o.moveGroups(ctx, l, names) })
	_ = cmd.MarkFlagRequired("link")
	return cmd
}

func (r *run) moveGroups(ctx context.Context, l cutover.Link, names []string) error {
	moves, err := l.PlanGroups(ctx, names)
	if err != nil {
		return err
	}
	write := func(p *page, wide bool) { writeMoves(p, moves, wide) }
	movable := func() int {
		return len(slices.DeleteFunc(slices.Clone(moves), func(m cutover.GroupMigration) bool { return m.Error != nil }))
	}
	if r.dryRun || movable() == 0 || movable() < len(moves) {
		defer r.Talk(nothingChanged)
		return display.CmpOr(r.Show(moves, write), r.failedMoves(moves))
	}
	if err := r.Preview(r.yes, write); err != nil {
		return err
	}
	isNew := slices.ContainsFunc(moves, func(m cutover.GroupMigration) bool { return m.Raised > 0 })
	if err := r.Confirm(r.yes || !isNew, fmt.Sprintf("This commits these offsets on %s.", r.Target)); err != nil {
		return err
	}
	planned := moves
	if moves, err = l.MigrateGroups(ctx, planned); err != nil {
		return err
	}
	return display.CmpOr(r.Show(moves, func(p *page, _ bool) {
		writeChanges(p, moves, planned)
		if movable() > 0 {
			p.Line("%s moved. Start the consumers with the address of this cluster.", units.Plural(movable(), "group"))
		}
	}), r.failedMoves(moves))
}

func (r *run) failedMoves(moves []cutover.GroupMigration) (err error) {
	for _, m := range moves {
		if m.Error != nil {
			r.Say("error: group %s: %s", m.Group, m.Error.Text)
			err = command.Exit(command.ExitFailed)
		}
	}
	return err
}

func writeMoves(p *page, moves []cutover.GroupMigration, wide bool) {
	moves = slices.DeleteFunc(slices.Clone(moves), func(m cutover.GroupMigration) bool { return m.Error != nil })
	var rows, offsets [][]any
	for _, m := range moves {
		rows = append(rows, []any{m.Group, fmt.Sprint(len(m.Offsets)), fmt.Sprint(m.Raised)})
		for _, x := range m.Offsets {
			offsets = append(offsets, []any{m.Group, x.Topic, fmt.Sprint(x.Partition), fmt.Sprint(x.Offset)})
		}
	}
	p.Grid([]any{"GROUP", "OFFSETS", "TO UPDATE"}, rows)
	if wide {
		p.Grid([]any{"GROUP", "TOPIC", "PARTITION", "OFFSET"}, offsets)
	}
	for _, m := range moves {
		var higher []string
		for _, x := range m.Higher {
			higher = append(higher, fmt.Sprintf("%s-%d at %d", x.Topic, x.Partition, x.Offset))
		}
		if len(higher) > 0 {
			p.Line("group %s is further here, and stays there: %s", m.Group, display.SomeNames(higher))
			p.Line("  That is right if its consumers have migrated. If it was set back at the source, do the same here with `group seek`.")
		}
		if len(higher) > 0 && len(m.Offsets) > 0 && m.Offsets[0].Share {
			p.Line("  If its workers began here without the source's offset, at \"latest\", they have skipped the jobs in between.")
		}
		if len(m.Left) > 0 {
			p.Line("warning: group %s also has offsets in what is not copied: %s", m.Group, display.SomeNames(m.Left))
		}
		writeRedeliveriesFromSource(p, m.Redelivery)
	}
	writeChanges(p, moves, nil)
}

// writeChanges writes a line for every adjusted group offset, without a limit, and for changed group settings. It
// omits changes that the plan `shown` has already displayed.
func writeChanges(p *page, moves, shown []cutover.GroupMigration) {
	said := map[string]cutover.GroupMigration{}
	for _, m := range shown {
		said[m.Group] = m
	}
	for _, m := range moves {
		for _, c := range m.Changes {
			if m.Error == nil && !slices.Contains(said[m.Group].Changes, c) {
				p.Line("group %s: %s", m.Group, c)
			}
		}
		if m.Error == nil && m.Settings != nil && !reflect.DeepEqual(m.Settings, said[m.Group].Settings) {
			writeSettings(p, *m.Settings)
		}
	}
}

func writeSettings(p *page, list ...mirrorcall.SettingsResult) {
	for _, settled := range list {
		var set []string
		for _, key := range slices.Sorted(maps.Keys(settled.Set)) {
			set = append(set, key+"="+settled.Set[key])
		}
		if len(set) > 0 {
			p.Line("group %s gets the settings %s", settled.Group, strings.Join(set, " "))
		}
		if len(settled.RetentionTopics) > 0 {
			p.Line("group %s is named in retention.groups of %s, as at the source", settled.Group,
				display.SomeNames(settled.RetentionTopics))
		}
		if len(settled.Subscribed) > 0 {
			p.Line("group %s gets no offset in %s, and will read that from its start here", settled.Group,
				display.SomeNames(settled.Subscribed))
		}
		for _, why := range settled.NotCopied {
			p.Line("warning: group %s: %s", settled.Group, why.Text)
		}
	}
}
