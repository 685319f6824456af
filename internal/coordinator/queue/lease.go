package queue

import "holdfast/internal/protocol/kafka"

// Call is a load or a write, as the coordinator gets it.
type Call struct {
	Token  int64 // of a load: a nonce, by which the coordinator knows that it is repeated
	Number int64 // 0: a load
	State  []byte
}

// Revision counts the changes that a lease has to store.
type Revision uint64

// Lease is one leader's hold on the stored state of a queue, from its load until the coordinator refuses the token or the
// leader epoch ends. It makes one call at a time, and repeats it until it is committed.
type Lease struct {
	queue *Queue // nil until it is loaded
	epoch kafka.LeaderEpoch
	call  Call
	// covers is what the call will have stored; 0: there is no call.
	revision, covers, stored Revision
}

// NewLease begins with a load.
func NewLease(epoch kafka.LeaderEpoch, nonce int64) *Lease {
	return &Lease{epoch: epoch, call: Call{Token: nonce}, revision: 1}
}

// Queue is nil until the lease is loaded.
func (l *Lease) Queue() *Queue { return l.queue }

// Epoch is the leader epoch that the lease lives in.
func (l *Lease) Epoch() kafka.LeaderEpoch { return l.epoch }

// Has reports whether the lease was loaded under a token.
func (l *Lease) Has(token int64) bool { return l.queue != nil && l.call.Token == token }

func (l *Lease) mark() Revision {
	if q := l.queue; q != nil && q.changed {
		q.changed = false
		l.revision++
	}
	return l.revision
}

// Join is called for a session that begins to fetch. It gets records when IsStored says so of the result. The group may have
// been reset while nobody fetched, and a leader with nothing to deliver would never find out.
func (l *Lease) Join() Revision {
	l.revision++
	return l.revision
}

// Refresh has the state stored again, although nothing has changed but the time.
func (l *Lease) Refresh() { l.revision++ }

// IsStored reports whether the coordinator has committed a call that was made at or after a revision.
func (l *Lease) IsStored(r Revision) bool { return l.stored >= r }

// IsDue reports whether there is a call to make.
func (l *Lease) IsDue() bool { return !l.IsStored(l.mark()) }

// Call is the call that is due.
func (l *Lease) Call(m Moment) Call {
	if l.covers != 0 {
		return l.call
	}
	l.covers = l.mark()
	if l.queue != nil {
		s := l.queue.stored(l.epoch, m)
		l.call.Number++
		l.call.State = s.Encode()
	}
	return l.call
}

// Propose adds to the load where a queue begins that has no state yet.
func (l *Lease) Propose(start kafka.Offset) {
	l.call.State = (&Stored{Epoch: l.epoch, Next: start}).Encode()
}

// Arrive adds to the load when a leader has first heard of a queue that has no state yet.
func (l *Lease) Arrive(a Arrival) { l.call.State = a.Encode() }

// Loaded takes the answer to the load; see Restore. The result is as that of Join, for a queue that the log has changed.
func (l *Lease) Loaded(token int64, s Stored, epochEnd kafka.Offset, m Moment) (wait Revision) {
	l.queue, l.call.Token = Restore(s, epochEnd, m), token
	l.Written()
	if l.queue.changed {
		return l.mark()
	}
	return l.stored
}

// Written tells that the write is committed.
func (l *Lease) Written() { l.stored, l.covers, l.call.State = l.covers, 0, nil }

// Pledge is acknowledgements that have taken effect, and are not confirmed yet.
type Pledge struct {
	revision Revision
	doomed   []Range // whose dead letters it waits for
}

// Acknowledge applies well-formed acknowledgements. It changes nothing, and returns false, unless the holder has all their locks.
func (l *Lease) Acknowledge(h Holder, acks []Ack, limits Limits, now kafka.Timestamp, released Blame) (Pledge, bool) {
	if l.queue == nil {
		return Pledge{}, false
	}
	doomed, durable, ok := l.queue.acknowledge(h, acks, limits, now, released)
	if !durable {
		return Pledge{}, ok
	}
	return Pledge{revision: l.mark(), doomed: doomed}, true
}

// Progress is how far a pledge has come.
type Progress uint8

// The steps.
const (
	AwaitsState   Progress = iota
	AwaitsLetters          // all else is stored
	Kept
)

// Progress may be asked at any time.
func (l *Lease) Progress(p *Pledge) Progress {
	for len(p.doomed) > 0 && !l.queue.isArchiving(p.doomed[0]) {
		p.doomed, p.revision = p.doomed[1:], l.mark()
	}
	switch {
	case !l.IsStored(p.revision):
		return AwaitsState
	case len(p.doomed) > 0:
		return AwaitsLetters
	}
	return Kept
}

// isArchiving reports whether any record of a range is.
func (q *Queue) isArchiving(within Range) bool {
	for _, r := range q.from(within.First) {
		if r.First >= within.End || r.state == archiving {
			return r.First < within.End
		}
	}
	return false
}
