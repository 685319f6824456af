package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/provision"
	"holdfast/internal/cli/topics"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/loadmeter"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
)

func (a *app) infoCommand() *cobra.Command {
	info := &cobra.Command{Use: "info", Short: "Show the cluster's id, and its brokers with their load", Args: command.ArgRange(0, 0),
		ValidArgsFunction: cobra.NoFileCompletions, Example: "  holdfast cluster info\n  holdfast cluster info -b broker-1:9092 -O json",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error { return a.Ask(cmd, a.clusterInfo) })}
	a.OutputFlag(info)
	a.ClientFlags(info)
	return connect.SecretIfDenied.For(info)
}

// brokerCommand offers `cluster info` as `broker list`. It is hidden, so that the help describes the command once.
func (a *app) brokerCommand() *cobra.Command {
	list := a.infoCommand()
	list.Use, list.Aliases = "list", []string{"ls"}
	cmd := command.Parent("broker", "List the brokers; `holdfast cluster` manages them", []string{"brokers"}, list)
	cmd.Hidden = true
	return cmd
}

func (a *app) clusterCommand() *cobra.Command {
	cmd := command.Parent("cluster", "Inspect and manage the cluster", nil,
		a.infoCommand(), a.clusterHealthCommand(), a.clusterConfigCommand(),
		a.clusterControllersCommand(), balanceCommand(a), drainCommand(a), decommissionCommand(a), movesCommand(a),
		demoteCommand(a), promoteCommand(a), a.clusterUnregisterCommand(),
		a.clusterUpgradeCommand(), a.clusterRecoverCommand(), canStopCommand(a), connectionsCommand(a), logLevelCommand(a))
	cmd.AddCommand(provision.ClusterCommands(a.App.App)...)
	return cmd
}

const unregisterLong = `The broker or controller then no longer counts, and is not reported as down. The command refuses one
that is running, that still has replicas or that controller.voters names: stop it, and reassign its
replicas and vote first.`

func (a *app) clusterUnregisterCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "unregister ID", Short: "Remove a broker that will not come back", Long: unregisterLong,
		Args: command.ArgRange(1, 1), ValidArgsFunction: cobra.NoFileCompletions, Example: "  holdfast cluster unregister 4",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 32)
			if err != nil || id < 0 {
				return failure.Usagef("%q is not a broker id; `holdfast cluster health` names the brokers that are down", display.Clean(args[0]))
			}
			return a.Ask(cmd, func(ctx context.Context, _ *kadm.Client) error { return a.unregister(ctx, int32(id)) })
		})}
	a.ClientFlags(cmd)
	return cmd
}

func (a *app) unregister(ctx context.Context, id int32) error {
	r := kmsg.NewPtrUnregisterBrokerRequest()
	r.BrokerID = id
	answer, err := r.RequestWith(ctx, a.Client)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
		return fmt.Errorf("unregister %d: %s", id, display.Detailed(err, display.Deref(answer.ErrorMessage)))
	}
	a.Talk("removed broker %d from the cluster at %s", id, a.Target)
	return nil
}

type clusterInfo struct {
	Cluster         string          `json:"cluster_id"`
	Controller      int32           `json:"controller"`
	Brokers         []clusterBroker `json:"brokers"`
	Topics          int             `json:"topics"`
	Partitions      int             `json:"partitions"`
	Leaderless      int             `json:"leaderless_partitions"`
	UnderReplicated int             `json:"under_replicated_partitions"`
}

type clusterBroker struct {
	ID         int32  `json:"id"`
	Host       string `json:"host"`
	Port       int32  `json:"port"`
	Rack       string `json:"rack,omitempty"`
	Controller bool   `json:"controller"`
	Fenced     bool   `json:"fenced"`          // it is registered, and takes no part
	Stage      string `json:"stage,omitempty"` // draining or leaving
	Demoted    bool   `json:"demoted,omitempty"`
	Hangs      bool   `json:"disk_hangs,omitempty"`
	// Load is nil if the broker has not reported it, or the user may not describe the cluster.
	Load *loadmeter.BrokerStatus `json:"load,omitempty"`
}

// loadCells formats the columns IN, OUT and DISK, with "?" for what is unknown.
func (b clusterBroker) loadCells() []any {
	switch {
	case b.Load == nil:
		return append(topics.RateCells(nil), "?")
	case b.Load.DiskPercent < 0:
		return append(topics.RateCells(&b.Load.Rates), "?")
	}
	return append(topics.RateCells(&b.Load.Rates), fmt.Sprintf("%d%%", b.Load.DiskPercent))
}

func (a *app) clusterInfo(ctx context.Context, adm *kadm.Client) error {
	m, err := adm.Metadata(ctx)
	if err != nil {
		return err
	}
	info := clusterInfo{Cluster: m.Cluster, Controller: m.Controller, Brokers: []clusterBroker{}}
	if list, err := a.Controllers(ctx); err == nil { // the one who leads may be no broker, which clients are not told
		for _, c := range list {
			if c.Leader {
				info.Controller = c.ID
			}
		}
	}
	add := func(id int32, host string, port int32, rack *string, fenced bool) {
		info.Brokers = append(info.Brokers, clusterBroker{ID: id, Host: host, Port: port, Rack: display.Deref(rack),
			Controller: id == info.Controller && !fenced, Fenced: fenced})
	}
	for _, b := range m.Brokers {
		add(b.NodeID, b.Host, b.Port, b.Rack, false)
	}
	for _, b := range a.Registered(ctx) {
		if b.IsFenced && !slices.ContainsFunc(info.Brokers, func(c clusterBroker) bool { return c.ID == b.NodeID }) {
			add(b.NodeID, b.Host, b.Port, b.Rack, true)
		}
	}
	slices.SortFunc(info.Brokers, func(a, b clusterBroker) int { return cmp.Compare(a.ID, b.ID) })
	addStages(ctx, a, info.Brokers)
	load := ops.TryLoad(ctx, a.Conn)
	for i := range info.Brokers {
		info.Brokers[i].Load = load.OfBroker(info.Brokers[i].ID)
	}
	condition := connect.AskCondition(ctx, a.App.App)
	info.count(m.Topics, healthcheck.AbsentOf(condition.Brokers),
		sync.OnceValue(func() ops.Reassignments { return ops.TryReassignments(ctx, a.Client) }))
	defer condition.Tell(a.App.App)
	return a.Print(command.Listing{Value: info, Text: func(bool) error {
		fmt.Fprintf(a.Streams.Out, "Cluster:           %s\nTopics:            %d\nPartitions:        %d\nLeaderless:        %d\nUnder-replicated:  %d\n\n",
			info.Cluster, info.Topics, info.Partitions, info.Leaderless, info.UnderReplicated)
		var grid [][]any
		for _, b := range info.Brokers {
			mark := ""
			switch {
			case b.Controller:
				mark = "controller"
			case b.Fenced && b.Host == "":
				mark = "founder, has not joined yet"
			case b.Hangs:
				mark = "its disk hangs"
			case b.Fenced:
				mark = "away"
			}
			if b.Demoted {
				mark += ", demoted"
			}
			row := []any{b.ID, b.Host, b.Port, b.Rack}
			if load != nil {
				row = append([]any{b.ID, b.Host, b.Port, display.Dash(b.Rack)}, b.loadCells()...)
			}
			grid = append(grid, append(row, strings.Trim(mark+", "+b.Stage, ", ")))
		}
		header := []any{"BROKER", "HOST", "PORT", "RACK"}
		if load != nil {
			header = append(header, "IN", "OUT", "DISK")
		}
		return a.Grid(append(header, ""), grid)
	}})
}

// addStages marks the brokers that are being emptied, are demoted or hang.
func addStages(ctx context.Context, a *app, brokers []clusterBroker) {
	ctx, cancel := context.WithTimeout(ctx, ops.DoorAnswerMax)
	defer cancel()
	members, _ := ops.Members(ctx, a.Conn) // brokers of another make have no stages
	for _, m := range members {
		at := slices.IndexFunc(brokers, func(b clusterBroker) bool { return b.ID == int32(m.ID) })
		if at >= 0 {
			brokers[at].Demoted, brokers[at].Hangs = m.Demoted, m.Hangs
		}
		if at >= 0 && m.Stage != meta.Staying.String() {
			brokers[at].Stage = m.Stage
		}
	}
}

// count adds the topics. It asks for the arrivals only if a replica is not in sync.
func (info *clusterInfo) count(all kadm.TopicDetails, absent healthcheck.Absent, arrivals func() ops.Reassignments) {
	for _, t := range all {
		info.Topics++
		for _, p := range t.Partitions {
			info.Partitions++
			if p.Leader < 0 {
				info.Leaderless++
			}
			if inSync := healthcheck.InSync(p.ISR, absent); len(inSync) < len(p.Replicas) &&
				healthcheck.IsUnderReplicated(p.Replicas, inSync, arrivals().Adding(t.Topic, p.Partition, p.Replicas)) {
				info.UnderReplicated++
			}
		}
	}
}
