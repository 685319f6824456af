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

// runRecorder reads the last-run and peers files that the previous broker process left in the data directory, and
// keeps both files current for the next process.
type runRecorder struct {
	n       *Node
	last    datadir.Run
	peers   datadir.Peers // The contents of the peers file.
	reached kafka.Timestamp
	changed chan struct{} // Signalled when a broker's registration changes.
	// timeFailure and peersFailure hold the last write error of the last-run file and of the peers file, or nil if
	// the file is current.
	timeFailure, peersFailure atomic.Pointer[error]
}

func (n *Node) openRunRecorder() (*runRecorder, error) {
	last, err := n.dir.Runs().Last()
	switch {
	case last.Damaged:
		n.time.MarkLastRunUnknown()
	case last.Time > 0:
		n.time.Restore(last.Time)
	}
	peers, peersErr := n.dir.Runs().Peers()
	return &runRecorder{n: n, last: last, peers: peers, reached: last.Time, changed: make(chan struct{}, 1)}, errors.Join(err, peersErr)
}

// clusterTimePoll is how often a newly started broker checks whether it knows the cluster's time, which is the
// median of the brokers' clocks.
const clusterTimePoll = 100 * time.Millisecond

func (r *runRecorder) run(ctx context.Context) {
	timer := r.n.o.Env.Clock.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C():
			timer.Reset(r.saveTime())
		case <-r.changed:
		case <-ctx.Done():
			return
		case <-r.n.quorum.Stopped():
			return
		}
		r.savePeers()
	}
}

// metadataChanged wakes the recorder if a broker's registration has changed. It never blocks.
func (r *runRecorder) metadataChanged(delta meta.Delta) {
	if len(delta.Brokers()) == 0 {
		return
	}
	clock.Signal(r.changed)
}

// saveTime writes the cluster's current time to the last-run file, and returns the delay until the next call.
func (r *runRecorder) saveTime() time.Duration {
	reached, err := r.n.time.Checkpoint()
	if err != nil {
		return clusterTimePoll
	}
	r.reached = reached
	r.saveRun(false)
	return walltime.CheckpointInterval
}

// savePeers writes the incarnation ids of the other brokers to the peers file. A failed write is safe, because the
// older file only makes the next process retain more replicas.
func (r *runRecorder) savePeers() {
	peers := datadir.Peers{}
	for _, b := range r.n.quorum.Image().Brokers() {
		if b.ID != r.n.dir.Identity().NodeID {
			peers[b.ID] = b.Incarnation
		}
	}
	if maps.Equal(peers, r.peers) || !r.isReconciled() {
		return
	}
	err := r.n.dir.Runs().NotePeers(peers)
	if err == nil {
		r.peers = peers
	}
	r.recordWriteResult(datadir.PeersName, &r.peersFailure, err)
}

// isReconciled reports whether it is certain that no replica on this broker holds records that all other replicas
// lack.
func (r *runRecorder) isReconciled() bool {
	isBlind := func(p *partition.Partition) bool { return p.Tail().BlindSpot().Exists() }
	return r.n.broker.IsWhole() && !r.n.broker.HasPendingSetAside() && !slices.ContainsFunc(r.n.broker.Partitions(), isBlind)
}

// end writes the last-run file for the final time. It is called at shutdown, after all replicas have stopped
// leading and following.
func (r *runRecorder) end() { r.saveRun(r.isReconciled()) }

// saveRun writes the last-run file. A failed write is safe, because the older file never marks a later run as
// complete.
func (r *runRecorder) saveRun(complete bool) {
	err := r.n.dir.Runs().Note(datadir.Run{Time: r.reached, Stamp: r.n.time.Stamp(r.n.o.Env.Clock.Now()), Complete: complete})
	r.recordWriteResult(datadir.LastRunName, &r.timeFailure, err)
}

// recordWriteResult stores the result of a file write for the health report. It ignores errors while the disk is
// full or has failed, because other health checks report those conditions.
func (r *runRecorder) recordWriteResult(name string, failure *atomic.Pointer[error], err error) {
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

// warning returns the last write error of the last-run file or the peers file, or "" if both are current.
func (r *runRecorder) warning() string {
	for _, failure := range []*error{r.timeFailure.Load(), r.peersFailure.Load()} {
		if failure != nil {
			return (*failure).Error()
		}
	}
	return ""
}
