package sim

import (
	"fmt"

	"holdfast/internal/coordinator/txn"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
)

// result is how a transaction has ended.
type result uint8

const (
	undecided result = iota
	committed
	aborted
)

func resultOf(commit bool) result {
	if commit {
		return committed
	}
	return aborted
}

func (r result) String() string { return [...]string{"undecided", "committed", "aborted"}[r] }

const (
	markerBytes = 78
	// openBytes is more than the batches and markers that transactional producers have under way to one partition.
	openBytes = 4 << 10
)

// work is what an application means by one transaction.
type work struct {
	id      string
	number  int
	batches []*txnBatch
	wanted  bool            // its producer has asked to commit
	unsure  bool            // it has aborted without waiting for a batch
	result  result          // the first that its producer was told, or a log has shown
	chosen  result          // by an operator who has found none
	named   txn.Transaction // by its coordinator, at its first verification
}

func (x *work) String() string { return fmt.Sprintf("transaction %d of %s", x.number, x.id) }

// ledger checks transactions against the committed histories of their partitions. It reads those as a consumer does: a marker
// ends whatever its producer id has open.
type ledger struct {
	w       *World
	works   []*work
	batches map[batchName]*txnBatch
	open    map[kafka.TopicIDPartition][]openBatch // by offset
	holders map[txn.Producer]*txnProducer
}

type batchName struct {
	to       kafka.TopicIDPartition
	producer txn.Producer
	sequence kafka.Sequence
}

type openBatch struct {
	*txnBatch
	at kafka.Offset
}

func newLedger(w *World) *ledger {
	return &ledger{w: w, batches: map[batchName]*txnBatch{}, open: map[kafka.TopicIDPartition][]openBatch{},
		holders: map[txn.Producer]*txnProducer{}}
}

// granted: an epoch has one holder, and leaves room to end its transaction and to fence it.
func (x *ledger) granted(p *txnProducer, next txn.Producer) {
	if x.holders[next] != nil || next.Epoch < 0 || next.Epoch > 32765 {
		x.w.find("%s is given %v, which is out of range or was given before", p.id, next)
	}
	x.holders[next] = p
}

func (x *ledger) begin(id string) *work {
	x.works = append(x.works, &work{id: id, number: len(x.works)})
	return x.works[len(x.works)-1]
}

func (x *ledger) sent(b *txnBatch) {
	b.work.batches = append(b.work.batches, b)
	x.batches[batchName{b.to, b.producer, b.sequence}] = b
}

func (x *ledger) batchOf(id kafka.TopicIDPartition, s span) *txnBatch {
	if groups := &x.w.load.groups; id == groups.shard() { // their coordinator has made the batch
		whole, _ := x.w.check.historyOf(id).at(s.base)
		if c := groups.labelledIn(x.w.check.written[whole]); c != nil {
			return c.batch
		}
		return nil
	}
	return x.batches[batchName{id, txn.Producer{ID: s.producer, Epoch: s.producerEpoch}, s.sequence}]
}

// commit takes down a transactional batch or a marker that is committed in its log. A batch is there once, as it was sent.
func (x *ledger) commit(r *replica, s span) {
	if s.marker != undecided {
		x.w.check.retention.of(r.id).book.Add("", epochOfWorld.UnixMilli(), markerBytes)
		x.mark(r.id, s)
		return
	}
	b := x.batchOf(r.id, s)
	if b == nil {
		x.w.find("%s commits %s, which nobody has sent there", r, s)
	}
	if r.isInternal() {
		b.bytes = x.w.check.written[s]
		b.work.batches = append(b.work.batches, b)
	}
	if h, err := record.ParseHeader(b.bytes); err != nil || h.CRC != s.crc || b.stored {
		x.w.find("DOUBLED: %s commits %s of %s, which it has already, or which was not sent so", r, s, b.work)
	}
	b.stored = true
	x.w.check.retention.of(r.id).book.Add("", b.written.UnixMilli(), int64(len(b.bytes)))
	x.open[r.id] = append(x.open[r.id], openBatch{b, s.base})
}

func (x *ledger) mark(id kafka.TopicIDPartition, s span) {
	var left []openBatch
	for _, b := range x.open[id] {
		if b.producer.ID != s.producer {
			left = append(left, b)
			continue
		}
		b.result = s.marker
		x.told(b.work, s.marker)
	}
	x.open[id] = left
}

// told: a transaction has one result, for its producer and in every partition, and commits only at its producer's word.
func (x *ledger) told(each *work, r result) {
	switch {
	case r == committed && !each.wanted:
		x.w.find("TORN: some of %s is committed, and its producer has not asked for that", each)
	case each.result == undecided:
		each.result = r
		x.w.count("transactions " + r.String())
	case each.result != r:
		x.w.find("TORN: %s is %v, and was %v before", each, r, each.result)
	}
}

// acked: what is acknowledged is in the log, where the acknowledgement says.
func (x *ledger) acked(b *txnBatch, at kafka.Offset) {
	if s, ok := x.w.check.historyOf(b.to).at(at); !ok || s.base != at || x.batchOf(b.to, s) != b {
		x.w.find("a batch of %s is acknowledged at offset %d, where it is not committed: %v", b.work, at, s)
	}
}

// decidedBelow is the first offset of a batch without a committed marker, or end if that is less.
func (x *ledger) decidedBelow(id kafka.TopicIDPartition, end kafka.Offset) kafka.Offset {
	if open := x.open[id]; len(open) > 0 {
		return min(open[0].at, end)
	}
	return end
}

// stable: neither a last stable offset nor the start of a log passes a batch whose marker is not committed.
func (x *ledger) stable(r *replica, lastStable, start kafka.Offset) {
	if open := x.open[r.id]; len(open) > 0 && max(lastStable, start) > open[0].at {
		x.w.find("%s starts at %d and has the last stable offset %d, and %s is open from %d",
			r, start, lastStable, open[0].work, open[0].at)
	}
}

// counts reports whether a reader of committed records sees those of a batch.
func (x *ledger) counts(id kafka.TopicIDPartition, s span) bool {
	if !s.transactional {
		return true
	}
	b := x.batchOf(id, s)
	return b != nil && b.result == committed
}

// mayComeAgain reports whether only its sequence would keep a late copy of a batch out: its producer keeps its epoch.
func (x *ledger) mayComeAgain(id kafka.TopicIDPartition, s span) bool {
	b := x.batchOf(id, s)
	return b != nil && b.of.version == 1 && b.of.producer == b.producer && b.of.x.newest[b.of.id] == b.of
}

// read: who reads an answer and drops what it calls aborted, as clients do, is left with just what is committed.
// checker.read has found its batches below end to be those of the history.
func (x *ledger) read(id kafka.TopicIDPartition, by *node, end kafka.Offset, a consumed) {
	dropping, begun := map[kafka.ProducerID]bool{}, map[log.Aborted]bool{}
	for rest := a.records; len(rest) > 0; {
		h, err := record.ParseHeader(rest)
		if err != nil || h.End() > end || record.Verify(rest[:h.Size()]) != nil {
			return
		}
		s := spanOf(h, rest[:h.Size()])
		rest = rest[h.Size():]
		for _, t := range a.aborted {
			if t.First < s.end && !begun[t] {
				begun[t], dropping[t.Producer] = true, true
			}
		}
		if s.marker == aborted {
			delete(dropping, s.producer)
		}
		if !s.transactional || h.Attributes.Control() || h.IsEmpty() {
			continue
		}
		b, seen := x.batchOf(id, s), resultOf(!dropping[s.producer])
		if b == nil && x.w.check.isRotten(by, id) {
			return
		}
		if b.result != seen {
			x.w.find("READ: %s serves %s of %s as %v, and it is %v; aborted: %v", by, s, b.work, seen, b.result, a.aborted)
		}
		x.w.count("transactional batches read")
	}
}

// unrest says which transaction has not ended; empty: none.
func (x *ledger) unrest() string {
	for _, each := range x.works {
		for _, b := range each.batches {
			if b.stored && b.result == undecided && !x.isPurged(b) {
				return fmt.Sprintf("%s is open in partition %d", each, b.to.Partition)
			}
		}
	}
	return ""
}

// rest: all of a committed transaction is there.
func (x *ledger) rest() {
	for _, each := range x.works {
		for _, b := range each.batches {
			if each.result == committed && b.result != committed && !x.isPurged(b) {
				x.w.find("LOST: %s is committed, and its batch in partition %d is %v", each, b.to.Partition, b.result)
			}
		}
	}
}

func (x *ledger) isPurged(b *txnBatch) bool { return x.w.check.newest.TopicByID(b.to.TopicID) == nil }
