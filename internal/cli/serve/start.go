package serve

import (
	"context"

	"holdfast/internal/cli/command"
	"holdfast/internal/node"
	"holdfast/internal/node/machine"
)

// StartNode is the StartBroker of the program.
func StartNode(ctx context.Context, o command.BrokerOptions) (command.Running, error) {
	n, err := machine.Start(ctx, node.Options{Config: o.Config, Memory: o.Memory, Version: o.Version, Log: o.Log, UserSecret: o.UserSecret,
		Reloads: o.Reloads, Console: newConsole(o)})
	if err != nil {
		return nil, err
	}
	return runningNode{n}, nil
}

// runningNode shows a node as a Running.
type runningNode struct{ *machine.Running }

// Listeners implements Running.
func (r runningNode) Listeners() (all []string) {
	for _, l := range r.Node.Listeners() {
		all = append(all, l.Advertised.String())
	}
	return all
}

// Admin implements Running.
func (r runningNode) Admin() string { return r.AdminAddress() }

// ID implements Running.
func (r runningNode) ID() int { return int(r.Identity().NodeID) }

// EndWait implements Running.
func (r runningNode) EndWait() bool { return r.Node.EndStopWait() }
