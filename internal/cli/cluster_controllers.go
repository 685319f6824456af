package cli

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
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// votersSetting is what --set changes.
const votersSetting = "controller.voters"

const controllersLong = `List the voters: the controllers that decide on metadata (topics, leaders, settings).
A majority of them must be running.

The cluster chooses one, three or five voters: members with process.roles=controller, and
brokers too if there are fewer than three of these. A voter that is removed, or is down for
five minutes, is replaced. With --set you choose the voters yourself: new ones join as soon as
they have caught up, the others leave, and the cluster keeps working.`

func (a *app) clusterControllersCommand() *cobra.Command {
	var set string
	var wait time.Duration
	cmd := &cobra.Command{Use: "controllers", Short: "List or choose the controllers that vote on metadata", Long: controllersLong,
		Args: words(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast cluster controllers\n  holdfast cluster controllers --set 1,2,3,4,5\n  holdfast cluster controllers --set auto      let the cluster choose again",
		RunE: run(func(cmd *cobra.Command, _ []string) error {
			if !cmd.Flags().Changed("set") {
				return a.ask(cmd, a.listControllers)
			}
			voters, err := parseVoters(set)
			if err != nil {
				return err
			}
			return a.askFor(cmd, wait, func(ctx context.Context, adm *kadm.Client) error { return a.setControllers(ctx, adm, voters, wait) })
		})}
	cmd.Flags().StringVar(&set, "set", "", "the ids of 1, 3, 5 or 7 brokers or controllers, or auto")
	cmd.Flags().DurationVar(&wait, "wait", time.Minute, "how long --set waits for the new voters")
	a.outputFlag(cmd)
	a.clientFlags(cmd)
	return cmd
}

// parseVoters reads a list of ids; auto is none.
func parseVoters(text string) (ids []int32, err error) {
	if text == "auto" {
		return nil, nil
	}
	for item := range strings.SplitSeq(text, ",") {
		id, err := strconv.ParseInt(strings.TrimSpace(item), 10, 32)
		if err != nil || id < 0 {
			return nil, usagef("--set %s: expected ids such as 1,2,3, or auto", clean(text))
		}
		ids = append(ids, int32(id))
	}
	slices.Sort(ids)
	return ids, nil
}

// clusterController is a member that votes, or is about to. Ends are exclusive.
type clusterController struct {
	ID        int32  `json:"id"`
	Address   string `json:"address,omitempty"`
	Directory string `json:"directory_id"`
	Leader    bool   `json:"leader"`
	Voter     bool   `json:"voter"`
	End       int64  `json:"log_end"`       // -1: unknown
	Lag       int64  `json:"lag"`           // entries; -1: unknown
	Silent    int64  `json:"silent_millis"` // since the leader has heard of it; -1: it never has
}

// controllers asks the quorum about itself.
func (a *app) controllers(ctx context.Context) ([]clusterController, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*doorAnswerMax)
	defer cancel()
	r := kmsg.NewPtrDescribeQuorumRequest()
	t, p := kmsg.NewDescribeQuorumRequestTopic(), kmsg.NewDescribeQuorumRequestTopicPartition()
	t.Topic, t.Partitions = "__cluster_metadata", append(t.Partitions, p)
	r.Topics = append(r.Topics, t)
	answer, err := r.RequestWith(ctx, a.client)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
		return nil, err
	}
	if len(answer.Topics) != 1 || len(answer.Topics[0].Partitions) != 1 {
		return nil, errors.New("the broker does not say who votes on metadata")
	}
	q := answer.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(q.ErrorCode); err != nil {
		return nil, errors.New(detailed(err, deref(q.ErrorMessage)))
	}
	now := int64(-1) // by the leader's clock
	for _, x := range q.CurrentVoters {
		if x.ReplicaID == q.LeaderID {
			now = x.LastFetchTimestamp
		}
	}
	at := map[int32]string{}
	for _, n := range answer.Nodes {
		if len(n.Listeners) > 0 {
			at[n.NodeID] = address(n.Listeners[0].Host, int32(n.Listeners[0].Port))
		}
	}
	list := []clusterController{}
	for i, replicas := range [][]kmsg.DescribeQuorumResponseTopicPartitionReplicaState{q.CurrentVoters, q.Observers} {
		for _, x := range replicas {
			c := clusterController{ID: x.ReplicaID, Address: at[x.ReplicaID], Directory: kafka.UUID(x.ReplicaDirectoryID).String(), Leader: x.ReplicaID == q.LeaderID,
				Voter: i == 0, End: x.LogEndOffset, Lag: -1, Silent: -1}
			if x.LastFetchTimestamp >= 0 && now >= 0 {
				c.Silent = max(0, now-x.LastFetchTimestamp)
			}
			if c.End >= 0 {
				c.Lag = max(0, q.HighWatermark-c.End)
			}
			list = append(list, c)
		}
	}
	return list, nil
}

func (a *app) listControllers(ctx context.Context, _ *kadm.Client) error {
	list, err := a.controllers(ctx)
	if err != nil {
		return err
	}
	return a.print(listing{value: list, text: func(bool) error {
		var grid [][]any
		for _, c := range list {
			state := "votes"
			switch {
			case c.Leader:
				state = "leads"
			case !c.Voter:
				state = "catches up"
			case c.isDown():
				state = "votes, but is down"
			}
			lag := "?"
			if c.Lag >= 0 {
				lag = strconv.FormatInt(c.Lag, 10)
			}
			grid = append(grid, []any{c.ID, c.Address, state, lag})
		}
		return a.grid([]any{"CONTROLLER", "ADDRESS", "", "LAG"}, grid)
	}})
}

// setControllers names the voters, and waits until they are; none: the cluster chooses.
func (a *app) setControllers(ctx context.Context, adm *kadm.Client, voters []int32, wait time.Duration) error {
	if len(voters) == 1 {
		if brokers, err := adm.ListBrokers(ctx); err == nil && len(brokers) > 1 {
			a.talk("warning: --set %d: while %d is down there is no controller, and soon all writes wait; losing its disk loses the metadata of all topics", voters[0], voters[0])
		}
	}
	change := kadm.AlterConfig{Op: kadm.DeleteConfig, Name: votersSetting}
	if len(voters) > 0 {
		text := ids(voters)
		change = kadm.AlterConfig{Op: kadm.SetConfig, Name: votersSetting, Value: &text}
	}
	answers, err := adm.AlterBrokerConfigs(ctx, []kadm.AlterConfig{change})
	if err != nil {
		return err
	}
	for _, r := range answers {
		if r.Err != nil {
			return errors.New(detailed(r.Err, r.ErrMessage))
		}
	}
	began := a.Streams.Clock.Now()
	for len(voters) > 0 {
		list, err := a.controllers(ctx)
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
			return fmt.Errorf("the choice is stored, but after %s the voters are still %s, not %s: a new voter must be running and catch up first", wait, ids(have), ids(voters))
		}
		if !clock.Wait(ctx, a.Streams.Clock, healthEvery, nil) {
			return ctx.Err()
		}
	}
	a.talk("changed on %s", a.target)
	return a.listControllers(ctx, adm)
}

// silenceOfDead is how long a controller is silent before it counts as down; the leader
// hears of a live one ten times a second.
const silenceOfDead = 3 * time.Second

func (c clusterController) isDown() bool {
	return c.Silent < 0 || c.Silent > silenceOfDead.Milliseconds()
}

// voters are the controllers that vote; none where nobody leads: the brokers tell that.
func (a *app) voters(ctx context.Context) (all []verdict.Controller) {
	if a.client == nil {
		return nil
	}
	list, _ := a.controllers(ctx)
	for _, c := range list {
		if c.Voter {
			all = append(all, verdict.Controller{ID: kafka.BrokerID(c.ID), Address: c.Address, Up: !c.isDown(),
				Behind: c.Lag < 0 || c.Lag > controllerLagMax})
		}
	}
	return all
}

// controllerLagMax is how many entries a controller may lack and count as caught up.
const controllerLagMax = 100

// electionRest is how long a new leader of the quorum takes to hear of everybody.
const electionRest = 500 * time.Millisecond
