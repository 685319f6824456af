package serve

import (
	"context"

	"holdfast/internal/cli/command"
	"holdfast/internal/node"
	"holdfast/internal/node/machine"
)

// StartNode starts a real broker in this process. It is the program's implementation of command.StartBroker.
func StartNode(ctx context.Context, o command.BrokerOptions) (command.Running, error) {
	n, err := machine.Start(ctx, node.Options{Config: o.Config, Memory: o.Memory, Version: o.Version, Log: o.Log, UserSecret: o.UserSecret,
		Reloads: o.Reloads, Console: newConsole(o)})
	if err != nil {
		return nil, err
	}
	return runningNode{n}, nil
}

// runningNode adapts a running node to the interface command.Running.
type runningNode struct{ *machine.Running }

// Listeners returns the advertised addresses of the broker's listeners.
func (r runningNode) Listeners() (all []string) {
	for _, l := range r.Node.Listeners() {
		all = append(all, l.Advertised.String())
	}
	return all
}

// Admin returns the address of the broker's admin listener.
func (r runningNode) Admin() string { return r.AdminAddress() }

// ID returns the broker's node id.
func (r runningNode) ID() int { return int(r.Identity().NodeID) }

// EndWait lets a Stop proceed that is waiting for other brokers to catch up, and reports whether one was waiting.
func (r runningNode) EndWait() bool { return r.Node.EndStopWait() }
