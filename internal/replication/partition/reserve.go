package partition

import (
	"slices"
	"sync"
	"sync/atomic"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/datadir"
)

// FullFollowers are the brokers whose last fetch has said that their disk is full. The zero value has none, and so has
// nil. It is safe for concurrent use.
type FullFollowers struct {
	mu  sync.Mutex // of writers
	ids atomic.Pointer[[]kafka.BrokerID]
}

// Set takes what a fetch says.
func (f *FullFollowers) Set(id kafka.BrokerID, full bool) {
	if slices.Contains(f.list(), id) == full {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	ids := slices.DeleteFunc(slices.Clone(f.list()), func(x kafka.BrokerID) bool { return x == id })
	if full {
		ids = append(ids, id)
	}
	f.ids.Store(&ids)
}

func (f *FullFollowers) list() []kafka.BrokerID {
	if f == nil || f.ids.Load() == nil {
		return nil
	}
	return *f.ids.Load()
}

// diskReserve decides what may use the reserves of full followers. A marker is committed only with everything before it, and
// only on min ISR replicas. So a full follower that is needed for that copies the leader's uncommitted tail, and the leader
// lets no plain record lengthen it. One that is not needed leaves the ISR with its reserve untouched.
type diskReserve struct{ p *Partition }

// isNeededLocked reports whether a leader has fewer than min ISR in-sync replicas without its full followers.
func (x diskReserve) isNeededLocked() bool {
	p, full := x.p, x.p.outward.full.list()
	if len(full) == 0 || p.planted.CopiesSpendReserve {
		return false
	}
	isFull := func(id kafka.BrokerID) bool { return slices.Contains(full, id) }
	withRoom := 0
	for _, id := range p.mu.term.ISR {
		if !isFull(id) {
			withRoom++
		}
	}
	return withRoom < p.mu.term.MinISR && slices.ContainsFunc(p.mu.term.Replicas, isFull)
}

// refusesPlainLocked reports whether a leader refuses records that end no transaction. Those that wait for no follower are
// refused only where they would get in front of a marker.
func (x diskReserve) refusesPlainLocked(needISR bool) bool {
	return x.isNeededLocked() && (needISR || x.p.log.Producers().HadTransactions())
}

// isKeptByLocked is ReadResult.KeepReserve. A follower that lacks committed records may lack any amount.
func (x diskReserve) isKeptByLocked(r ReadRequest) bool {
	if !slices.Contains(x.p.outward.full.list(), r.Replica) {
		return false
	}
	takesPlain := !x.p.storage.Full() && !x.isNeededLocked()
	return takesPlain || r.From < x.p.highLocked()
}

// takes reports whether a follower with a full disk appends what it has received all the same. The caller has the turn.
func (x diskReserve) takes(r Replicated) bool {
	p := x.p
	ofCoordinator := p.Topic() == kafka.TransactionsTopic
	transactional := ofCoordinator || p.log.Producers().HadTransactions() ||
		slices.ContainsFunc(p.received, func(h record.Header) bool { return h.Attributes.Transactional() })
	onlyMarkers := !slices.ContainsFunc(p.received, func(h record.Header) bool { return !h.Attributes.Control() })
	switch {
	case !transactional, p.planted.Plants(p.planted.CopiesNeedSpace):
		return false
	case p.planted.CopiesSpendReserve:
		return datadir.HasRoomToEnd(p.storage)
	case r.KeepReserve:
		return false
	case ofCoordinator, onlyMarkers:
		return datadir.HasRoomToEnd(p.storage)
	}
	return datadir.HasRoomForTail(p.storage, int64(len(r.Records)))
}
