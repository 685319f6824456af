package node

import (
	"context"
	"fmt"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/serving/admin"
	"holdfast/internal/storage/probe"
)

// What a broker still does while its disk hangs. Any lock of a partition may be held by a write that does not return.

func newProbe(n *Node) *probe.Probe {
	return probe.New(probe.Options{Env: n.o.Env, Dir: n.dir, Log: n.o.Log,
		Wanted: func() bool { return len(n.quorum.Image().Brokers()) > 1 }})
}

// turnAway is lifecycle.Options.TurnAway.
func (n *Node) turnAway(away bool) {
	n.door.TurnAway(away)
	if away {
		n.server.CloseClients()
	}
}

// turnedAway says why clients are; empty: they are served.
func (n *Node) turnedAway() string {
	since := n.probe.Reading().Hangs
	if since == 0 || !n.door.IsTurningAway() {
		return ""
	}
	return verdict.HangingDisk(n.dir.Path(), since).Reason
}

// unlessHung is the result of f, which is left behind when the disk hangs.
func unlessHung[T any](hung <-chan struct{}, f, otherwise func() T) T {
	result := make(chan T, 1)
	go func() { result <- f() }()
	select {
	case r := <-result:
		return r
	case <-hung:
		return otherwise()
	}
}

// guardLook makes a look at the broker that never waits for a disk that hangs.
func (n *Node) guardLook(look func() admin.View) func() admin.View {
	return func() admin.View {
		switch {
		case !n.built.Load():
			return look()
		case n.probe.Reading().Hangs > 0:
			return n.hungView()
		default:
			return unlessHung(n.probe.Hung(), look, n.hungView)
		}
	}
}

// hungView is what the broker knows without a look at its partitions.
func (n *Node) hungView() admin.View {
	v := n.outline(n.quorum.Image())
	v.Storage.Hangs = true // also if it has answered in this moment: the rest is missing
	v.Checks = []admin.Check{verdict.HangingDisk(v.Storage.Path, n.probe.Reading().Hangs)}
	return v
}

// stopUnlessHung does not wait for files that cannot be closed.
func (n *Node) stopUnlessHung(ctx context.Context) error {
	return unlessHung(n.probe.Hung(), func() error { return n.shutdown(ctx) }, func() error {
		return fmt.Errorf("the disk of %s hangs, so its files were not closed; acknowledged records are safe, "+
			"and the next start checks the logs", n.dir.Path())
	})
}
