package host

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/producer"
)

// Every call names the waiter that is told when the outcome is there; it must wait for one arrival per
// ticket. A nil shard is one that is not here.

// callsMax is the most calls that one partition owes an answer, and appends that it waits for. What comes above
// is told to come again.
const callsMax = 100_000

// Ask is a request to a machine, which replies to id now or later.
type Ask[M, A any] = func(m M, now kafka.Timestamp, id effect.CallID) effect.Effects[A]

// Check may refuse a call. It is made under the shard's lock, just before the machine sees the call.
type Check = func() kafka.ErrorCode

// Call hands a request to the machine, whatever room the log has.
func (s *Shard[M, A]) Call(w *purgatory.Waiter, ask Ask[M, A], checks ...Check) *Ticket {
	return s.call(w, effect.NoRoom, nil, ask, checks)
}

// CallWrite hands a request that writes to the machine, while the log has room: a machine whose append is
// refused is lost, with all that its other clients are about, and what has no room can be refused before.
func (s *Shard[M, A]) CallWrite(w *purgatory.Waiter, ask Ask[M, A], checks ...Check) *Ticket {
	return s.call(w, effect.HasRoom, nil, ask, checks)
}

// CallInTransaction is CallWrite for a request whose records are part of a producer's transaction, which claim proves.
// Whether that is still open is decided before the machine sees the request, so a fenced producer costs nobody else
// anything. No marker comes in between: all go through CallAfter. The codes are those of partition.Transactions.Admit.
func (s *Shard[M, A]) CallInTransaction(w *purgatory.Waiter, claim producer.Claim, ask Ask[M, A], checks ...Check) *Ticket {
	admit := func() kafka.ErrorCode {
		return s.part.Transactions().Admit(claim, claim.Txn.Producer, claim.Txn.Epoch)
	}
	return s.call(w, effect.HasRoom, &claim, ask, append([]Check{admit}, checks...))
}

func (s *Shard[M, A]) call(w *purgatory.Waiter, least effect.Room, claim *producer.Claim, ask Ask[M, A], checks []Check) *Ticket {
	room, code := s.enter()
	if code != kafka.ErrNone {
		return Refused(w, code)
	}
	for i := 0; i < len(checks) && code == kafka.ErrNone; i++ {
		code = checks[i]()
	}
	if code == kafka.ErrNone && room > least {
		code = kafka.ErrCoordinatorNotAvailable
	}
	if code != kafka.ErrNone {
		s.mu.Unlock()
		return Refused(w, code)
	}
	defer s.unlock()
	t := s.ticketLocked(w)
	s.mu.calls[t.id] = t
	now := s.beginLocked(room)
	s.doLocked(ask(s.mu.machine, now, t.id), claim)
	return t
}

// Write appends something to the shard's partition without waiting, and has w told when the outcome may be known.
// If it refuses, it has appended nothing.
type Write = func(w *purgatory.Waiter) (partition.Receipt, kafka.ErrorCode)

// CallAfter is a call about something that the partition writes by itself, a marker. The machine hears of it in the order
// of the log, and returns effects that have the next number and no records. That number is committed with the receipt.
func (s *Shard[M, A]) CallAfter(w *purgatory.Waiter, write Write, ask Ask[M, A]) *Ticket {
	room, code := s.enter()
	if code != kafka.ErrNone {
		return Refused(w, code)
	}
	receipt, code := write(s.waiter())
	if code != kafka.ErrNone {
		s.mu.Unlock()
		return Refused(w, code)
	}
	defer s.unlock()
	s.appendedLocked(s.mu.last+1, receipt)
	t := s.ticketLocked(w)
	s.mu.calls[t.id] = t
	now := s.beginLocked(room)
	s.doLocked(ask(s.mu.machine, now, t.id), nil)
	return t
}

// Read asks the machine for something that it knows. The outcome's value is a T.
func Read[M Machine[A], A, T any](s *Shard[M, A], w *purgatory.Waiter, ask func(m M) effect.Read[T]) *Ticket {
	if _, code := s.enter(); code != kafka.ErrNone {
		return Refused(w, code)
	}
	defer s.unlock()
	t := s.ticketLocked(w)
	got := ask(s.mu.machine)
	s.behindLocked(got.After).reply(t, got.Value)
	return t
}

// Tell gives the machine a command that has no reply. It reports false if the shard does not answer.
func (s *Shard[M, A]) Tell(command func(m M, now kafka.Timestamp) effect.Effects[A]) bool {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.unlock()
	if s.mu.state != active {
		return false
	}
	s.commandLocked(command)
	return true
}

// Look calls see under the shard's lock. What it sees may not be committed, so it is not for clients.
// It reports false if the shard does not answer.
func (s *Shard[M, A]) Look(see func(m M)) bool {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.state != active {
		return false
	}
	see(s.mu.machine)
	return true
}

// enter takes the lock for a client's request, unless it returns a refusal.
func (s *Shard[M, A]) enter() (effect.Room, kafka.ErrorCode) {
	if s == nil {
		return effect.NoRoom, kafka.ErrNotCoordinator
	}
	s.mu.Lock()
	code := kafka.ErrCoordinatorLoadInProgress // every client comes again after a pause
	switch admits := s.part.Admits(); {
	case s.mu.state == loading:
	case s.mu.state == dead, admits == kafka.ErrNotLeaderOrFollower: // also one that is cut off: somebody else may lead
		code = kafka.ErrNotCoordinator
	case len(s.mu.calls)+len(s.mu.batches) < callsMax:
		return s.room(admits), kafka.ErrNone
	}
	s.mu.Unlock()
	return effect.NoRoom, code
}

func (s *Shard[M, A]) ticketLocked(w *purgatory.Waiter) *Ticket {
	s.mu.nextCall++
	return &Ticket{shard: s, id: s.mu.nextCall, waiter: w}
}

// abandon forgets a call that nobody waits for. The machine's reply, if one comes, finds nobody.
func (s *Shard[M, A]) abandon(t *Ticket) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.calls, t.id)
}
