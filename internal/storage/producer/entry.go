package producer

import "holdfast/internal/protocol/kafka"

// Remembered is the number of batches kept per producer. Clients have at most
// five in flight, so that a retry is always one of the last five.
const Remembered = 5

// batch is one remembered append.
type batch struct {
	lastOffset   kafka.Offset
	timestamp    kafka.Timestamp // the batch's max timestamp; its append time in topics that stamp
	lastSequence kafka.Sequence
	offsetDelta  int32 // last offset minus base offset, and the same in sequences
	checksum     checksum
}

func (b batch) baseOffset() kafka.Offset { return b.lastOffset.Add(-int64(b.offsetDelta)) }

// entry is what is remembered of one producer. Entries are linked in the order
// of their last batch or marker. The fields fit into 112 bytes, which is a size class of the allocator.
type entry struct {
	id               kafka.ProducerID
	epoch            kafka.ProducerEpoch
	count            uint8           // batches in use
	weight           uint8           // what the table has counted for it, in units of weightUnit
	coordinatorEpoch int32           // of the last marker; -1 before the first
	timestamp        kafka.Timestamp // of the last batch or marker
	txnFirst         kafka.Offset    // base offset of the open transaction; NoOffset: none is open
	appendedAt       kafka.Timestamp // our clock at the last Apply, or at loading
	owner            Owner           // who wrote here in this epoch; zero: nobody knows
	newest           batch
	// older are the batches before it, oldest first. It is nil until there is a second batch, which most short-lived producers never send.
	older      *[Remembered - 1]batch
	prev, next *entry
}

// noCoordinatorEpoch is the epoch before any marker.
const noCoordinatorEpoch int32 = -1

// batch is one of the count remembered batches, of which 0 is the oldest.
func (e *entry) batch(i uint8) *batch {
	if i == e.count-1 {
		return &e.newest
	}
	return &e.older[i]
}

// mayBeginBelow reports whether the oldest thing that the entry remembers may lie below an offset. That is its oldest batch, or else
// the marker that has fenced the producer's earlier epochs, whose offset is not known.
func (e *entry) mayBeginBelow(offset kafka.Offset) bool {
	if e.beginsWithMarker() {
		return offset > 0
	}
	return e.batch(0).lastOffset < offset
}

// beginsWithMarker reports whether the entry has all batches of an epoch that a marker may have begun. That epoch holds even if the
// batches are truncated, because the transaction coordinator has verified it.
func (e *entry) beginsWithMarker() bool {
	if e.count == 0 {
		return true
	}
	first := e.batch(0)
	return e.epoch > 0 && e.isTransactional() && first.lastSequence == kafka.Sequence(first.offsetDelta)
}

// find returns the remembered batch with the given sequence numbers, or nil.
func (e *entry) find(last kafka.Sequence, offsetDelta int32) *batch {
	for i := e.count; i > 0; i-- {
		if b := e.batch(i - 1); b.lastSequence == last && b.offsetDelta == offsetDelta {
			return b
		}
	}
	return nil
}

// nextSequence is what the next batch of the current epoch must begin with.
func (e *entry) nextSequence() kafka.Sequence {
	if e.count == 0 {
		return 0
	}
	return e.newest.lastSequence.Add(1)
}

func (e *entry) push(b batch) {
	if e.count == Remembered {
		copy(e.older[:], e.older[1:])
		e.count--
	}
	if e.count > 0 {
		if e.older == nil {
			e.older = new([Remembered - 1]batch)
		}
		e.older[e.count-1] = e.newest
	}
	e.newest = b
	e.count++
}

// enter moves to another epoch, whose batches are all to come.
func (e *entry) enter(epoch kafka.ProducerEpoch) {
	if e.epoch != epoch {
		e.epoch = epoch
		e.forgetBatches()
	}
}

func (e *entry) forgetBatches() {
	e.count, e.newest = 0, batch{}
}

// isTransactional reports whether the producer has had a transaction or a marker here.
func (e *entry) isTransactional() bool {
	return e.txnFirst != kafka.NoOffset || e.coordinatorEpoch != noCoordinatorEpoch
}
