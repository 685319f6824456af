// Package flock runs real brokers in one process, each on a machine whose disk and network are in memory. It is for tests
// inside a testing/synctest bubble, which gives them their time.
package flock

import (
	"context"
	"errors"
	"time"

	"holdfast/internal/node"
	"holdfast/internal/platform/env"
)

// stopMax is how long an orderly stop may take.
const stopMax = 30 * time.Second

// Stop ends a broker as SIGTERM does.
func Stop(n *node.Node) error {
	ctx, cancel := context.WithTimeout(context.Background(), stopMax)
	defer cancel()
	return n.Stop(ctx)
}

// Abandon ends the goroutines of a broker whose disk is gone, as the end of its process would.
func Abandon(n *node.Node) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = n.Stop(ended) // it can only complain of its disk
}

// Machine has one broker, or none while that is down. One goroutine at a time may use it.
type Machine struct {
	Host   string
	Ground *env.Test
	// Options are those of each start. Their Env is that of Ground.
	Options node.Options

	process *process // nil: the broker is down
}

// process is one life of a broker.
type process struct {
	cancel  context.CancelFunc
	started chan struct{} // closed when node or err is set
	node    *node.Node
	err     error
}

// ErrStarting is the state of a broker that does not serve yet.
var ErrStarting = errors.New("it is still starting")

// ErrDown is the state of a machine without a broker.
var ErrDown = errors.New("it is down")

// Start does not wait, because a broker is not ready before it has found a majority. One that runs is left alone.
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

// Node is the broker while it runs. Otherwise the error is ErrDown, ErrStarting, or why it has ended by itself.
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

// Stop ends the broker in order, or its start.
func (m *Machine) Stop() error {
	if n := m.takeNode(); n != nil {
		return Stop(n)
	}
	return nil
}

// Kill ends the process as kill -9 does. The disk dies before the network, so no acknowledgement is lost that was true.
func (m *Machine) Kill(seed uint64) {
	m.Ground = m.Ground.Kill(seed)
	m.Ground.Network.Kill(m.Host)
	m.abandon()
}

// PowerCut also takes what was not synced, and tells nobody. The machine stays silent until Start.
func (m *Machine) PowerCut(seed uint64) {
	m.Ground = m.Ground.Crash(seed)
	m.Ground.Network.PowerOff(m.Host)
	m.abandon()
}

func (m *Machine) abandon() {
	if n := m.takeNode(); n != nil {
		Abandon(n)
	}
}

// takeNode ends a start that is under way. It returns nil if no broker has come of it.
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
