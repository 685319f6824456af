package node

import (
	"context"
	"fmt"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/serving/admin"
	"holdfast/internal/storage/diskstallsvc"
)

// This file has the operations that must keep working while the broker's disk hangs. Any partition lock may then be
// held by a write that never returns.

func newProbe(n *Node) *diskstallsvc.Probe {
	return diskstallsvc.New(diskstallsvc.Options{Env: n.o.Env, Dir: n.dir, Log: n.o.Log,
		Wanted: func() bool { return len(n.quorum.Image().Brokers()) > 1 }})
}

// rejectClients starts or stops rejecting clients. When it starts, it also closes the open client connections. The
// lifecycle package calls it when the disk hangs or recovers.
func (n *Node) rejectClients(away bool) {
	n.door.TurnAway(away)
	if away {
		n.server.CloseClients()
	}
}

// rejectionReason returns why this broker is rejecting clients, or "" if it serves them.
func (n *Node) rejectionReason() string {
	since := n.probe.Reading().Hangs
	if since == 0 || !n.door.IsTurningAway() {
		return ""
	}
	return healthcheck.HangingDisk(n.dir.Path(), since).Text
}

// unlessHung runs f in a goroutine and returns its result. If the disk hangs first, unlessHung abandons the
// goroutine and returns the result of `otherwise`.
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

// guardView wraps a function that collects the broker's status, so that the caller never blocks on a hung disk.
func (n *Node) guardView(collect func() admin.View) func() admin.View {
	return func() admin.View {
		switch {
		case !n.built.Load():
			return collect()
		case n.probe.Reading().Hangs > 0:
			return n.hungView()
		default:
			return unlessHung(n.probe.Hung(), collect, n.hungView)
		}
	}
}

// hungView returns the part of the broker's status that can be collected without locking any partition.
func (n *Node) hungView() admin.View {
	v := n.outline(n.quorum.Image())
	v.Storage.Hangs = true // Set even if the disk has just recovered, because this view lacks the partitions.
	v.Checks = []finding.Finding{healthcheck.HangingDisk(v.Storage.Path, n.probe.Reading().Hangs)}
	return v
}

// stopUnlessHung shuts the broker down. If the disk hangs, it returns an error instead of waiting for files that
// cannot be closed.
func (n *Node) stopUnlessHung(ctx context.Context) error {
	return unlessHung(n.probe.Hung(), func() error { return n.shutdown(ctx) }, func() error {
		return fmt.Errorf("the disk of %s hangs, so its files were not closed; acknowledged records are safe, "+
			"and the next start checks the logs", n.dir.Path())
	})
}
