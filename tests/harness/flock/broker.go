// Package flock runs real brokers in one process, each on a simulated machine with an in-memory disk and network.
// It is for tests that run inside a testing/synctest bubble, which provides the clock.
package flock

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
)

// stopMax is the timeout for a clean shutdown of a broker.
const stopMax = 30 * time.Second

// Start starts a broker with the settings from `sources`, and waits until it serves requests. The log is discarded
// unless the options have a logger. The functions in `adjust` see the options with the loaded settings.
func Start(ctx context.Context, sources config.Sources, o node.Options, adjust ...func(*node.Options)) (*node.Node, error) {
	var err error
	if o.Config, _, err = config.Load(sources); err != nil {
		return nil, err
	}
	o.Version, o.Log = cmp.Or(o.Version, "test"), cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	for _, change := range adjust {
		change(&o)
	}
	return node.Start(ctx, o)
}

// Stop shuts a broker down cleanly, as SIGTERM does.
func Stop(n *node.Node) error {
	ctx, cancel := context.WithTimeout(context.Background(), stopMax)
	defer cancel()
	return n.Stop(ctx)
}

// Abandon stops the goroutines of a broker whose simulated disk has been cut off, as the exit of its process would.
func Abandon(n *node.Node) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = n.Stop(ended) // The only possible errors are about the missing disk.
}

// Machine is a simulated host that runs at most one broker. Only CloneDisk is safe for concurrent use.
type Machine struct {
	Host   string
	Ground *env.Test
	// Options are used for each start of the broker. Start replaces their Env with Ground.Env.
	Options node.Options

	process *process // process is nil while the broker is down.
	// groundMu is held while Ground is replaced, and while CloneDisk reads it.
	groundMu sync.Mutex
}

// ReplaceGround gives the machine the environment that `next` returns, such as one with an empty disk.
func (m *Machine) ReplaceGround(next func() *env.Test) {
	m.groundMu.Lock()
	defer m.groundMu.Unlock()
	m.Ground = next()
}

// CloneDisk returns the disk that a crash of this kind would leave now. The machine keeps running.
func (m *Machine) CloneDisk(kind vfs.CrashKind) *vfs.Mem {
	m.groundMu.Lock()
	defer m.groundMu.Unlock()
	return m.Ground.Disk.CrashClone(vfs.CrashOptions{Kind: kind})
}

// process is one run of a broker, from start to exit.
type process struct {
	cancel  context.CancelFunc
	started chan struct{} // started is closed once `node` or `err` is set.
	node    *node.Node
	err     error
}

// ErrStarting means that the broker is starting and does not serve requests yet.
var ErrStarting = errors.New("it is still starting")

// ErrDown means that no broker is running on the machine.
var ErrDown = errors.New("it is down")

// Start starts the broker in the background, and does nothing if the broker is already running. It does not wait,
// because a broker is not ready until it has reached a majority of the controllers.
func (m *Machine) Start() {
	if m.process != nil {
		return
	}
	m.Ground.Network.PowerOn(m.Host)
	ctx, cancel := context.WithCancel(context.Background())
	p, options := &process{cancel: cancel, started: make(chan struct{})}, m.Options
	options.Env = m.Ground.Env
	m.process = p
	go func() {
		defer close(p.started)
		options.Log.Info("the broker's process starts")
		p.node, p.err = node.Start(ctx, options)
		if p.err != nil {
			options.Log.Error("the start has failed", "error", p.err)
		}
	}()
}

// Node returns the running broker. If the broker is not running, the error is ErrDown, ErrStarting, or the reason
// why the broker exited by itself.
func (m *Machine) Node() (*node.Node, error) {
	p := m.process
	if p == nil {
		return nil, ErrDown
	}
	select {
	case <-p.started:
	default:
		return nil, ErrStarting
	}
	if p.err != nil {
		return nil, p.err
	}
	select {
	case <-p.node.Done():
		return nil, errors.Join(errors.New("it has ended by itself"), p.node.Err())
	default:
		return p.node, nil
	}
}

// Stop shuts the broker down cleanly, or cancels a start that is in progress.
func (m *Machine) Stop() error {
	if n := m.takeNode(); n != nil {
		return Stop(n)
	}
	return nil
}

// Kill simulates kill -9 of the broker's process. The disk is cut off before the network, so acknowledgements for
// writes that reached the disk can still be sent.
func (m *Machine) Kill(seed uint64) {
	m.ReplaceGround(func() *env.Test { return m.Ground.Kill(seed) })
	m.Ground.Network.Kill(m.Host)
	m.abandon()
}

// PowerCut simulates a power failure. Unlike Kill, it discards data that was not fsynced, and peers do not see
// their connections close. The machine is unreachable until Start.
func (m *Machine) PowerCut(seed uint64) {
	m.ReplaceGround(func() *env.Test { return m.Ground.Crash(seed) })
	m.Ground.Network.PowerOff(m.Host)
	m.abandon()
}

func (m *Machine) abandon() {
	if n := m.takeNode(); n != nil {
		Abandon(n)
	}
}

// takeNode detaches the broker from the machine and returns it, after cancelling any start that is in progress. It
// returns nil if no broker was started successfully.
func (m *Machine) takeNode() *node.Node {
	p := m.process
	if p == nil {
		return nil
	}
	m.process = nil
	p.cancel()
	<-p.started
	if p.err != nil {
		return nil
	}
	return p.node
}
