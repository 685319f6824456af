package txncoord

import (
	"cmp"
	"log/slog"
	"slices"
	"sync/atomic"

	"holdfast/internal/coordinator/txn"
	"holdfast/internal/protocol/kafka"
)

// Report is how the transactions of this broker's coordinators are. It may show what is not committed yet.
type Report struct {
	// Unloaded are the partitions of __transaction_state that the metadata has this broker lead, and whose ids get no answer.
	Unloaded []kafka.PartitionIndex
	// Full are those that have no room for another id.
	Full []kafka.PartitionIndex
	// Fill is the share of its room for ids that the fullest one uses.
	Fill float64

	IDs, Open, Ending, InDoubt int
	Markers                    int // outstanding ones
	// Unfinished are the transactions that are open or ending: those in doubt, then the oldest.
	Unfinished []Unfinished
	// Decisions since the broker's start. TimedOut are among Aborted.
	Committed, Aborted, TimedOut int64
}

// Unfinished is a transaction that is open or ending.
type Unfinished struct {
	txn.Description
	// Refusals has the last answer for each outstanding marker that has had one.
	Refusals map[kafka.TopicPartition]kafka.ErrorCode
	// Cut are the partitions of an open one that have lost records since they joined it.
	Cut []kafka.TopicPartition
}

// Report tells how things are, with every unfinished transaction. Its work does not grow with the idle ids.
func (c *Coordinator) Report() Report { return c.report((*txn.Machine).Summary) }

// Troubled is a Report that lists, and counts as InDoubt, only the transactions that t selects.
func (c *Coordinator) Troubled(t txn.Trouble) Report {
	return c.report(func(m *txn.Machine) txn.Summary { return m.Troubled(&t) })
}

func (c *Coordinator) report(of func(*txn.Machine) txn.Summary) Report {
	r := Report{Unloaded: c.host.Unloaded(c.o.Self),
		Committed: c.ended.committed.Load(), Aborted: c.ended.aborted.Load(), TimedOut: c.ended.timedOut.Load()}
	for _, s := range c.host.Shards() {
		var summary txn.Summary
		if s.Look(func(m *txn.Machine) { summary = of(m) }) {
			r.add(s.Index(), &summary)
		}
	}
	slices.SortFunc(r.Unfinished, func(a, b Unfinished) int {
		return cmp.Or(cmp.Compare(rank(&a), rank(&b)), cmp.Compare(a.Began, b.Began), cmp.Compare(a.TransactionalID, b.TransactionalID))
	})
	for i := range r.Unfinished {
		u := &r.Unfinished[i]
		for _, p := range u.Partitions {
			if u.State == txn.Ongoing && !u.InDoubt && c.truncated(p) {
				u.Cut = append(u.Cut, kafka.TopicPartition{Topic: p.Topic, Partition: p.Index})
			}
		}
	}
	c.sender.explain(&r)
	return r
}

func rank(u *Unfinished) int {
	if u.InDoubt {
		return 0
	}
	return 1
}

func (r *Report) add(index kafka.PartitionIndex, s *txn.Summary) {
	r.IDs += s.IDs
	r.Open += s.Open
	r.Ending += s.Ending
	r.Fill = max(r.Fill, float64(s.Bytes)/float64(s.MaxBytes))
	if s.Bytes >= s.MaxBytes-s.MaxBytes/100 { // the next id may be a long one
		r.Full = append(r.Full, index)
	}
	for _, d := range s.Unfinished {
		if d.InDoubt {
			r.InDoubt++
		}
		r.Unfinished = append(r.Unfinished, Unfinished{Description: d, Refusals: make(map[kafka.TopicPartition]kafka.ErrorCode)})
	}
}

// explain adds what the outstanding markers have met.
func (s *sender) explain(r *Report) {
	byID := make(map[string]*Unfinished, len(r.Unfinished))
	for i := range r.Unfinished {
		byID[r.Unfinished[i].TransactionalID] = &r.Unfinished[i]
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for m, code := range s.mu.outbox.Outstanding() {
		r.Markers++
		if u := byID[m.TransactionalID]; u != nil && u.Transaction == m.Transaction && code != kafka.ErrNone {
			u.Refusals[kafka.TopicPartition{Topic: m.Partition.Topic, Partition: m.Partition.Index}] = code
		}
	}
}

// endings counts decisions.
type endings struct{ committed, aborted, timedOut atomic.Int64 }

// note counts one, and says in the log what its producer did not ask for.
func (e *endings) note(log *slog.Logger, m *txn.Marker) {
	if m.Again {
		return
	}
	if m.Commit {
		e.committed.Add(1)
	} else {
		e.aborted.Add(1)
	}
	if m.Cause == txn.ByTimeout {
		e.timedOut.Add(1)
	}
	if m.Cause != txn.ByClient {
		log.Info("a transaction is ended without its producer", "transactional_id", m.TransactionalID, "by", m.Cause.String(),
			"commit", m.Commit, "producer_id", m.ID, "producer_epoch", m.Epoch, "partitions", len(m.Partitions))
	}
}
