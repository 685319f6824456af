package producers

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/dropadvice"
)

const listLong = `List the producers of the last day, and all that have errors: one row for each topic, user and client
id. Errors whose topic is unknown are listed with every --topic.

WRITTEN counts records since the start of each broker. The exit status is 11 if producer errors may
be missing, as when a broker is down. This needs the Describe permission on the cluster.`

func (a *app) listCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List producers and their errors", Long: listLong,
		Args: command.ArgRange(0, 0), Example: "  holdfast producer list --errors\n  holdfast producer list --topic orders -O wide"}
	onlyErrors := cmd.Flags().Bool("errors", false, "only the producers with dropped records or failed sends")
	cmd.Flags().BoolVar(onlyErrors, "dropped", false, "the same as --errors")
	return a.withFilter(cmd, func(f drop.Filter) error {
		return a.Ask(cmd, func(ctx context.Context, _ *kadm.Client) error {
			seen, err := ops.Producers(ctx, a.Conn, f)
			if err != nil {
				return err
			}
			r := reportOf(seen)
			if *onlyErrors {
				r.Producers = dropadvice.WithEvidence(r.Producers)
			}
			return a.printListing(r, func(wide bool) error {
				defer a.Talk("%s", sinceNote(r.Since))
				return a.printTable(r.Producers, wide)
			})
		})
	})
}

// sinceNote says from when WRITTEN counts, so that a small number after a restart is not taken for a loss.
func sinceNote(latestStart time.Time) string {
	const note = "note: each broker counts WRITTEN from its start"
	if latestStart.IsZero() {
		return note
	}
	return note + "; the latest start was at " + latestStart.UTC().Format(time.RFC3339)
}

func (a *app) printTable(all []dropadvice.Producer, wide bool) error {
	header := []any{"TOPIC", "USER", "CLIENT-ID", "SOFTWARE", "DELIVERY", "WRITTEN", "ERRORS"}
	if wide {
		header = append(header, "RETRIED", "WAITING", "UNKNOWN-SENDS", "HOST", "LAST-SEEN")
	}
	var rows [][]any
	for _, p := range all {
		errors := p.Errors()
		if errors != "" && !p.HasAuthorizedEvidence() {
			errors += " (no permission to write)"
		}
		row := []any{p.TopicName(), p.UserName(), p.Name(), p.Library(), display.Dash(string(p.Delivery)), p.Written, display.Dash(errors),
			p.Retried, p.Waiting, p.Unknown, display.Dash(p.Host), p.LastSeen.UTC().Format(time.RFC3339)}
		rows = append(rows, row[:len(header)])
	}
	return a.Grid(header, rows)
}
