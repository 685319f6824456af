package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/platform/loglevel"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	protocol "holdfast/internal/protocol/operation"
)

const logLevelLong = `LEVEL is debug, info, warn or error. Without it, the command shows each broker's level.

The level goes back by itself at the time that the command prints, or when the broker restarts.
"reset" goes back at once. The audit log is not affected.

The command needs the Describe permission on the cluster, and also DescribeConfigs to show the
level or AlterConfigs to change it. It fails if a broker does not confirm a change; the other
brokers have the new level then.`

const (
	resetLevel = "reset"
	// levelsAtOnce is how many members are asked at the same time.
	levelsAtOnce = 16
	levelTimeout = 10 * time.Second
)

// memberLevel is one row of `cluster log-level`.
type memberLevel struct {
	Broker kafka.BrokerID `json:"broker"`
	protocol.LogLevel
	Error string `json:"error,omitempty"`
}

func logLevelCommand(a *app) *cobra.Command {
	var brokers []int32
	var lasts time.Duration
	cmd := &cobra.Command{Use: "log-level [LEVEL]", Short: "Show or change the brokers' log level, for a limited time", Long: logLevelLong,
		Args: command.ArgRange(0, 1), ValidArgs: []string{"debug", "info", "warn", "error", resetLevel},
		Example: "  holdfast cluster log-level debug\n  holdfast cluster log-level debug --broker 3 --for 1h\n" +
			"  holdfast cluster log-level reset",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			change, err := levelChange(args, lasts, cmd.Flags().Changed("for"))
			if err != nil {
				return err
			}
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.logLevels(ctx, adm, brokers, change) })
		})}
	cmd.Flags().Int32SliceVar(&brokers, "broker", nil, "only these brokers")
	cmd.Flags().DurationVar(&lasts, "for", protocol.LogLevelUsually,
		"how long the level lasts, at most "+units.Duration(protocol.LogLevelAtMost))
	a.CompleteFlag(cmd, "broker", cobra.NoFileCompletions)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return connect.SecretIfDenied.For(cmd)
}

// levelChange returns the change that the arguments ask for, without its broker. It is nil if they ask for none.
func levelChange(args []string, lasts time.Duration, hasDuration bool) (change *protocol.LogLevelChange, _ error) {
	if len(args) > 0 {
		change = &protocol.LogLevelChange{}
	}
	if len(args) == 0 || strings.EqualFold(args[0], resetLevel) {
		if hasDuration {
			return nil, failure.Usagef("--for needs a level, such as debug")
		}
		return change, nil
	}
	level, isKnown := loglevel.Parse(args[0])
	if !isKnown {
		return nil, failure.Usagef("%q is not a log level; use debug, info, warn, error or reset", display.Clean(args[0]))
	}
	if lasts < time.Second || lasts > protocol.LogLevelAtMost {
		return nil, failure.Usagef("--for: expected 1s to %s; for longer, start the broker with --verbose",
			units.Duration(protocol.LogLevelAtMost))
	}
	change.Level, change.ForMs = level.String(), lasts.Milliseconds()
	return change, nil
}

// chosenMembers returns a row for each of the brokers, or for every member if none is given.
func (a *app) chosenMembers(ctx context.Context, brokers []int32) (rows []memberLevel, _ error) {
	members, err := ops.Members(ctx, a.Conn)
	if err != nil {
		return nil, fmt.Errorf("list the brokers: %w", err)
	}
	for _, m := range members {
		if len(brokers) == 0 || slices.Contains(brokers, int32(m.ID)) {
			rows = append(rows, memberLevel{Broker: m.ID})
		}
	}
	for _, id := range brokers {
		if !slices.ContainsFunc(rows, func(r memberLevel) bool { return int32(r.Broker) == id }) {
			return nil, failure.Usagef("--broker: %s has no broker %d; `holdfast cluster info` lists the brokers", a.Target, id)
		}
	}
	return rows, nil
}

// askLevel sends the change to one member, or only asks for its level if `change` is nil. A member that is not among the
// `listed` brokers, such as a dedicated controller, is reached through the first of them that knows the request.
func (a *app) askLevel(ctx context.Context, id kafka.BrokerID, listed []int32, change *protocol.LogLevelChange) (
	level protocol.LogLevel, err error,
) {
	tooOld := "no broker's version can pass the request on: upgrade the brokers, or restart this one with --verbose"
	if slices.Contains(listed, int32(id)) {
		listed, tooOld = []int32{int32(id)}, "its version cannot change the log level: upgrade it, or restart it with --verbose"
	}
	var ways []kmsg.Requestor
	for _, broker := range listed {
		ways = append(ways, ops.Retrying(a.Conn.Client.Broker(int(broker))))
	}
	if len(ways) == 0 {
		ways = append(ways, a.Conn.Client)
	}
	for _, to := range ways {
		if change == nil {
			level, err = ops.Do(ctx, to, levelTimeout, protocol.GetLogLevel, id)
		} else {
			q := *change
			q.Broker = id
			level, err = ops.Do(ctx, to, levelTimeout, protocol.SetLogLevel, q)
		}
		if !errors.Is(err, ops.ErrNoSuchReport) {
			break
		}
		err = errors.New(tooOld)
	}
	// The usual advice for a timeout is about the controller, which has no part in this.
	if errors.Is(err, kerr.RequestTimedOut) {
		err = errors.New(err.Error())
	}
	return level, err
}

func (a *app) logLevels(ctx context.Context, adm *kadm.Client, brokers []int32, change *protocol.LogLevelChange) error {
	rows, err := a.chosenMembers(ctx, brokers)
	if err != nil {
		return err
	}
	metadata, err := adm.BrokerMetadata(ctx)
	if err != nil {
		return fmt.Errorf("list the brokers: %w", err)
	}
	listed := metadata.Brokers.NodeIDs()
	errs := make([]error, len(rows))
	fanout.Each(len(rows), levelsAtOnce, func(i int) { rows[i].LogLevel, errs[i] = a.askLevel(ctx, rows[i].Broker, listed, change) })
	var grid [][]any
	var items []any
	var failed error
	for i, r := range rows {
		level, until := strings.ToLower(r.Level), "-"
		if !r.Until.IsZero() {
			until = r.Until.UTC().Format(time.RFC3339) + ", then " + strings.ToLower(r.Usual)
		}
		if errs[i] != nil {
			level, r.Error = "unknown", errs[i].Error()
			failed = display.CmpOr(failed, fmt.Errorf("the log level of broker %d: %w", r.Broker, errs[i]))
		}
		items = append(items, r)
		grid = append(grid, []any{fmt.Sprint(r.Broker), display.Clean(level), display.Clean(until)})
	}
	err = a.Print(command.Listing{Value: items, Rows: items, Text: func(bool) error {
		return a.Grid([]any{"BROKER", "LEVEL", "UNTIL"}, grid)
	}})
	return display.CmpOr(err, failed)
}
