package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/planner"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// orderAnswerMax is how long a broker may wait for the controller before it answers an order.
const orderAnswerMax = 5 * time.Second

const nothingChanged = "nothing was changed"

// order is one run of balance, drain or decommission. The cluster does the work, so the command can end at any time.
type order struct {
	*app
	name                        string  // of the command, without holdfast
	ifRefused                   string  // what is said then, for an order that moves nothing anyway
	ids                         []int32 // sorted
	wait                        time.Duration
	yes, dryRun, detach, cancel bool
}

// flags makes the order the work of a command.
func (o *order) flags(cmd *cobra.Command, run func(context.Context, *kadm.Client) error) {
	o.name, cmd.ValidArgsFunction = "cluster "+cmd.Name(), cobra.NoFileCompletions
	cmd.RunE = command.Run(func(cmd *cobra.Command, args []string) (err error) {
		if o.ids, err = parseBrokers(args); err != nil {
			return err
		}
		if o.wait < 0 {
			return failure.Usagef("--wait %s: want a time such as 30s", o.wait)
		}
		if !cmd.Flags().Changed("wait") {
			o.wait = connect.Endless
		}
		return o.AskAfter(cmd, run)
	})
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show the plan, but change nothing")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask")
	cmd.Flags().DurationVar(&o.wait, "wait", 0, "fail if it is not done after this time; the moves go on (default: no limit)")
	cmd.Flags().BoolVar(&o.detach, "no-wait", false, "begin, and do not wait for the end")
	cmd.Flags().BoolVar(&o.cancel, "cancel", false, "take it back; replicas that have moved stay where they are")
	o.OutputFlag(cmd)
	o.ClientFlags(cmd)
}

// parseBrokers reads ids that are words of their own, or have commas between them.
func parseBrokers(args []string) (ids []int32, err error) {
	for _, arg := range args {
		for word := range strings.SplitSeq(arg, ",") {
			id, err := strconv.ParseInt(word, 10, 32)
			if err != nil || id < 0 {
				return nil, failure.Usagef("%q is not a broker id; `holdfast cluster info` lists the brokers", display.Clean(arg))
			}
			ids = append(ids, int32(id))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

// final makes an error one after which connect.Follow does not look again.
func final(err error) error {
	if _, is := errors.AsType[*failure.Failure](err); is || errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return err
	}
	return failure.WithFix(err, "")
}

// insist asks until there is an answer: the cluster may be electing a controller.
func (o *order) insist(ctx context.Context, ask func(context.Context) error) error {
	limit := ops.AnswerMax
	if o.wait != connect.Endless {
		limit = max(limit, o.wait)
	}
	return connect.Insist(ctx, o.App.App, limit, ask)
}

// isPlanned reports whether the cluster has the feature level at which it plans moves.
func (o *order) isPlanned(ctx context.Context) (is bool, err error) {
	err = o.insist(ctx, func(ctx context.Context) error {
		if _, err := ops.ListBrokers(ctx, o.Client); err != nil { // so that the client knows others than those it was given
			return err
		}
		answer, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, o.Client)
		if err != nil {
			return err
		}
		is = slices.ContainsFunc(answer.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
			return f.Name == levelFeature && f.MaxVersionLevel >= int16(meta.LevelMoves)
		})
		return kerr.ErrorForCode(answer.ErrorCode)
	})
	return is, err
}

// needPlanner refuses a cluster below that level.
func (o *order) needPlanner(ctx context.Context) error {
	if is, err := o.isPlanned(ctx); is || err != nil {
		return err
	}
	return failure.WithFix(
		fmt.Errorf("`%s` needs feature level %d, which the cluster at %s does not use, or it is not Holdfast",
			o.name, meta.LevelMoves, o.Target),
		"When every broker runs this version, `holdfast cluster upgrade` brings it. Until then, `holdfast topic move` moves replicas.")
}

// status asks what moves, or with a query what would.
func (o *order) status(ctx context.Context, query string) (s planner.Status, err error) {
	err = o.insist(ctx, func(ctx context.Context) (err error) {
		s, err = ops.Moves(ctx, o.Conn, query)
		return err
	})
	return s, err
}

// preview prints the plan, or refuses it.
func (o *order) preview(ctx context.Context, query string) (planner.Status, error) {
	s, err := o.status(ctx, query)
	if err != nil {
		return s, err
	}
	if s.Refusal == "" || s.StuckCount > 0 {
		if err := printMoves(o.app, s, true); err != nil {
			return s, err
		}
	}
	if s.Refusal != "" {
		return s, o.refused(display.Clean(s.Refusal))
	}
	return s, nil
}

func (o *order) refused(why string) error {
	return failure.WithFix(fmt.Errorf("%s is refused: %s", o.typed(), why), "%s", cmp.Or(o.ifRefused, "Nothing has moved."))
}

// typed is the command without its flags.
func (o *order) typed() string {
	return strings.TrimSpace(o.name + " " + display.Joined(o.ids, " "))
}

// send gives the cluster the order. To give one twice does no harm.
func (o *order) send(ctx context.Context, intent int8) error {
	return o.sendShownBy(ctx, intent, "cluster moves")
}

// sendShownBy takes the command that shows whether the order was taken.
func (o *order) sendShownBy(ctx context.Context, intent int8, shows string) error {
	brokers := kbin.AppendCompactArrayLen(nil, len(o.ids))
	for _, id := range o.ids {
		brokers = kbin.AppendInt32(brokers, id)
	}
	err := o.insist(ctx, func(ctx context.Context) error {
		q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		q.TimeoutMillis = int32(orderAnswerMax.Milliseconds())
		q.UnknownTags.Set(wire.IntentTag, []byte{byte(intent)})
		q.UnknownTags.Set(wire.BrokersTag, brokers)
		answer, err := q.RequestWith(ctx, o.Client)
		if err != nil {
			return err
		}
		return o.judge(answer, intent)
	})
	return connect.IfUnfinished(err,
		"The cluster may have taken the order: `"+shell.Holdfast(shows).String()+"` shows it. The command can be run again.")
}

// judge reads the answer to an order.
func (o *order) judge(answer *kmsg.AlterPartitionAssignmentsResponse, intent int8) error {
	repeated := false
	answer.UnknownTags.Each(func(tag uint32, value []byte) {
		repeated = repeated || tag == wire.IntentTag && slices.Equal(value, []byte{byte(intent)})
	})
	err, why := kerr.ErrorForCode(answer.ErrorCode), display.Deref(answer.ErrorMessage)
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return &ops.Answered{Err: err, Message: why}
	case kerr.IsRetriable(err), errors.Is(err, kerr.UnknownServerError):
		return errors.New(display.Detailed(err, why))
	case err != nil:
		return o.refused(display.Detailed(err, why))
	case !repeated:
		return o.refused("the broker that was asked does not know this order: it runs an older version")
	}
	return nil
}

// follow waits for the end of the work.
func (o *order) follow(ctx context.Context, look func(context.Context) (connect.Progress, error)) error {
	if o.detach {
		o.Talk("begun on %s; `holdfast cluster moves` shows the progress", o.Target)
		return nil
	}
	return connect.IfUnfinished(connect.Follow(ctx, o.App.App, o.wait, look),
		fmt.Sprintf("The moves go on. Run the command again to wait for them, or `%s --cancel` to end them.", shell.Holdfast(o.typed())))
}

// takeBack ends a drain or a decommission. The order names those that stay, too: that may be old news.
func (o *order) takeBack(ctx context.Context, stays func(int32) bool) error {
	if !o.dryRun {
		if err := o.send(ctx, wire.IntentStay); err != nil {
			return err
		}
	}
	marked := slices.DeleteFunc(slices.Clone(o.ids), stays)
	switch {
	case len(marked) == 0:
		o.Talk("nothing to take back: broker %s is neither drained nor decommissioned", display.Joined(o.ids, ","))
	case o.dryRun:
		o.Talk("broker %s would take replicas again; %s", display.Joined(marked, ","), nothingChanged)
	default:
		o.Talk("broker %s may take replicas again on %s. Those that have moved stay; `holdfast cluster balance` evens them out",
			display.Joined(marked, ","), o.Target)
	}
	return nil
}

// marks watches that nobody takes an order back while it is waited for.
type marks struct{ seen map[int32]bool }

// check says what to wait for if a broker is not marked yet, and fails if it is not marked any more.
func (m *marks) check(id int32, isMarked bool) (waits string, err error) {
	if m.seen == nil {
		m.seen = map[int32]bool{}
	}
	switch {
	case isMarked:
		m.seen[id] = true
		return "", nil
	case m.seen[id]:
		return "", final(fmt.Errorf("it was cancelled meanwhile: broker %d stays, and is not safe to stop for good", id))
	}
	return fmt.Sprintf("the controller does not show the order for broker %d yet", id), nil
}

// brokerIn finds a broker that holds partitions; nil: there is none.
func brokerIn(s planner.Status, id int32) *planner.BrokerStatus {
	if at := slices.IndexFunc(s.Brokers, func(b planner.BrokerStatus) bool { return int32(b.ID) == id }); at >= 0 {
		return &s.Brokers[at]
	}
	return nil
}

func isRetired(s planner.Status, id int32) bool {
	return slices.Contains(s.Retired, kafka.BrokerID(id))
}

func noSuchBroker(ids []int32) string {
	return fmt.Sprintf("the cluster has no broker %s: `holdfast cluster info` lists its brokers", display.Joined(ids, ","))
}
