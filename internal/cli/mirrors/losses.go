package mirrors

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
)

const lossesLong = `These are the offsets that the mirrors lack, or may lack. They are stored with the topics, and stay
when they are accepted or saved, and when the link is removed.`

// lossesResult is the JSON or YAML output of `mirror losses` and `mirror accept`.
type lossesResult struct {
	Link   string            `json:"link"`
	Result string            `json:"result,omitzero"` // "accepted", "would-accept" or "unchanged"
	Losses []mirrorcall.Loss `json:"losses"`
}

func lossesCommand(a *connect.App) *cobra.Command {
	o := &run{App: a}
	cmd := &cobra.Command{Use: "losses LINK", Short: "List the offsets that were skipped, not checked, or written late", Long: lossesLong,
		Args: command.ArgRange(0, 1), Example: "  holdfast mirror losses old\n  holdfast mirror losses old --topics orders -O json"}
	o.topicsFlag(cmd, "only the topics that match this regular expression")
	o.setHandler(cmd, nil, func(ctx context.Context, l cutover.Link) error {
		list, err := l.Losses(ctx, o.topics)
		if err != nil {
			return err
		}
		return a.Show(lossesResult{Link: l.Name, Losses: list}, func(p *page, _ bool) {
			if writeLosses(p, list); len(list) == 0 {
				p.Line("No loss is stored for these topics.")
			}
		})
	})
	return cmd
}

// writeLosses writes a table of all lost offset ranges, followed by an explanation of each cause.
func writeLosses(p *page, list []mirrorcall.Loss) {
	var rows [][]any
	var causes []mirrorcall.LossCause
	for _, x := range list {
		rows = append(rows, []any{x.Topic, fmt.Sprint(x.Partition), mirrorstatus.Offsets(x), fmt.Sprint(x.Offsets), string(x.Cause),
			string(x.State),
			time.UnixMilli(int64(x.At)).UTC().Format(time.RFC3339)})
		if !slices.Contains(causes, x.Cause) {
			causes = append(causes, x.Cause)
		}
	}
	p.Grid([]any{"TOPIC", "PARTITION", "OFFSETS", "COUNT", "CAUSE", "STATE", "NOTICED"}, rows)
	for _, cause := range causes {
		isOpen := slices.ContainsFunc(list, func(x mirrorcall.Loss) bool { return x.Cause == cause && x.IsOpen() })
		if cause.IsAtSource() && !isOpen {
			p.Line("%s: the source had records there which the promotion did not bring; none is left to save.", cause)
		} else {
			p.Line("%s: %s.", cause, mirrorstatus.Meaning(cause))
		}
	}
}

const acceptLong = `Accept the offset ranges that "mirror losses" lists as open. Their warnings end, and they stay
listed.

A mirror keeps records that it could not check, which may be the only copy. Once they are accepted, it
deletes what its source has deleted, so first save what you need of them. Late records that are
accepted are no longer saved by "mirror save".`

var acceptable = []mirrorcall.LossCause{mirrorcall.Skipped, mirrorcall.Unchecked, mirrorcall.Tombstones, mirrorcall.LateWrites,
	mirrorcall.Recreated, mirrorcall.Deleted, mirrorcall.Uncertain}

func acceptCommand(a *connect.App) *cobra.Command {
	o, cause := &run{App: a}, ""
	cmd := &cobra.Command{Use: "accept LINK", Short: "Accept what the mirrors have lost, and release unchecked records", Long: acceptLong,
		Args:    command.ArgRange(0, 1),
		Example: "  holdfast mirror accept old --dry-run\n  holdfast mirror accept old --topics orders --cause skipped"}
	o.topicsFlag(cmd, "only the topics that match this regular expression")
	cmd.Flags().StringVar(&cause, "cause", "", "only the ranges of this cause, such as skipped, unchecked or late")
	o.planFlags(cmd)
	o.setHandler(cmd, func([]string) error {
		if cmd.Flags().Changed("cause") && !slices.Contains(acceptable, mirrorcall.LossCause(cause)) {
			return failure.Usagef("--cause %q: expected one of %v", cause, acceptable)
		}
		return nil
	}, func(ctx context.Context, l cutover.Link) error { return o.accept(ctx, l, mirrorcall.LossCause(cause)) })
	return cmd
}

func (r *run) accept(ctx context.Context, l cutover.Link, cause mirrorcall.LossCause) error {
	list, err := l.Losses(ctx, r.topics)
	if err != nil {
		return err
	}
	list = slices.DeleteFunc(list, func(x mirrorcall.Loss) bool { return !x.IsOpen() || cause != "" && x.Cause != cause })
	write := func(p *page, _ bool) { writeLosses(p, list) }
	switch {
	case len(list) == 0:
		return r.Show(lossesResult{l.Name, "unchanged", list},
			func(p *page, _ bool) { p.Line("no such range is open; %s", nothingChanged) })
	case r.dryRun:
		defer r.Talk(nothingChanged)
		return r.Show(lossesResult{l.Name, "would-accept", list}, write)
	}
	if err := r.Preview(r.yes, write); err != nil {
		return err
	}
	if err := r.Confirm(r.yes, acceptQuestion(list, r.Target)); err != nil {
		return err
	}
	if err := l.Accept(ctx, list); err != nil {
		return err
	}
	return r.Show(lossesResult{l.Name, "accepted", list}, func(p *page, _ bool) { p.Line("%s accepted", units.Plural(len(list), "range")) })
}

func acceptQuestion(list []mirrorcall.Loss, target any) string {
	text := fmt.Sprintf("This accepts %s on %v.", units.Plural(len(list), "range"), target)
	if slices.ContainsFunc(list, func(x mirrorcall.Loss) bool { return x.Cause == mirrorcall.Unchecked }) {
		text += " The unchecked records are then deleted, and may be the only copy."
	}
	if slices.ContainsFunc(list, func(x mirrorcall.Loss) bool { return x.Cause.IsAtSource() }) {
		text += " The late records are then never saved."
	}
	return text
}
