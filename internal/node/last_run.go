package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/walltime"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/datadir"
)

// runNotes reads what the last process has left in the data directory, and leaves the same for the next one.
type runNotes struct {
	n       *Node
	last    datadir.Run
	peers   datadir.Peers // as stored
	reached kafka.Timestamp
	changed chan struct{} // a broker has registered
	// timeFailure and peersFailure are why a file is not current; nil: it is.
	timeFailure, peersFailure atomic.Pointer[error]
}

func (n *Node) openRunNotes() (*runNotes, error) {
	last, err := n.dir.Runs().Last()
	switch {
	case last.Damaged:
		n.time.Forget()
	case last.Time > 0:
		n.time.Recall(last.Time)
	}
	peers, peersErr := n.dir.Runs().Peers()
	return &runNotes{n: n, last: last, peers: peers, reached: last.Time, changed: make(chan struct{}, 1)}, errors.Join(err, peersErr)
}

// medianLook is how often a broker that has just started looks whether it knows the time.
const medianLook = 100 * time.Millisecond

func (r *runNotes) run(ctx context.Context) {
	timer := r.n.o.Env.Clock.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C():
			timer.Reset(r.keepTime())
		case <-r.changed:
		case <-ctx.Done():
			return
		case <-r.n.quorum.Stopped():
			return
		}
		r.keepPeers()
	}
}

// metadataChanged never waits.
func (r *runNotes) metadataChanged(delta meta.Delta) {
	if len(delta.Brokers()) == 0 {
		return
	}
	clock.Signal(r.changed)
}

// keepTime returns when it is due again.
func (r *runNotes) keepTime() time.Duration {
	reached, err := r.n.time.Keep()
	if err != nil {
		return medianLook
	}
	r.reached = reached
	r.note(false)
	return walltime.KeepEvery
}

// keepPeers may fail: the older file then counts, by which more replicas are kept.
func (r *runNotes) keepPeers() {
	peers := datadir.Peers{}
	for _, b := range r.n.quorum.Image().Brokers() {
		if b.ID != r.n.dir.Identity().NodeID {
			peers[b.ID] = b.Incarnation
		}
	}
	if maps.Equal(peers, r.peers) || !r.isCompared() {
		return
	}
	err := r.n.dir.Runs().NotePeers(peers)
	if err == nil {
		r.peers = peers
	}
	r.written(datadir.PeersName, &r.peersFailure, err)
}

// isCompared reports whether no replica here may still have records that nobody else has.
func (r *runNotes) isCompared() bool {
	isBlind := func(p *partition.Partition) bool { return p.Tail().BlindSpot().Exists() }
	return r.n.broker.IsWhole() && !r.n.broker.HasUnwitnessed() && !slices.ContainsFunc(r.n.broker.Partitions(), isBlind)
}

// end comes when nothing follows or leads any more.
func (r *runNotes) end() { r.note(r.isCompared()) }

// note may fail: the older note then counts, which calls no later run complete.
func (r *runNotes) note(complete bool) {
	err := r.n.dir.Runs().Note(datadir.Run{Time: r.reached, Stamp: r.n.time.Stamp(r.n.o.Env.Clock.Now()), Complete: complete})
	r.written(datadir.LastRunName, &r.timeFailure, err)
}

// written keeps the outcome of a write for health. A disk that is full or has failed has a check of its own.
func (r *runNotes) written(name string, failure *atomic.Pointer[error], err error) {
	if err == nil || r.n.dir.Full() || r.n.dir.Err() != nil {
		failure.Store(nil)
		return
	}
	err = fmt.Errorf("cannot write %s, so the next start knows less of clocks and other brokers; check its owner and the disk: %w",
		name, err)
	if failure.Swap(&err) == nil {
		r.n.o.Log.Warn(err.Error())
	}
}

// warning is empty while both files are current.
func (r *runNotes) warning() string {
	for _, failure := range []*error{r.timeFailure.Load(), r.peersFailure.Load()} {
		if failure != nil {
			return (*failure).Error()
		}
	}
	return ""
}
