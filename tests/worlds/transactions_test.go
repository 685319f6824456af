package worlds_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/trial/history"
)

func beginTransactions(w *world) func() {
	s := w.lasting("payments", 2)
	s.follow()
	judge := s.loadTransactions("payer")
	return func() {
		if judge() > 0 {
			w.meet("transactions")
		}
	}
}

// loadTransactions runs a producer that commits, aborts and crashes. Each successor has the same transactional id.
// The returned check gives the number of committed records.
func (s *stream) loadTransactions(id string) (judge func() int) {
	w := s.w
	var all [][]*entry
	w.repeat("transactions of "+id, 500*time.Millisecond, func(dice *rand.Rand) {
		c, writer := w.main.producer(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Second)), s.newWriter()
		defer c.Close()
		for w.rest(w.pace(dice)) {
			entries, err := s.transact(c, writer, dice)
			all = append(all, entries)
			if err != nil {
				w.record("%s: the producer ends: %v", s.topic, err)
				return
			}
		}
	})
	return func() int {
		has := s.judge()
		for _, entries := range all {
			if slices.ContainsFunc(entries, func(e *entry) bool { return has[e] != has[entries[0]] }) {
				w.fail("%s has only a part of the transaction with %v", s.topic, entries)
			}
		}
		return len(has)
	}
}

var errCrash = errors.New("it crashes on purpose")

// transact writes one transaction to all partitions. After an error, the producer must be discarded.
func (s *stream) transact(c *kgo.Client, writer history.Writer, dice *rand.Rand) (entries []*entry, _ error) {
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	if err := c.BeginTransaction(); err != nil {
		return nil, err
	}
	var records []*kgo.Record
	var written kgo.FirstErrPromise
	for i := range s.partitions + dice.Int32N(4) {
		e, r := s.next(writer, i%s.partitions, dice)
		entries, records = append(entries, e), append(records, r)
		promise := written.Promise()
		c.Produce(ctx, r, func(r *kgo.Record, err error) {
			if err == nil {
				s.noteWritten(r)
			}
			promise(r, err)
		})
	}
	err := c.Flush(ctx)
	if err == nil {
		err = written.Err()
	}
	<-time.After(between(dice, 0, 200*time.Millisecond))
	switch end := dice.IntN(12); {
	case err != nil || end == 0:
		s.abort(entries) // This transaction will never be committed.
		return entries, errors.Join(err, errCrash)
	case end < 4:
		s.abort(entries)
		return entries, c.EndTransaction(ctx, kgo.TryAbort)
	}
	if err := c.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return entries, err
	}
	for i, e := range entries {
		s.acknowledge(e, records[i].Offset)
	}
	return entries, nil
}

func (s *stream) abort(entries []*entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range entries {
		if e.seenIn != "" {
			s.w.fail("%s has had %v of %s while its transaction was open", e.seenIn, e, s.topic)
		}
		e.outcome, e.settled = aborted, time.Now()
		s.checker.Fail(e.value)
		s.w.record("%s: %v is aborted", s.topic, e.value)
	}
}
