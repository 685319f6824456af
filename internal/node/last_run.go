package node

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/walltime"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/datadir"
)

// runNotes reads what the last process has left in the data directory, and leaves the same for the next one.
type runNotes struct {
	n       *Node
	last    datadir.Run
	seen    map[kafka.BrokerID]*meta.Broker // the registrations that the last process had stored
	reached kafka.Timestamp
}

func openRunNotes(n *Node) (*runNotes, error) {
	last, err := datadir.RunsOf(n.dir).Last()
	if last.Time > 0 {
		n.time.Recall(last.Time)
	}
	return &runNotes{n: n, last: last, reached: last.Time}, err
}

// medianLook is how often a broker that has just started looks whether it knows the time.
const medianLook = 100 * time.Millisecond

func (r *runNotes) run(ctx context.Context) {
	for {
		pause := medianLook
		if reached, err := r.n.time.Keep(); err == nil {
			r.reached, pause = reached, walltime.KeepEvery
			r.note(false)
		}
		if r.n.wait(ctx, pause) != nil {
			return
		}
	}
}

// end comes when nothing follows or leads any more.
func (r *runNotes) end() {
	isBlind := func(p *partition.Partition) bool { return partition.TailOf(p).BlindSpot().Exists() }
	r.note(!slices.ContainsFunc(r.n.broker.Partitions(), isBlind))
}

// note may fail: the older note then counts, which calls no later run complete.
func (r *runNotes) note(complete bool) {
	err := datadir.RunsOf(r.n.dir).Note(datadir.Run{Time: r.reached, Stamp: r.n.time.Stamp(r.n.o.Env.Clock.Now()), Complete: complete})
	if err != nil && !r.n.dir.Full() && r.n.dir.Err() == nil {
		r.n.o.Log.Warn("cannot write "+datadir.LastRunName+"; check its owner and the disk", "error", err)
	}
}
