package mirrors

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

const saveLong = `Append the records that only the source has to the promoted topics: those of a producer that was
forgotten, or of an old site that is back. They keep their partitions and their order, and get new
offsets. The command can be interrupted and repeated, and saves each record once.

Save an application's inputs or its results, not both: it reads the saved inputs, and would write the
results a second time. Choose with --topics, and give up the rest with "mirror accept".

In a compacted topic, a key that was written or deleted here since the promotion stays as it is. The
command refuses such a topic once compaction may have removed one of those tombstones.`

// saveResult is the JSON or YAML output of `mirror save`.
type saveResult struct {
	Link   string            `json:"link"`
	DryRun bool              `json:"dry_run,omitzero"`
	Ranges []cutover.Salvage `json:"ranges"`
	// Unseen lists the selected topics that a standby never copied, and whose records are not saved.
	Unseen cutover.Sample `json:"unseen,omitzero"`
}

func saveCommand(a *connect.App) *cobra.Command {
	o := &run{App: a}
	cmd := &cobra.Command{Use: "save LINK", Short: "Copy the records that the source took after the promotion", Long: saveLong,
		Args: command.ArgRange(0, 1), Example: "  holdfast mirror save old --dry-run\n  holdfast mirror save old --topics orders"}
	o.topicsFlag(cmd, "only the topics that match this regular expression")
	o.waitFlag(cmd, "how long to wait for a step that does not get on")
	o.planFlags(cmd)
	o.setHandler(cmd, nil, o.save)
	return cmd
}

func (r *run) save(ctx context.Context, l cutover.Link) error {
	status, err := l.AwaitLateCheck(ctx)
	if err != nil {
		return err
	}
	plan, err := l.PlanSalvageOf(ctx, status, r.topics)
	if err != nil {
		return err
	}
	all := saveResult{Link: l.Name, DryRun: r.dryRun, Ranges: plan, Unseen: cutover.Unseen(status, r.topics)}
	if err := r.saveRanges(ctx, l, all); err != nil || all.Unseen.Count == 0 {
		return err
	}
	return failure.WithFix(errors.New(cutover.UnseenText(all.Unseen)), "This command cannot save them. %s",
		cutover.UnseenFix(l.Name, all.Unseen))
}

func (r *run) saveRanges(ctx context.Context, l cutover.Link, all saveResult) error {
	plan := all.Ranges
	write := func(p *page, _ bool) { writeSalvagePlan(p, plan) }
	if slices.ContainsFunc(plan, func(s cutover.Salvage) bool { return s.Topic != plan[0].Topic }) {
		r.Say("warning: if one of these topics is made from another, save only one of the two with --topics, or the results come twice")
	}
	switch {
	case len(plan) == 0 && all.Unseen.Count > 0:
		return r.Show(all, func(*page, bool) {})
	case len(plan) == 0:
		return r.Show(all, func(p *page, _ bool) { p.Line("no late records are open in these topics; %s", nothingChanged) })
	case r.dryRun:
		defer r.Talk(nothingChanged)
		return display.CmpOr(r.Show(all, write), unsavedError(l.Name, plan))
	}
	if err := r.Preview(r.yes, write); err != nil {
		return err
	}
	if err := r.Confirm(r.yes, fmt.Sprintf("This appends these records on %s, where consumers will read them.", r.Target)); err != nil {
		return err
	}
	err := l.Save(ctx, plan)
	return display.CmpOr(display.CmpOr(r.Show(all, func(p *page, wide bool) { writeSalvages(p, plan, wide) }), err),
		unsavedError(l.Name, plan))
}

func writeSalvagePlan(p *page, plan []cutover.Salvage) {
	var rows [][]any
	for _, s := range plan {
		step := "save"
		switch {
		case s.Error != nil:
			step = "refused: " + s.Error.Text
		case s.Compacted:
			step = "save, but for keys that were written here since"
		}
		rows = append(rows, []any{s.Topic, fmt.Sprint(s.Partition), mirrorstatus.Offsets(s.Loss), step})
	}
	p.Grid([]any{"TOPIC", "PARTITION", "OFFSETS", "PLAN"}, rows)
}

func writeSalvages(p *page, done []cutover.Salvage, wide bool) {
	saved := 0
	for _, s := range done {
		place := mirrorstatus.PartitionOf(s.Loss)
		if saved += s.Saved; s.Present > 0 {
			p.Line("%s: %s here already", place, units.Plural(s.Present, "record"))
		}
		if n := len(s.Superseded); n > display.SomeShown && !wide {
			p.Line("%s: %s left out, whose keys have a newer state here: offsets %v and more; -O wide or json lists them", place,
				units.Plural(n, "record"), s.Superseded[:display.SomeShown])
		} else if n > 0 {
			p.Line("%s: %s left out, whose keys have a newer state here: offsets %v", place, units.Plural(n, "record"), s.Superseded)
		}
		if s.Uncertain > 0 {
			p.Line("%s: %s left out as uncertain: the source has rewound, and what was saved before is no longer here to compare", place,
				units.Plural(s.Uncertain, "offset"))
		}
		if s.Gone > 0 {
			p.Line("%s: the source no longer has %s of %s", place, units.Plural(s.Gone, "offset"), mirrorstatus.Offsets(s.Loss))
		}
		if s.Error != nil {
			p.Line("%s: not saved to its end: %s", place, s.Error.Text)
		}
	}
	p.Line("%s saved", units.Plural(saved, "record"))
}

// unsavedError returns an error for the first range of late records that was not saved completely, or nil if all
// were.
func unsavedError(link string, list []cutover.Salvage) error {
	i := slices.IndexFunc(list, func(s cutover.Salvage) bool { return s.Error != nil || s.Gone+s.Uncertain > 0 })
	switch {
	case i < 0:
		return nil
	case list[i].Error == nil && list[i].Gone == 0:
		return failure.WithFix(fmt.Errorf("%s: some late records may be new, and were not saved", mirrorstatus.PartitionOf(list[i].Loss)),
			"`%s` lists them as uncertain. Read them at the source, and copy what is new.", shell.Holdfast("mirror losses", link))
	case list[i].Error == nil:
		return failure.WithFix(fmt.Errorf("%s: the source has deleted or lost late records", mirrorstatus.PartitionOf(list[i].Loss)),
			"Tell their producers. `%s` then ends the warning.", shell.Holdfast("mirror accept", link).With("--cause",
				string(list[i].Cause)))
	}
	return failure.WithFix(fmt.Errorf("%s: %s", mirrorstatus.PartitionOf(list[i].Loss), display.Clean(list[i].Error.Text)),
		"%s. The command can be run again.", cutover.Fix(link, list[i].Error.Cause))
}
