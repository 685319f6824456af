package serve

import (
	"context"
	"os"
	"runtime"

	"holdfast/internal/cli/command"
	"holdfast/internal/node"
	"holdfast/internal/platform/env"
)

// StartNode is the StartBroker of the program.
func StartNode(ctx context.Context, o command.BrokerOptions) (command.Running, error) {
	if err := relaxTimers(); err != nil {
		o.Log.Debug("the slack of timers cannot be set, so that small batches cost more processor time", "error", err)
	}
	ground := env.NewReal()
	if runtime.GOOS == "darwin" {
		ground.FS = flushingFS{}
	}
	n, err := node.Start(ctx, node.Options{Env: plantedEnv(ground), Config: o.Config, Memory: o.Memory,
		DataDir: o.Config.DataDir, Version: o.Version, Log: o.Log, UserSecret: o.UserSecret, OnlyOurs: onlyOurs, Reloads: o.Reloads,
		Faults:    os.Getenv("HOLDFAST_FAULT"),
		Ephemeral: ephemeral(o.Config.DataDir),
		Console:   newConsole(o)})
	if err != nil {
		return nil, err
	}
	go warnUnheard(ctx, o.Log, o.Config.Listeners)
	return runningNode{n, make([]byte, heapFloor)}, nil
}

// heapFloor is a part of the heap that nobody touches, so that it costs no memory.
// Garbage is collected when the heap has doubled: with the few megabytes that a
// broker holds that would be many times a second under load, each time at the cost of
// whoever waits for an acknowledgement.
const heapFloor = 8 << 20

// runningNode shows a node as a Running.
type runningNode struct {
	*node.Node
	floor []byte
}

// Listeners implements Running.
func (r runningNode) Listeners() (all []string) {
	for _, l := range r.Node.Listeners() {
		all = append(all, l.Advertised.String())
	}
	return all
}

// Admin implements Running.
func (r runningNode) Admin() string { return r.AdminAddress() }

// EndWait implements Running.
func (r runningNode) EndWait() bool { return r.Node.EndStopWait() }
