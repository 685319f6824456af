package coordruntime

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/producer"
)

// deferred holds replies and actions that are released together, once the records that they depend on are
// committed.
type deferred[A any] struct {
	replies []done
	actions []A
}

func (w *deferred[A]) reply(t *Ticket, value any) {
	w.replies = append(w.replies, done{t, Outcome{Value: value}})
}

// batch is one uncommitted append, together with the replies and actions that wait for its commit.
type batch[A any] struct {
	seq     effect.Seq // sequence number of the batch's effects
	receipt partition.Receipt
	deferred[A]
}

// doLocked executes the effects e: it appends the records, and then queues the replies and actions for release.
// `claim` is nil unless the call is part of a producer's transaction.
func (s *Shard[M, A]) doLocked(e effect.Effects[A], claim *producer.Verification) {
	if s.h.o.Used != nil {
		s.h.o.Used(s.mu.machine, e)
	}
	if len(e.Records) > 0 {
		invariant.Check(e.Seq == s.mu.last+1, "effects %d after %d", e.Seq, s.mu.last)
		if s.h.o.Faults.commitEarly() {
			s.appendLateLocked(e, claim)
		} else if code := s.appendLocked(e, claim); code != kafka.ErrNone {
			s.dropLocked("append: "+code.Error(), retryAfter)
			return
		}
	}
	for _, r := range e.Replies {
		if t := s.mu.calls[r.Call]; t != nil {
			delete(s.mu.calls, r.Call)
			s.deferredUntilLocked(r.After).reply(t, r.Response)
		}
	}
	for _, a := range e.Actions {
		w := s.deferredUntilLocked(a.After)
		w.actions = append(w.actions, a.Value)
	}
	s.releaseCommittedLocked()
}

// appendLocked appends the records of e as one batch, stamped with the wall-clock time.
func (s *Shard[M, A]) appendLocked(e effect.Effects[A], claim *producer.Verification) kafka.ErrorCode {
	invariant.Check((e.Transaction != nil) == (claim != nil), "records of transaction %v with the claim %v", e.Transaction, claim)
	var options record.Options
	if p := e.Transaction; p != nil {
		options = record.Options{Transactional: true, Producer: &record.Producer{ID: p.ID, Epoch: p.Epoch}}
	}
	s.mu.builder.Reset(options)
	now := s.h.o.Wall()
	for _, r := range e.Records {
		s.mu.builder.Append(now, r.Key, r.Value)
	}
	bytes, err := s.mu.builder.Build(nil)
	if err != nil {
		s.h.o.Log.Error("cannot encode records of "+s.h.o.Noun, "partition", s.Index(), "error", err)
		return kafka.ErrUnknownServerError
	}
	result := s.part.Append(partition.AppendRequest{Records: bytes, Claim: claim, Asked: -1, Wait: partition.WaitISR, Waiter: s.waiter(),
		Internal: &producer.Internal{Epoch: s.epoch, UsesReserve: e.Reserve}})
	if result.Code != kafka.ErrNone {
		s.h.o.Log.Warn(s.h.o.Noun+" cannot be written", "partition", s.Index(), "records", s.mu.builder.Count(),
			"bytes", len(bytes), "code", result.Code.Error(), "why", result.Message)
		return result.Code
	}
	s.appendedLocked(e.Seq, result.Receipt)
	return kafka.ErrNone
}

// waiter returns a waiter that wakes the host's goroutine when the outcome of an append is known. The waiter's
// callback takes no lock.
func (s *Shard[M, A]) waiter() *purgatory.Waiter {
	return purgatory.New(1, func() {
		s.appendDone.Store(true)
		s.h.poke()
	})
}

func (s *Shard[M, A]) appendedLocked(seq effect.Seq, receipt partition.Receipt) {
	s.mu.last = max(s.mu.last, seq)
	if s.h.o.Faults.commitEarly() || s.h.o.Faults.commitAtLeader() {
		s.mu.committed = s.mu.last
		return
	}
	s.mu.batches = append(s.mu.batches, batch[A]{seq: seq, receipt: receipt})
}

// deferredUntilLocked returns the list of replies and actions that is released when the records with the sequence
// number `after` are committed.
func (s *Shard[M, A]) deferredUntilLocked(after effect.Seq) *deferred[A] {
	if after <= s.mu.committed {
		return &s.mu.released
	}
	i := len(s.mu.batches) - 1
	for i >= 0 && s.mu.batches[i].seq != after {
		i--
	}
	invariant.Check(i >= 0, "something waits for effects %d of %d", after, s.mu.last)
	return &s.mu.batches[i].deferred
}

// releaseCommitted releases the replies and actions of all batches that are below the high watermark. If a batch
// has failed, the shard is dropped.
func (s *Shard[M, A]) releaseCommitted() {
	s.mu.Lock()
	defer s.unlock()
	s.releaseCommittedLocked()
}

func (s *Shard[M, A]) releaseCommittedLocked() {
	for s.mu.state == active && len(s.mu.batches) > 0 {
		b := &s.mu.batches[0]
		switch code := s.part.Outcome(b.receipt, partition.WaitISR); code {
		case kafka.ErrNone:
			s.mu.released.replies = append(s.mu.released.replies, b.replies...)
			s.mu.released.actions = append(s.mu.released.actions, b.actions...)
			s.mu.committed = max(s.mu.committed, b.seq)
			s.mu.batches = s.mu.batches[1:]
		case kafka.ErrRequestTimedOut, kafka.ErrNotEnoughReplicasAfterAppend: // the batch is not committed yet
			return
		default:
			s.dropLocked("commit: "+code.Error(), retryAfter)
			return
		}
	}
}
