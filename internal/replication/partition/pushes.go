package partition

import (
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/log"
)

// A leader pushes small batches to an in-sync follower instead of answering its fetch (decisions/0028). It begins at a
// fetch that has matched and finds nothing to read, and that fetch stays parked at its old position meanwhile. Whatever is
// out of the ordinary ends the pushing: the fetch is answered, and goes on from where the follower is.

// Pusher is the way to one follower. Its methods are called under the partition's lock: they never wait, and call nobody.
type Pusher interface {
	// Begin reports whether the way is open for the partition, whose follower has everything below at.From.
	Begin(p *Partition, at Piece) bool
	// Push copies a batch that ends at end, and reports whether there was room for it.
	Push(p *Partition, batch Piece, end kafka.Offset) bool
	// Tell has a high watermark reach the follower soon.
	Tell(p *Partition, highWatermark kafka.Offset)
}

// Piece is what a leader pushes: whole batches from an offset on, or none.
type Piece struct {
	Epoch         kafka.LeaderEpoch
	From          kafka.Offset
	HighWatermark kafka.Offset
	Records       []byte
}

// Pushing is worth its beginning and its end after pushAfter appends of at most PushedMax bytes, each within pushWithin of
// the one before. Larger ones are cheaper to send from the file.
const (
	PushedMax  = 32 << 10
	pushAfter  = 3
	pushWithin = 250 * time.Millisecond
)

// pushes is what a leader knows of pushing in one epoch.
type pushes struct {
	run  int       // small appends in a row, up to pushAfter
	last time.Time // of them
	list []pushed
}

// pushed is one follower, from the beginning of the pushing until its fetch has caught up with that.
type pushed struct {
	replica kafka.BrokerID
	by      Pusher       // nil: the pushing has ended
	asked   kafka.Offset // the position of the fetch that was parked; NoOffset once that is answered
	next    kafka.Offset // the end of what was pushed
	start   kafka.Offset // of the follower's log
}

func (s *pushes) of(replica kafka.BrokerID) *pushed {
	for i := range s.list {
		if s.list[i].replica == replica {
			return &s.list[i]
		}
	}
	return nil
}

func (x *pushed) end(a *after) {
	x.by = nil
	a.change |= Unpushed
}

// Pushes is the side of a partition that has to do with pushing, as a leader and as a follower.
type Pushes struct{ p *Partition }

// Pushes returns that side.
func (p *Partition) Pushes() Pushes { return Pushes{p} }

// suits reports whether a piece says all that the topic's followers have to know. In page-cache mode a leader
// counts fetches, and the records of a compacted log come with what compaction has done to it.
func (x Pushes) suits() bool {
	c := x.p.config.Load()
	return !c.Compact && !x.p.pageCache(c)
}

// appendedLocked pushes a batch that the leader has just written. Where it does not, changedLocked ends the pushing.
// Markers are fetched, as those of a group's offsets have to be: in one answer, all of them take one flush.
func (x Pushes) appendedLocked(span log.Span, batch []byte, marker bool) {
	p := x.p
	small := span.Length <= PushedMax && !marker && len(p.mu.term.ISR) > 1 && x.suits()
	if p.mu.pushes == nil {
		if !small {
			return
		}
		p.mu.pushes = &pushes{}
	}
	s, now := p.mu.pushes, p.clock.Now()
	switch {
	case !small:
		s.run = 0
	case now.Sub(s.last) > pushWithin:
		s.run = 1
	default:
		s.run = min(s.run+1, pushAfter)
	}
	s.last = now
	piece := Piece{Epoch: p.mu.epoch, From: span.Base, HighWatermark: p.highLocked(), Records: batch}
	for i := range s.list {
		to := &s.list[i]
		// A log that lacks a trim must not grow: a recovery election would prefer it to those that have the trim.
		follows := to.by != nil && to.next == span.Base && to.start >= p.log.Start()
		// Only a fetch tells where a segment begins.
		if small && follows && span.Position > 0 && to.by.Push(p, piece, span.End) {
			to.next = span.End
		}
	}
}

// changedLocked passes a moved high watermark on, and leaves all other news to the fetch, and records that were not pushed.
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
			to.by.Tell(x.p, x.p.highLocked())
		}
	}
}

// readTurn is what pushing makes of a follower's read.
type readTurn uint8

const (
	fetches   readTurn = iota // nothing
	isPushed                  // there is nothing to say
	overtaken                 // the position is older than the pushes: an answer without records has the follower ask anew
	caughtUp                  // it has all pushes: it is told everything, because it has dropped the answers since
)

// fetchedLocked comes before a follower's read.
func (x Pushes) fetchedLocked(r ReadRequest, a *after) readTurn {
	s := x.p.mu.pushes
	if s == nil || r.CurrentEpoch != x.p.mu.epoch {
		return fetches
	}
	to := s.of(r.Replica)
	if to == nil {
		return fetches
	}
	parked := r.From == to.asked
	if to.by != nil && to.by == r.Pusher && parked {
		return isPushed
	}
	if to.by != nil { // another session, or a follower that has lost records
		to.end(a)
	}
	to.asked = kafka.NoOffset
	switch {
	case r.From >= to.next:
		s.list = slices.DeleteFunc(s.list, func(y pushed) bool { return y.replica == r.Replica })
		return caughtUp
	case parked:
		return overtaken
	}
	return fetches
}

// beginLocked comes after a read whose position has matched, and reports whether pushing has begun.
func (x Pushes) beginLocked(r ReadRequest, now time.Time) bool {
	p, s := x.p, x.p.mu.pushes
	if r.Pusher == nil || s == nil || s.run < pushAfter || now.Sub(s.last) > pushWithin || s.of(r.Replica) != nil {
		return false
	}
	lacks := r.From != p.log.End() || r.LogStart < p.log.Start()
	counts := p.mu.lead.InSync(r.Replica) && slices.Contains(p.mu.term.Candidates, isr.Candidate{ID: r.Replica, Epoch: r.ReplicaEpoch})
	if lacks || !counts || p.mu.failed != nil || p.mu.lead.Defers(now) || !x.suits() || p.log.Told().Used > 0 {
		return false
	}
	if !r.Pusher.Begin(p, Piece{Epoch: p.mu.epoch, From: r.From, HighWatermark: p.highLocked()}) {
		return false
	}
	s.list = append(s.list, pushed{replica: r.Replica, by: r.Pusher, asked: r.From, next: r.From, start: r.LogStart})
	return true
}

// End has a follower fetch again: a piece or a report was refused or may be lost, or nothing is written any more.
// Its fetch is answered in any case, so that it repeats its progress.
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
		s.list = append(s.list, pushed{replica: replica, asked: kafka.NoOffset})
	}
	s.run = 0
	s.of(replica).end(&a)
}

// Reported is Partition.ReplicaDurable for a follower that does not fetch: the report is its position, too.
func (x Pushes) Reported(r isr.Report, epoch kafka.LeaderEpoch) kafka.ErrorCode {
	p := x.p
	var a after
	now := p.clock.Now()
	p.mu.Lock()
	defer p.release(&a)
	if p.checkReplicaLocked(r.Replica, epoch) == kafka.ErrNone {
		p.applyLocked(p.mu.lead.Fetched(isr.Fetch{Replica: r.Replica, Epoch: r.Epoch, From: r.Durable}, now), &a)
	}
	return p.reportedLocked(r, epoch, now, &a)
}

// Awaits reports whether the leader of that epoch still waits for a follower to have everything below end.
func (x Pushes) Awaits(replica kafka.BrokerID, epoch kafka.LeaderEpoch, end kafka.Offset) bool {
	p := x.p
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.checkReplicaLocked(replica, epoch) != kafka.ErrNone {
		return false
	}
	return slices.ContainsFunc(p.mu.lead.Describe(), func(r isr.ReplicaState) bool { return r.ID == replica && r.DurableEnd < end })
}

// Reporter hears of a follower's progress in the place of Options.Progressed, and never waits.
type Reporter interface{ Progressed(*Partition) }

// Take is Partition.Replicate for a piece, and reports whether it was taken: from the leader of the present epoch, at the end of
// a log that a fetch has matched in it. The caller has the flush round begun. Progress goes to the reporter from here on.
func (x Pushes) Take(leader kafka.BrokerID, piece Piece, to Reporter) bool {
	p := x.p
	r := Replicated{Epoch: piece.Epoch, From: piece.From, Records: piece.Records, HighWatermark: piece.HighWatermark,
		KeepReserve: true, Later: true}
	var a after
	p.takeTurn()
	p.mu.Lock()
	_, matched := p.mu.following.rules.Progress(0)
	fits := p.freshLocked(r) && matched && p.mu.following.leader == leader
	p.mu.Unlock()
	taken := fits && x.suits() && !p.isCompacted(r) && p.examine(r) == nil
	p.mu.Lock()
	if taken && len(r.Records) > 0 {
		p.mu.following.reporter = to
	}
	taken = taken && p.takeOverLocked(r, &a) == nil
	p.noticeLocked(&a)
	p.mu.Unlock()
	p.forgetReceived()
	p.endTurn()
	p.finish(&a)
	return taken
}

// Recall has progress go to Options.Progressed again. The caller repeats what the reporter may have lost.
func (x Pushes) Recall() {
	x.p.mu.Lock()
	defer x.p.mu.Unlock()
	x.p.mu.following.reporter = nil
}
