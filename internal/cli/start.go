package cli

import (
	"context"
	"log/slog"
	"os"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/platform/env"
)

// BrokerOptions are what a broker is started with. All fields are set.
type BrokerOptions struct {
	Config *config.Broker // DataDir is set
	Memory int64          // the limit of the container, in bytes; 0: there is none
	Log    *slog.Logger
	// Version is what the broker says it is.
	Version string
	// UserSecret is where the secret of this user's brokers is, or will be; empty:
	// the user has no place for it.
	UserSecret string
}

// Running is a broker that serves.
type Running interface {
	// Listeners are the addresses that clients can connect to, one for each
	// listener of the configuration, with the ports that were really opened.
	Listeners() []string
	// Admin is the address of the admin listener, or "".
	Admin() string
	// Done is closed when the broker has stopped by itself; Err then says why.
	Done() <-chan struct{}
	Err() error
	// Stop ends the broker cleanly and waits for it, at most until ctx ends.
	Stop(ctx context.Context) error
}

// StartBroker starts a broker and returns once it serves.
type StartBroker func(ctx context.Context, o BrokerOptions) (Running, error)

// startNode is the StartBroker of the program.
func startNode(ctx context.Context, o BrokerOptions) (Running, error) {
	n, err := node.Start(ctx, node.Options{Env: plantedEnv(env.NewReal()), Config: o.Config, Memory: o.Memory, DataDir: o.Config.DataDir, Version: o.Version, Log: o.Log, UserSecret: o.UserSecret, Faults: os.Getenv("HOLDFAST_FAULT")})
	if err != nil {
		return nil, err
	}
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
