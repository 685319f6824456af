package partition

import (
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/follower"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/log"
)

// A leader can push small batches to an in-sync follower instead of answering its fetch (decisions/0028). Pushing
// starts at a fetch that matches the leader's log (pushes_begin.go); that fetch then stays parked at its old
// offset. Any unusual event stops the pushing. The parked fetch is then answered, and the follower resumes fetching
// from its log end.

// Pusher sends a leader's batches to one follower. Its methods must not block or call back into the partition. All but
// Release are called under the partition's lock.
type Pusher interface {
	// Ready reports whether the stream is open and keeps up, so that it can take another partition. If the stream is
	// closed, Ready begins to open it.
	Ready() bool
	// Begin starts pushing the partition to a follower that has all records below at.From. It returns false if the
	// stream to the follower is not open.
	Begin(p *Partition, at Piece) bool
	// Push copies a batch that ends at offset `end` into the send buffer. It returns false if the buffer has no
	// room.
	Push(p *Partition, batch Piece, end kafka.Offset) bool
	// Hold reports whether the stream is idle. If so, Push wakes no goroutine until the caller has called Release.
	Hold() bool
	// Release writes what was pushed since Hold on the caller's goroutine, as far as that is possible without waiting.
	Release()
	// SendHighWatermark arranges for the new high watermark to reach the follower soon.
	SendHighWatermark(p *Partition, highWatermark kafka.Offset)
}

// Piece is the unit that a leader pushes to a follower: zero or more whole batches starting at offset From, and the
// high watermark.
type Piece struct {
	Epoch         kafka.LeaderEpoch
	From          kafka.Offset
	HighWatermark kafka.Offset
	Records       []byte
}

// PushOffer says how a follower that fetches could get pushes instead.
type PushOffer struct {
	To Pusher // To is nil if the follower takes no pushes.
	// ReapableOnAll and CleanTarget are the values of compaction.PeerState in the follower's last fetch response.
	ReapableOnAll, CleanTarget kafka.Offset
}

// PushedMax is the maximum size in bytes of the batches in one Piece. It equals what one journal write accepts from a
// single log.
const PushedMax = 256 << 10

// The leader starts pushing after pushAfter consecutive appends of at most smallBatch bytes, each within PushWithin
// of the previous one. Only then is pushing worth the cost of starting and stopping it. It goes on for every batch
// that fits into a Piece, because stopping costs a round trip.
const (
	smallBatch = 32 << 10
	pushAfter  = 3
	PushWithin = 5 * time.Second
)

// pushState is a leader's state for pushing batches to its followers during one leader epoch.
type pushState struct {
	run  int       // run counts consecutive small appends, up to pushAfter.
	last time.Time // last is the time of the latest append.
	list []pushTarget
}

// pushTarget tracks one follower from the start of pushing until its fetch offset has caught up with the pushed
// batches.
type pushTarget struct {
	replica  kafka.BrokerID
	by       Pusher       // by is nil once pushing has stopped.
	parkedAt kafka.Offset // parkedAt is the offset of the follower's parked fetch, or NoOffset once that fetch is answered.
	next     kafka.Offset // next is the offset after the last pushed batch.
	start    kafka.Offset // start is the follower's log start offset.
	compact  bool         // compact is true if the topic was compacted when pushing started.
}

func (s *pushState) of(replica kafka.BrokerID) *pushTarget {
	for i := range s.list {
		if s.list[i].replica == replica {
			return &s.list[i]
		}
	}
	return nil
}

func (x *pushTarget) end(a *after) {
	x.by = nil
	a.change |= Unpushed
}

// Pushes groups the partition's methods for push replication, for both the leader and the follower role.
type Pushes struct{ p *Partition }

// Pushes returns the partition's methods for push replication.
func (p *Partition) Pushes() Pushes { return Pushes{p} }

// isPushable reports whether the topic can be replicated by pushing. Topics in page-cache mode cannot, because the
// leader counts their fetches as progress.
func (x Pushes) isPushable() bool { return !x.p.pageCache(x.p.config.Load()) }

// appendedLocked pushes a batch that the leader has just appended. If a follower does not get the batch,
// changedLocked stops pushing to that follower. With callerPushes it holds the idle streams, and returns them.
func (x Pushes) appendedLocked(span log.Span, batch []byte, callerPushes bool) (held []Pusher) {
	p := x.p
	fits := span.Length <= PushedMax && len(p.mu.term.ISR) > 1 && x.isPushable()
	small := fits && span.Length <= smallBatch
	if p.mu.pushes == nil {
		if !small {
			return nil
		}
		p.mu.pushes = &pushState{}
	}
	s, now := p.mu.pushes, p.clock.Now()
	switch {
	case !small:
		s.run = 0
	case now.Sub(s.last) > PushWithin:
		s.run = 1
	default:
		s.run = min(s.run+1, pushAfter)
	}
	s.last = now
	piece := Piece{Epoch: p.mu.epoch, From: span.Base, HighWatermark: p.highLocked(), Records: batch}
	for i := range s.list {
		to := &s.list[i]
		// Do not push to a follower that has missed a DeleteRecords. Its log would grow, and a recovery election
		// would prefer it to replicas that applied the deletion.
		follows := to.by != nil && to.next == span.Base && to.start >= p.log.Start() && to.compact == p.config.Load().Compact
		// The first batch of a segment is not pushed, because only a fetch response tells the follower about a
		// segment roll.
		if !fits || !follows || span.Position == 0 {
			continue
		}
		if callerPushes && to.by.Hold() {
			held = append(held, to.by)
		}
		if to.by.Push(p, piece, span.End) {
			to.next = span.End
		}
	}
	return held
}

// changedLocked sends a new high watermark to the followers that get pushes. After any other change, or a batch
// that was not pushed, it stops pushing so that the follower fetches.
func (x Pushes) changedLocked(a *after) {
	s := x.p.mu.pushes
	if s == nil {
		return
	}
	for i := range s.list {
		switch to := &s.list[i]; {
		case to.by == nil:
		case a.change&Altered != 0, to.next != x.p.log.End():
			to.end(a)
		case a.change&Committed != 0:
			to.by.SendHighWatermark(x.p, x.p.highLocked())
		}
	}
}

// pushVerdict says how push replication affects the handling of a follower's fetch.
type pushVerdict uint8

const (
	serveFetch pushVerdict = iota // The fetch is served normally.
	isPushed                      // The fetch stays parked, because pushes deliver everything.
	// The fetch offset is behind the pushes. An empty response makes the follower fetch again from its log end.
	staleFetch
	// The follower has all pushed batches. It gets a full response, because it discarded the responses sent
	// meanwhile.
	caughtUp
)

// fetchedLocked runs before a follower's fetch is read. It updates the push state and returns how to handle the
// fetch.
func (x Pushes) fetchedLocked(r FollowerRead, a *after) pushVerdict {
	s := x.p.mu.pushes
	if s == nil || r.CurrentEpoch != x.p.mu.epoch {
		return serveFetch
	}
	to := s.of(r.Replica)
	if to == nil {
		return serveFetch
	}
	parked := r.From == to.parkedAt
	if to.by != nil && to.by == r.Push.To && parked {
		return isPushed
	}
	if to.by != nil { // The fetch comes from a new session, or the follower has lost records.
		to.end(a)
	}
	to.parkedAt = kafka.NoOffset
	switch {
	case r.From >= to.next:
		s.list = slices.DeleteFunc(s.list, func(y pushTarget) bool { return y.replica == r.Replica })
		return caughtUp
	case parked:
		return staleFetch
	}
	return serveFetch
}

// End stops pushing to the follower, after a rejected or possibly lost push or report, or when the partition is
// idle. The follower's fetch is always answered, so that the follower reports its progress again.
func (x Pushes) End(replica kafka.BrokerID) {
	p := x.p
	var a after
	p.mu.Lock()
	defer p.release(&a)
	s := p.mu.pushes
	if s == nil {
		return
	}
	if s.of(replica) == nil {
		s.list = append(s.list, pushTarget{replica: replica, parkedAt: kafka.NoOffset})
	}
	s.run = 0
	s.of(replica).end(&a)
}

// Reported is like Partition.ReplicaDurable, for a follower that gets pushes and does not fetch. The reported
// offset also counts as the follower's fetch offset. The caller must hold no lock, because it may answer a request that the
// report has committed.
func (x Pushes) Reported(r isr.Report, epoch kafka.LeaderEpoch) kafka.ErrorCode {
	p := x.p
	var a after
	now := p.clock.Now()
	p.mu.Lock()
	if p.checkReplicaLocked(r.Replica, epoch) == kafka.ErrNone {
		p.applyLocked(p.mu.lead.Fetched(isr.Fetch{Replica: r.Replica, Epoch: r.Epoch, From: r.Durable}, now), now, &a)
	}
	code := p.reportedLocked(r, epoch, now, &a)
	if len(a.wake) > 0 { // The oldest commit comes first in the list. Consumers are woken before its response is written.
		defer a.wake[0].ArriveAndAnswer()
		a.wake = a.wake[1:]
	}
	p.release(&a)
	return code
}

// Awaits reports whether this replica leads in `epoch` and the follower has not yet reported all records below
// `end` as durable.
func (x Pushes) Awaits(replica kafka.BrokerID, epoch kafka.LeaderEpoch, end kafka.Offset) bool {
	p := x.p
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.checkReplicaLocked(replica, epoch) != kafka.ErrNone {
		return false
	}
	return slices.ContainsFunc(p.mu.lead.Describe(), func(r isr.ReplicaState) bool { return r.ID == replica && r.DurableEnd < end })
}

// Reporter is notified of a follower's durable progress instead of Options.Progressed while batches are pushed. It
// must not block.
type Reporter interface{ Progressed(*Partition) }

// Take appends a pushed piece on a follower, like Partition.Replicate, and reports whether it was accepted. The caller
// must start the flush. Later progress is reported to `to`.
func (x Pushes) Take(leader kafka.BrokerID, piece Piece, to Reporter) bool {
	push := follower.Response{IsPushed: true, PushedBy: leader, Epoch: piece.Epoch, From: piece.From, Records: piece.Records,
		HighWatermark: piece.HighWatermark}
	action, err := x.p.replicate(&Replicated{Response: push, KeepReserve: true, Later: true, NoWait: true, reporter: to})
	return action == follower.Append && err == nil
}

// ResetReporter sends the follower's progress to Options.Progressed again. The caller must repeat any report that
// the previous Reporter may have lost.
func (x Pushes) ResetReporter() {
	x.p.mu.Lock()
	defer x.p.mu.Unlock()
	x.p.mu.following.reporter = nil
}
