package sharepartition

import "holdfast/internal/protocol/kafka"

// StoreCall is a request to the group coordinator to load or write the state of a share-partition.
type StoreCall struct {
	Token  int64 // Token is the fencing token in a write. In a load it is a nonce, by which the coordinator recognizes a retry.
	Number int64 // Number is the sequence number of a write, or 0 for a load.
	State  []byte
}

// Revision numbers the changes of a share-partition that its Lease must store at the coordinator.
type Revision uint64

// Lease is one leader's exclusive right to write the stored state of a share-partition. It lasts from the load
// until the coordinator refuses its token or the leader epoch ends. A Lease makes one call to the coordinator at a
// time, and repeats the call until it is committed.
type Lease struct {
	state *State // state is nil until the load has completed.
	epoch kafka.LeaderEpoch
	call  StoreCall
	// revision is the current revision, and stored the last committed one. covers is the revision that the
	// outstanding call will store, or 0 if there is no call.
	revision, covers, stored Revision
}

// NewLease returns a Lease whose first call loads the state from the coordinator.
func NewLease(epoch kafka.LeaderEpoch, nonce int64) *Lease {
	return &Lease{epoch: epoch, call: StoreCall{Token: nonce}, revision: 1}
}

// State returns the share-partition's state, or nil until it has been loaded.
func (l *Lease) State() *State { return l.state }

// Epoch returns the leader epoch to which the lease belongs.
func (l *Lease) Epoch() kafka.LeaderEpoch { return l.epoch }

// HasToken reports whether the state has been loaded, and the coordinator issued `token` for that load.
func (l *Lease) HasToken(token int64) bool { return l.state != nil && l.call.Token == token }

func (l *Lease) currentRevision() Revision {
	if q := l.state; q != nil && q.changed {
		q.changed = false
		l.revision++
	}
	return l.revision
}

// Join is called when a session begins to fetch. It returns the revision that must be stored (see IsStored) before
// the session gets records. This forces a call to the coordinator: the group's offsets may have been reset while no
// consumer fetched, and a leader with nothing to deliver would never notice.
func (l *Lease) Join() Revision {
	l.revision++
	return l.revision
}

// Refresh makes the lease store the state again, although only time has passed.
func (l *Lease) Refresh() { l.revision++ }

// IsStored reports whether the coordinator has committed a call that was made at or after the revision r.
func (l *Lease) IsStored(r Revision) bool { return l.stored >= r }

// IsDue reports whether the lease needs to make a call to the coordinator.
func (l *Lease) IsDue() bool { return !l.IsStored(l.currentRevision()) }

// Call returns the load or write to send to the coordinator. It returns the same call until Loaded or Written is
// called.
func (l *Lease) Call(m ClockReading) StoreCall {
	if l.covers != 0 {
		return l.call
	}
	l.covers = l.currentRevision()
	if l.state != nil {
		s := l.state.stored(l.epoch, m)
		l.call.Number++
		l.call.State = s.Encode()
	}
	return l.call
}

// Propose adds an initial state with the start offset `start` to the load, for a share-partition that has no state
// yet.
func (l *Lease) Propose(start kafka.Offset) {
	l.call.State = (&Stored{Epoch: l.epoch, Next: start}).Encode()
}

// ProposeInitPoint adds an InitPoint to the load, for a share-partition that has no state yet.
func (l *Lease) ProposeInitPoint(a InitPoint) { l.call.State = a.Encode() }

// Loaded applies the coordinator's response to the load; see Restore for the parameters. It returns the revision
// that must be stored before sessions get records. That is a new revision if restoring has changed the state.
func (l *Lease) Loaded(token int64, s Stored, epochEnd kafka.Offset, m ClockReading) (wait Revision) {
	l.state, l.call.Token = Restore(s, epochEnd, m), token
	l.Written()
	if l.state.changed {
		return l.currentRevision()
	}
	return l.stored
}

// Written records that the coordinator has committed the outstanding call.
func (l *Lease) Written() { l.stored, l.covers, l.call.State = l.covers, 0, nil }

// PendingAck tracks acknowledgements that are applied in memory but not yet confirmed to the consumer.
type PendingAck struct {
	revision  Revision
	archiving []Range // archiving are the records whose dead letters must be committed before the confirmation.
}

// Acknowledge applies well-formed acknowledgements, and returns a PendingAck to pass to Progress. It changes
// nothing and returns false unless h holds the locks of all the records.
func (l *Lease) Acknowledge(h Holder, acks []Ack, limits Limits, now kafka.Timestamp, released FailureKind) (PendingAck, bool) {
	if l.state == nil {
		return PendingAck{}, false
	}
	archived, durable, ok := l.state.acknowledge(h, acks, limits, now, released)
	if !durable {
		return PendingAck{}, ok
	}
	return PendingAck{revision: l.currentRevision(), archiving: archived}, true
}

// AckProgress says what a PendingAck is still waiting for.
type AckProgress uint8

// The stages of a PendingAck: it waits for the state to be stored, waits for dead letters, or is committed.
const (
	AwaitsState       AckProgress = iota
	AwaitsDeadLetters             // AwaitsDeadLetters means that the state is stored, and only dead letters are outstanding.
	AckCommitted
)

// Progress returns what the acknowledgements in p are still waiting for. It may be called at any time.
func (l *Lease) Progress(p *PendingAck) AckProgress {
	for len(p.archiving) > 0 && !l.state.isArchiving(p.archiving[0]) {
		p.archiving, p.revision = p.archiving[1:], l.currentRevision()
	}
	switch {
	case !l.IsStored(p.revision):
		return AwaitsState
	case len(p.archiving) > 0:
		return AwaitsDeadLetters
	}
	return AckCommitted
}

// isArchiving reports whether any record in the range is in the Archiving state.
func (q *State) isArchiving(within Range) bool {
	for _, r := range q.runsFrom(within.First) {
		if r.First >= within.End || r.state == archiving {
			return r.First < within.End
		}
	}
	return false
}
