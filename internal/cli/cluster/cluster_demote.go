package cluster

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/protocol/wire"
)

const demoteLong = `The broker hands over its leaderships, and leaves each ISR that still has min.insync.replicas, and
at least two replicas, without it. It keeps replicating, and rejoins an ISR wherever it is needed.
No replica is reassigned.

The controller does this by itself for a slow disk or link (slow.broker.ms), and for a broker that
most others cannot reach. A demotion by hand lasts through restarts until "cluster promote". Only
one broker can be demoted, and meanwhile "cluster health" says NOT healthy.

Where broken links leave the broker too few replicas, this also replaces it as the leader. With
acks.policy=allow, that loses the records which it alone has acknowledged.`

const promoteLong = `The broker joins every ISR once it has caught up, and writes wait for it again. For the next hour
the controller does not demote it, however slow it is.`

func demoteCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{Use: "demote ID", Short: "Stop writes from waiting for a slow broker", Long: demoteLong}
	return demotionCommand(a, cmd, wire.IntentDemote,
		"broker %[1]d is demoted: writes wait for it only where it is needed, until `holdfast cluster promote %[1]d`")
}

func promoteCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{Use: "promote ID", Short: "Let a demoted broker back into every ISR", Long: promoteLong}
	return demotionCommand(a, cmd, wire.IntentPromote,
		"broker %d is promoted: it is in every ISR once it has caught up, and the controller does not demote it for an hour")
}

// demotionCommand completes cmd as `cluster demote` or `cluster promote`, which send `intent` for one broker.
// `done` is the success message, a format string that takes the broker id.
func demotionCommand(a *app, cmd *cobra.Command, intent int8, done string) *cobra.Command {
	o := &operation{app: a, name: "cluster " + cmd.Name(), ifRefused: "Nothing has changed."}
	cmd.Args, cmd.ValidArgsFunction, cmd.Example = command.ArgRange(1, 1), cobra.NoFileCompletions, "  holdfast "+o.name+" 3"
	cmd.RunE = command.Run(func(cmd *cobra.Command, args []string) (err error) {
		if o.ids, err = parseBrokers(args); err != nil {
			return err
		}
		return o.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error {
			// The error is ignored: the member list only improves the messages, and the controller makes the
			// decision.
			members, _ := ops.Members(ctx, a.Conn)
			if err := o.sendWithHint(ctx, intent, "cluster info"); err != nil {
				return err
			}
			o.Talk(done, o.ids[0])
			for _, m := range members {
				if intent == wire.IntentPromote && m.Demoted && int32(m.ID) != o.ids[0] {
					o.Talk("warning: broker %d was not demoted; broker %d still is", o.ids[0], m.ID)
				}
			}
			return nil
		})
	})
	o.ClientFlags(cmd)
	return cmd
}
