package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/topics"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
)

// votersSetting is what --set changes.
const votersSetting = "controller.voters"

const controllersLong = `A majority of the controllers that vote (the voters) must be running to change topics, leaders or
settings.

The cluster chooses one, three or five voters: members with process.roles=controller, and
brokers too if there are fewer than three of these. A voter that is removed, or is down for
five minutes, is replaced. With --set you choose the voters yourself: new ones join as soon as
they have caught up, the others leave, and the cluster keeps working.`

func (a *app) clusterControllersCommand() *cobra.Command {
	var set string
	var wait time.Duration
	cmd := &cobra.Command{Use: "controllers", Short: "List or choose the controllers that vote on metadata", Long: controllersLong,
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast cluster controllers\n  holdfast cluster controllers --set 1,2,3,4,5\n  holdfast cluster controllers --set auto      let the cluster choose again",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			if !cmd.Flags().Changed("set") {
				return a.Ask(cmd, a.listControllers)
			}
			connect.SecretNever.For(cmd)
			voters, err := parseVoters(set)
			if err != nil {
				return err
			}
			return a.AskFor(cmd, wait, func(ctx context.Context, adm *kadm.Client) error { return a.setControllers(ctx, adm, voters, wait) })
		})}
	cmd.Flags().StringVar(&set, "set", "", "the ids of 1, 3, 5 or 7 brokers or controllers, or auto")
	cmd.Flags().DurationVar(&wait, "wait", time.Minute, "how long --set waits for the new voters")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return connect.SecretIfDenied.For(cmd)
}

// parseVoters reads a list of ids; auto is none.
func parseVoters(text string) (ids []int32, err error) {
	if text == "auto" {
		return nil, nil
	}
	for item := range strings.SplitSeq(text, ",") {
		id, err := strconv.ParseInt(strings.TrimSpace(item), 10, 32)
		if err != nil || id < 0 {
			return nil, failure.Usagef("--set %s: expected ids such as 1,2,3, or auto", display.Clean(text))
		}
		ids = append(ids, int32(id))
	}
	slices.Sort(ids)
	return ids, nil
}

var errNoLeadingController = failure.WithFix(
	errors.New("cannot list the controllers: the broker reaches none that leads, and one leads only while most voters run"),
	"Start the brokers that are down; `holdfast cluster health` names them. An election takes a few seconds.\n"+
		"If this broker is only cut off from the others, ask another one with -b.\n"+
		"If most of their disks are gone for good, see `holdfast cluster recover --help`.")

func (a *app) listControllers(ctx context.Context, _ *kadm.Client) error {
	list, err := a.Controllers(ctx)
	if errors.Is(err, kerr.NotController) {
		return errNoLeadingController
	}
	if err != nil {
		return err
	}
	return a.Print(command.Listing{Value: list, Text: func(bool) error {
		var grid [][]any
		for _, c := range list {
			state := "votes"
			switch {
			case c.Leader:
				state = "leads"
			case !c.Voter:
				state = "catches up"
			case c.IsDown():
				state = "votes, but is down"
			}
			lag := "?"
			if c.Lag >= 0 {
				lag = strconv.FormatInt(c.Lag, 10)
			}
			grid = append(grid, []any{c.ID, c.Address, state, lag})
		}
		return a.Grid([]any{"CONTROLLER", "ADDRESS", "", "LAG"}, grid)
	}})
}

// setControllers names the voters, and waits until they are; none: the cluster chooses.
func (a *app) setControllers(ctx context.Context, adm *kadm.Client, voters []int32, wait time.Duration) error {
	if len(voters) == 1 {
		if brokers, err := ops.ListBrokers(ctx, a.Client); err == nil && len(brokers) > 1 {
			a.Talk("warning: --set %d: while %d is down there is no controller, and soon all writes wait; losing its disk loses the metadata of all topics", voters[0], voters[0])
		}
	}
	if err := a.chooseVoters(ctx, adm, voters, wait); err != nil {
		return err
	}
	a.Talk("changed on %s", a.Target)
	if len(voters) == 0 {
		a.Talk("the cluster now chooses its voters, which may change within seconds")
	}
	return a.listControllers(ctx, adm)
}

// nameVoters stores the choice.
func nameVoters(ctx context.Context, adm *kadm.Client, voters []int32) error {
	change := kadm.AlterConfig{Op: kadm.DeleteConfig, Name: votersSetting}
	if len(voters) > 0 {
		text := topics.IDs(voters)
		change = kadm.AlterConfig{Op: kadm.SetConfig, Name: votersSetting, Value: &text}
	}
	answers, err := adm.AlterBrokerConfigs(ctx, []kadm.AlterConfig{change})
	if err != nil {
		return err
	}
	for _, r := range answers {
		if r.Err != nil {
			return &ops.BrokerError{Err: r.Err, Message: r.ErrMessage}
		}
	}
	return nil
}

// chooseVoters is setControllers without a word.
func (a *app) chooseVoters(ctx context.Context, adm *kadm.Client, voters []int32, wait time.Duration) error {
	if err := nameVoters(ctx, adm, voters); err != nil {
		return err
	}
	began := a.Streams.Clock.Now()
	for len(voters) > 0 {
		list, err := a.Controllers(ctx)
		var have []int32
		for _, c := range list {
			if c.Voter {
				have = append(have, c.ID)
			}
		}
		if err == nil && slices.Equal(have, voters) {
			break
		}
		if a.Streams.Clock.Since(began) > wait && err != nil {
			return fmt.Errorf("the choice is stored, but the voters could not be listed: %w", err)
		}
		if a.Streams.Clock.Since(began) > wait {
			return fmt.Errorf("the choice is stored, but after %s the voters are still %s, not %s: a new voter must be running and catch up first", wait, topics.IDs(have), topics.IDs(voters))
		}
		if !clock.Wait(ctx, a.Streams.Clock, ops.HealthEvery, nil) {
			return ctx.Err()
		}
	}
	return nil
}

// votes asks who votes, and whom controller.voters names.
func (a *app) votes(ctx context.Context, adm *kadm.Client) (voters, named []int32, err error) {
	controllers, err := a.Controllers(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, c := range controllers {
		if c.Voter {
			voters = append(voters, c.ID)
		}
	}
	named, err = namedVoters(ctx, adm)
	return voters, named, err
}

func namedVoters(ctx context.Context, adm *kadm.Client) ([]int32, error) {
	all, err := adm.DescribeBrokerConfigs(ctx)
	if err != nil {
		return nil, err
	}
	for _, r := range all {
		if r.Err != nil {
			return nil, r.Err
		}
		for _, c := range r.Configs {
			if c.Key == votersSetting && c.MaybeValue() != "" {
				return parseVoters(c.MaybeValue())
			}
		}
	}
	return nil, nil
}
