package txnsvc

import (
	"cmp"
	"log/slog"
	"slices"
	"sync/atomic"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/protocol/kafka"
)

// Report describes the transactions that this broker coordinates, for metrics and health checks. It may include
// changes that are not committed yet.
type Report struct {
	// Unloaded lists the partitions of __transaction_state that this broker leads according to the metadata but
	// cannot serve, because they are not loaded.
	Unloaded []kafka.PartitionIndex
	// Full lists the partitions of __transaction_state that have no memory left for another transactional id.
	Full []kafka.PartitionIndex
	// Fill is the fraction of its memory limit for ids that the fullest partition of __transaction_state uses.
	Fill float64

	IDs, Open, Ending, InDoubt int
	Markers                    int // number of transaction markers that are not committed yet
	// Unfinished lists the open or ending transactions. In-doubt transactions come first, followed by the others
	// from oldest to newest.
	Unfinished []Unfinished
	// Committed, Aborted and TimedOut count the transactions that were decided since the broker started. Aborted
	// includes TimedOut.
	Committed, Aborted, TimedOut int64
}

// Unfinished describes a transaction that is open or whose markers are still being written.
type Unfinished struct {
	txn.Description
	// Refusals holds the last error for each partition whose outstanding marker has failed at least once.
	Refusals map[kafka.TopicPartition]kafka.ErrorCode
	// Truncated lists the partitions of an open transaction that may have lost records since they were added to the
	// transaction.
	Truncated []kafka.TopicPartition
}

// Report returns the coordinator's counts and all open or ending transactions. The cost does not grow with the
// number of idle transactional ids.
func (c *Coordinator) Report() Report { return c.report((*txn.Machine).Summary) }

// ProblemReport works like Report, but lists only the transactions that the filter t selects. Report.InDoubt counts
// only the listed transactions.
func (c *Coordinator) ProblemReport(t txn.ProblemFilter) Report {
	return c.report(func(m *txn.Machine) txn.Summary { return m.ProblemSummary(&t) })
}

func (c *Coordinator) report(of func(*txn.Machine) txn.Summary) Report {
	r := Report{Unloaded: c.host.Unloaded(c.o.Self),
		Committed: c.decisions.committed.Load(), Aborted: c.decisions.aborted.Load(), TimedOut: c.decisions.timedOut.Load()}
	for _, s := range c.host.Shards() {
		var summary txn.Summary
		if s.Inspect(func(m *txn.Machine) { summary = of(m) }) {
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
				u.Truncated = append(u.Truncated, kafka.TopicPartition{Topic: p.Topic, Partition: p.Index})
			}
		}
	}
	c.sender.addMarkerErrors(&r)
	return r
}

// Conflicts returns the transactional ids that two producers have recently used at the same time. The ids with the most
// conflicts come first.
func (c *Coordinator) Conflicts(wall kafka.Timestamp) (all []clienthistory.Conflict) {
	for _, s := range c.host.Shards() {
		s.Inspect(func(m *txn.Machine) { all = append(all, m.Conflicts(wall)...) })
	}
	slices.SortFunc(all, func(a, b clienthistory.Conflict) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.TransactionalID, b.TransactionalID))
	})
	return all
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
	if s.Bytes >= s.MaxBytes-s.MaxBytes/100 { // count 99 % as full, because the next transactional id may be long
		r.Full = append(r.Full, index)
	}
	for _, d := range s.Unfinished {
		if d.InDoubt {
			r.InDoubt++
		}
		r.Unfinished = append(r.Unfinished, Unfinished{Description: d, Refusals: make(map[kafka.TopicPartition]kafka.ErrorCode)})
	}
}

// addMarkerErrors adds the number of outstanding markers, and the last error of each marker, to the report r.
func (s *sender) addMarkerErrors(r *Report) {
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

// decisionCounts counts committed, aborted and timed-out transactions.
type decisionCounts struct{ committed, aborted, timedOut atomic.Int64 }

// note counts one decided transaction, and logs the decision if the producer did not request it. A decision of an
// earlier coordinator is ignored.
func (e *decisionCounts) note(log *slog.Logger, m *txn.Marker) {
	if m.IsResend {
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
