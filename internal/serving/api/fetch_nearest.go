package api

import (
	"sync"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/session"
)

// followerContact tracks which followers receive this leader's fetch responses. Only a fetch that continues a
// session proves that, because a follower whose responses are lost keeps fetching with a new session each time.
type followerContact struct {
	mu    sync.Mutex
	until map[kafka.BrokerID]time.Time
}

// sessionContinued records a follower's fetch that continues its session. The parameter `answered` is the latest
// time at which the fetch will be answered.
func (l *followerContact) sessionContinued(follower kafka.BrokerID, answered time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.until == nil {
		l.until = map[kafka.BrokerID]time.Time{}
	}
	l.until[follower] = answered.Add(partition.InTouchWithin)
}

// isInTouch reports whether a follower receives this leader's fetch responses and has not been lagging in the
// partition for long.
func (l *followerContact) isInTouch(r isr.ReplicaState, now time.Time) bool {
	if !r.LagSince.IsZero() && now.Sub(r.LagSince) > partition.InTouchWithin {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return now.Before(l.until[r.ID])
}

// fromFollower reports whether a follower may serve this fetch. That is the case if the consumer sends its rack,
// because a leader may have redirected it to the follower (KIP-392).
func (f *fetching) fromFollower() bool { return f.request.Header.Version >= 11 && f.reader.rack != "" }

// preferredReadReplica returns the in-sync follower in the consumer's rack from which the consumer should read
// (KIP-392). It returns NoBroker if the leader is in that rack, no follower qualifies, or the consumer ignores redirections.
func (f *fetching) preferredReadReplica(part *partition.Partition, w session.Want) kafka.BrokerID {
	if !f.fromFollower() || f.reader.isReplica() {
		return kafka.NoBroker
	}
	image := f.a.o.Quorum.Image()
	if self := image.Broker(f.a.o.Self); self == nil || self.Rack == f.reader.rack {
		return kafka.NoBroker
	}
	if w.From < part.Tier().Evictable { // A follower may have evicted the records, and only the leader reads the store.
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
	if best != kafka.NoBroker && w.From < f.visible(part.Offsets()) && !f.mayRedirect(part, w) {
		return kafka.NoBroker
	}
	return best
}

// mayRedirect counts a redirection at an offset that has records. It reports false if the consumer has ignored too many.
func (f *fetching) mayRedirect(part *partition.Partition, w session.Want) bool {
	return f.request.Conn.redirections.allow(part.ID(), w.From, f.request.Received)
}

// redirectToLeader sends a consumer back to the leader if it would make no progress on this follower. The response
// names the leader as the preferred read replica and has no error, because after NOT_LEADER_OR_FOLLOWER older
// clients only refresh their metadata and fetch from the follower again.
func (f *fetching) redirectToLeader(part *partition.Partition, w session.Want, out *answered) {
	if !out.Offsets.Following || !f.fromFollower() || f.mends() {
		return
	}
	switch out.Code {
	case kafka.ErrNone:
		if w.From < f.visible(out.Offsets) {
			return // First serve the committed records that this follower has.
		}
	case kafka.ErrNotLeaderOrFollower: // The position is below this follower's local start.
		if leader := part.FollowedLeader(); leader != kafka.NoBroker && f.mayRedirect(part, w) {
			out.preferred, out.Code = leader, kafka.ErrNone
		}
		return
	case kafka.ErrOffsetNotAvailable, kafka.ErrUnknownLeaderEpoch, kafka.ErrKafkaStorageError:
	default:
		return
	}
	if leader := part.RedirectTarget(); leader != kafka.NoBroker {
		out.preferred, out.Code, out.Diverging = leader, kafka.ErrNone, nil
	}
}

// redirectFromNonReplica names the leader as the preferred read replica if a consumer fetches from a broker without a
// replica although it knows the current leader epoch. NOT_LEADER_OR_FOLLOWER would only make it refresh metadata that
// is already current. librdkafka then sees no change of leader, and fetches from this broker forever.
func (f *fetching) redirectFromNonReplica(w session.Want, out *answered) {
	if out.Code != kafka.ErrNotLeaderOrFollower || !f.fromFollower() || isBroker(f.request.Conn) {
		return
	}
	leaders := f.a.newHints(f.request.Conn)
	current := leaders.byKey(w.Key)
	if current == noHint || current.leader == f.a.o.Self || current.epoch != w.CurrentEpoch {
		return
	}
	out.preferred, out.Code = current.leader, kafka.ErrNone
	out.Offsets = partition.Offsets{HighWatermark: kafka.NoOffset, LastStable: kafka.NoOffset, LogStart: kafka.NoOffset}
}
