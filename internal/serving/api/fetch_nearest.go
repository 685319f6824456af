package api

import (
	"sync"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/session"
)

// listening knows which followers get this leader's answers. A request proves that only if it continues a session: a follower
// whose answers are lost keeps asking, each time for a new session.
type listening struct {
	mu    sync.Mutex
	until map[kafka.BrokerID]time.Time
}

// continued notes such a request, which is answered at the latest at a time.
func (l *listening) continued(follower kafka.BrokerID, answered time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.until == nil {
		l.until = map[kafka.BrokerID]time.Time{}
	}
	l.until[follower] = answered.Add(partition.InTouchWithin)
}

// isInTouch reports whether a follower gets the answers, and copies the partition without standing still.
func (l *listening) isInTouch(r isr.ReplicaState, now time.Time) bool {
	if !r.LagSince.IsZero() && now.Sub(r.LagSince) > partition.InTouchWithin {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return now.Before(l.until[r.ID])
}

// fromFollower reports whether a follower may answer: a consumer that names its
// rack was sent there (KIP-392).
func (f *fetching) fromFollower() bool { return f.request.Header.Version >= 11 && f.reader.rack != "" }

// prefer is the in-sync follower in the consumer's rack that it had better read
// from, NoBroker when that is this leader or nobody (KIP-392).
func (f *fetching) prefer(part *partition.Partition, w session.Want) kafka.BrokerID {
	if !f.fromFollower() || f.reader.isReplica() {
		return kafka.NoBroker
	}
	image := f.a.o.Quorum.Image()
	if self := image.Broker(f.a.o.Self); self == nil || self.Rack == f.reader.rack {
		return kafka.NoBroker
	}
	best, end := kafka.NoBroker, w.From
	for _, r := range part.Replicas() {
		b := image.Broker(r.ID)
		if !r.InSync || r.ID == f.a.o.Self || b == nil || b.Fenced || b.Rack != f.reader.rack || r.FetchEnd < end {
			continue
		}
		if _, ok := b.Endpoint(f.request.Conn.Listener); ok && f.a.listening.isInTouch(r, f.a.o.Clock.Now()) {
			best, end = r.ID, r.FetchEnd+1
		}
	}
	return best
}

// sendBack names the leader to a consumer that would stand still at this follower. The leader comes as the preferred replica and
// without an error: after NOT_LEADER_OR_FOLLOWER, older clients only renew their metadata and ask the follower again.
func (f *fetching) sendBack(part *partition.Partition, w session.Want, out *answered) {
	if !out.Offsets.Following || !f.fromFollower() || f.mends() {
		return
	}
	switch out.Code {
	case kafka.ErrNone:
		if w.From < f.visible(out.Offsets) {
			return // what is committed here is served first
		}
	case kafka.ErrOffsetNotAvailable, kafka.ErrUnknownLeaderEpoch, kafka.ErrKafkaStorageError:
	default:
		return
	}
	if leader := part.SendsBackTo(); leader != kafka.NoBroker {
		out.preferred, out.Code, out.Diverging = leader, kafka.ErrNone, nil
	}
}
