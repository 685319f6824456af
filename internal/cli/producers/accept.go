package producers

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/serving/drop"
)

const acceptLong = `The command prints the errors, and the brokers forget them, which also ends the alert. No record is
sent again. With --topic, errors whose topic is unknown stay.

It also ends the warning about a client that keeps asking for a missing topic, as librdkafka does
for a retired one. The brokers remember that until the topic exists, or until they restart. The alert
about a deleted topic in use ends for good, for all clients of that topic.

It fails if a broker does not answer or cannot save the change; the other brokers have accepted
their errors then. This needs the Alter permission on the cluster.`

func (a *app) acceptCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "accept [CLIENT_ID]", Short: "Accept producer errors, so that health stops warning",
		Long: acceptLong, Args: command.ArgRange(0, 1),
		Example: "  holdfast producer accept checkout --topic orders\n  holdfast producer accept --all"}
	all := cmd.Flags().Bool("all", false, "the errors of every producer")
	return a.withFilter(cmd, func(f drop.Filter) error {
		if *all != (f == drop.Filter{}) {
			return failure.Usagef("choose the producers with a client id, --topic or --user, or give only --all")
		}
		return a.Ask(cmd, func(ctx context.Context, _ *kadm.Client) error { return a.accept(ctx, f) })
	})
}

func (a *app) accept(ctx context.Context, f drop.Filter) error {
	accepted, err := ops.AcceptDrops(ctx, a.Conn, f)
	if err != nil {
		return err
	}
	r := reportOf(accepted)
	err = a.print(r, func(bool) error {
		for _, p := range r.Producers {
			if _, err := fmt.Fprintln(a.Streams.Out, "accepted: "+p.Summary()); err != nil {
				return err
			}
		}
		for _, m := range r.MissingTopics {
			_, err := fmt.Fprintf(a.Streams.Out, "accepted: the requests of client %q for the missing topic %s\n", m.ClientID,
				display.Clean(m.Topic))
			if err != nil {
				return err
			}
		}
		for _, topic := range r.DeletedTopics {
			_, err := fmt.Fprintf(a.Streams.Out, "accepted: the deletion of topic %s, which was in use\n", display.Clean(topic))
			if err != nil {
				return err
			}
		}
		return nil
	})
	switch {
	case err != nil:
		return err
	case slices.ContainsFunc(r.Gaps, func(f drop.ReportProblem) bool { return f.Cause == drop.Silent || f.Cause == drop.Unsaved }):
		return failure.WithFix(errors.New("not every broker has accepted and saved this, so the producer errors may come back"),
			"Start or repair the brokers that are named above, and run the command again.")
	case len(r.Producers)+len(r.MissingTopics)+len(r.DeletedTopics) == 0:
		a.Talk("nothing to accept: no such producer error was seen on %s", a.Target)
	}
	return nil
}
