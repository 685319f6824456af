package mirrors

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// linkResult is the JSON or YAML output of `mirror throttle` and `mirror remove`.
type linkResult struct {
	Link     string `json:"link"`
	Result   string `json:"result"` // Result is "throttled", "removed", "unchanged", or "would-..." in a dry run.
	Throttle *int64 `json:"throttle,omitzero"`
	// Unmirrored lists the source topics that have no mirror here when the link is removed.
	Unmirrored cutover.Sample `json:"unmirrored,omitzero"`
}

func throttleCommand(a *connect.App) *cobra.Command {
	o, rate := &run{App: a, argsAfterLink: 1}, int64(0)
	cmd := &cobra.Command{Use: "throttle LINK RATE", Short: "Limit the bytes a second that each broker copies for a link",
		Args: command.ArgRange(1, 2), Example: "  holdfast mirror throttle old 50MiB\n  holdfast mirror throttle old none"}
	o.planFlags(cmd)
	o.setHandler(cmd, func(args []string) (err error) {
		rate, err = command.ParseRate(args[0])
		return err
	}, func(ctx context.Context, l cutover.Link) error {
		status, err := l.Status(ctx)
		result, verb := linkResult{Link: l.Name, Result: "would-throttle", Throttle: &rate}, "would be"
		if err == nil && !o.dryRun { // No confirmation is requested, because a throttle is easy to change back.
			result.Result, verb, err = "throttled", "is", l.Throttle(ctx, rate)
		}
		if err != nil {
			return err
		}
		return a.Show(result, func(p *page, _ bool) {
			p.Line("link %s: the throttle %s %s (before: %s)", l.Name, verb, command.RateText(rate), command.RateText(status.Throttle))
		})
	})
	return cmd
}

const removeLong = `All mirrors of the link must be promoted or deleted. The topics stay. From then on nobody notices a
producer that still writes to the source, so keep the link until that is shut down. It also ends
"mirror move-back" and "mirror save" for the promoted topics.

Afterwards, take the mirror.link settings out of the brokers' files.`

func removeCommand(a *connect.App) *cobra.Command {
	o := &run{App: a}
	cmd := &cobra.Command{Use: "remove LINK", Short: "End a link after its promotion", Long: removeLong, Args: command.ArgRange(0, 1),
		Example: "  holdfast mirror remove old"}
	o.planFlags(cmd)
	o.setHandler(cmd, nil, o.remove)
	return cmd
}

func (r *run) remove(ctx context.Context, l cutover.Link) error {
	var left cutover.Sample
	done := func(result, text string) error {
		return r.Show(linkResult{Link: l.Name, Result: result, Unmirrored: left}, func(p *page, _ bool) {
			p.Line("link %s: %s", l.Name, text)
		})
	}
	status, found, err := l.PlanRemoval(ctx)
	switch {
	case err != nil:
		return err
	case !found:
		// An unknown link is not an error, because an earlier run may have removed it.
		if unknown := l.Unknown(ctx); unknown != nil {
			r.Say("%v. %s.", unknown, cutover.Fix(l.Name, cutover.NoLink))
		}
		return done("unchanged", "there is nothing to remove; "+nothingChanged)
	case status.Controller != nil && status.Controller.LateOffsets > 0:
		r.Say("warning: the source has %s that this cluster lacks; `%s` needs the link to copy them",
			units.Plural(status.Controller.LateOffsets, "offset"), shell.Holdfast("mirror save", l.Name))
	case len(status.Topics) > 0 && (status.Controller == nil || status.Controller.Problem != nil || status.Controller.Uncompared > 0):
		r.Say("warning: it is not known whether the source has taken records since the promotion; `%s` says why",
			cutover.StatusCommand(l.Name))
	}
	if left, err = l.Unmirrored(ctx, status); err != nil {
		r.Say("the source has not told its topics, so it is not known whether some have no mirror here")
	} else if left.Count > 0 {
		r.Say("warning: %s. %s.", unmirroredText(left), cutover.CopyMore(l.Name, status.Pattern))
	}
	question := fmt.Sprintf("This removes link %s of %s, and ends the watch on its source.", l.Name, r.Target)
	if promoted := namesWhere(status, func(t mirrorcall.Topic) bool { return !t.IsCopying() }); len(promoted) > 0 {
		r.Say("warning: without the link, there is no `mirror move-back` and no `mirror save` for %s", display.SomeNames(promoted))
		question += " Failback and `mirror save` end with it."
	}
	if closed := namesWhere(status, func(t mirrorcall.Topic) bool { return t.Failback.IsClosed() }); len(closed) > 0 {
		r.Say("warning: these topics have moved back, and can then never be opened for writes here: %s", display.SomeNames(closed))
	}
	if r.dryRun {
		return done("would-remove", "would be removed; "+nothingChanged)
	}
	if err := r.Confirm(r.yes, question); err != nil {
		return err
	}
	if err := l.Remove(ctx); err != nil {
		return err
	}
	return done("removed", "removed; its topics stay")
}

func namesWhere(s mirrorcall.Status, holds func(mirrorcall.Topic) bool) (names []string) {
	for _, t := range s.Topics {
		if holds(t) {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names
}
