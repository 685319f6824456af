package mirrors

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/config"
	"holdfast/internal/copying/link"
	"holdfast/internal/ops"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/mirrored"
)

const statusLong = `Show how far the links have copied: the lag in offsets, the bytes and the time left, the loss window
of a standby, and what is wrong. After a promotion it names the offsets that were still written
at the source. -O wide has a row for each partition.

Exit status: 0, or 10 if a link has a problem for which "cluster health" fails.`

// statuses is what the command prints.
type statuses struct {
	Links  []mirrored.Link `json:"links"`
	Unused []string        `json:"unused,omitzero"` // have settings, and copy nothing
}

func statusCommand(a *connect.App) *cobra.Command {
	var watch bool
	cmd := &cobra.Command{Use: "status [LINK]", Short: "Show the lag, the time left and the loss window of links", Long: statusLong,
		Aliases: []string{"list"}, Args: command.Words(0, 1), ValidArgsFunction: completeFirstLink(a),
		Example: "  holdfast mirror status\n  holdfast mirror status old --watch",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			name := strings.Join(args, "")
			if err := config.CheckLinkName(name); err != nil && len(args) > 0 {
				return failure.Usagef("%w", err)
			}
			look := func(ctx context.Context, _ *kadm.Client) error { return showStatus(ctx, a, name) }
			if watch {
				return a.Watch(cmd, look)
			}
			return a.Ask(cmd, look)
		})}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh every second until Ctrl-C")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func askStatus(ctx context.Context, a *connect.App, name string) (link.Links, error) {
	if name == "" {
		return ops.Mirrors(ctx, a.Conn, "")
	}
	one, err := cutover.Link{Conn: a.Conn, Name: name}.Status(ctx)
	return link.Links{Links: []link.Status{one}}, err
}

func showStatus(ctx context.Context, a *connect.App, name string) error {
	told, err := askStatus(ctx, a, name)
	if err != nil {
		return err
	}
	all, verdict := statuses{Links: []mirrored.Link{}, Unused: told.Unused}, error(nil)
	for _, s := range told.Links {
		l := mirrored.Summarize(s)
		if slices.ContainsFunc(l.Troubles, func(t mirrored.Trouble) bool { return t.Severity == mirrored.Problem }) {
			verdict = command.Exit(command.ExitBad)
		}
		all.Links = append(all.Links, l)
	}
	return display.CmpOr(show(a, all, func(p *page, wide bool) {
		for i, l := range all.Links {
			if i > 0 {
				p.line("")
			}
			writeLink(p, l)
			if wide {
				writePartitions(p, told.Links[i])
			}
		}
		for _, name := range all.Unused {
			p.line("Link %s copies nothing; `holdfast mirror check %[1]s` is the first step.", name)
		}
		if len(all.Links)+len(all.Unused) == 0 {
			p.line("There is no link. Set %sNAME.%s on every broker to name one.", config.LinkPrefix, config.LinkServers)
		}
	}), verdict)
}

func writeLink(p *page, l mirrored.Link) {
	p.line("Link %s, from cluster %s: %s", l.Name, display.Dash(l.Source), progressText(l))
	if l.Throttle > 0 {
		p.line("Throttle: %s", rateText(l.Throttle))
	}
	if l.Pattern != "" {
		p.line("Standby of %q. Loss window: %s", l.Pattern, windowText(l.Window))
	}
	var rows, late [][]any
	for _, t := range l.Topics {
		row := []any{t.Name, string(t.State), fmt.Sprint(t.Partitions), lagText(t.Totals), sizeText(t.Bytes), sizeText(t.BytesLeft)}
		if t.State == mirrored.Promoted {
			row = []any{t.Name, t.Phase, fmt.Sprint(t.Partitions), "-", "-", "-"}
		}
		rows = append(rows, row)
	}
	p.grid([]any{"TOPIC", "STATE", "PARTITIONS", "LAG", "COPIED", "LEFT"}, rows)
	if l.Skipped > 0 {
		p.line("The source deleted %s before they were copied.", count(l.Skipped, "offset"))
	}
	for _, x := range l.Late {
		late = append(late, []any{x.Topic, fmt.Sprint(x.Partition), fmt.Sprintf("%d to %d", x.From, x.To-1)})
	}
	if len(late) > 0 {
		p.line("Written at the source after the promotion, and missing here:")
		p.grid([]any{"TOPIC", "PARTITION", "OFFSETS"}, late)
	}
	for _, t := range l.Troubles {
		p.line("%s: %s", t.Severity, t)
	}
}

func progressText(l mirrored.Link) string {
	switch {
	case len(l.Topics) == 0:
		return "no topics"
	case l.State == mirrored.Promoted, l.State == mirrored.CaughtUp:
		return string(l.State)
	}
	text := fmt.Sprintf("%s, %s offsets behind, at %s/s", l.State, lagText(l.Totals), display.BytesText(l.Rate))
	if l.TimeLeft > 0 {
		text += fmt.Sprintf(", %s and about %s left", sizeText(l.BytesLeft), l.TimeLeft.Round(time.Second))
	}
	return text
}

// lagText has a + where not every partition knows its lag.
func lagText(t mirrored.Totals) string {
	if t.Untold > 0 {
		return fmt.Sprintf("%d+", t.Lag)
	}
	return fmt.Sprint(t.Lag)
}

func windowText(window time.Duration) string {
	if window == link.Never {
		return "unknown, because no round has ended yet"
	}
	return (window + time.Second - 1).Truncate(time.Second).String() // never less than it is
}

func writePartitions(p *page, s link.Status) {
	var rows [][]any
	for _, t := range s.Topics {
		for _, x := range t.Partitions {
			cause := "-"
			if x.Trouble != nil {
				cause = string(x.Trouble.Cause)
			}
			rows = append(rows, []any{t.Name, fmt.Sprint(x.Partition), command.Offset(int64(x.Leader)), string(x.State),
				command.Offset(int64(x.Start)), command.Offset(int64(x.End)), command.Offset(int64(x.SourceEnd)), cause})
		}
	}
	p.grid([]any{"TOPIC", "PARTITION", "LEADER", "STATE", "START", "END", "SOURCE END", "CAUSE"}, rows)
}
