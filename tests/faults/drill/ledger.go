package drill

import (
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/sites"
)

// The topics that the restore test writes to.
const (
	Plain         = "plain"
	Trimmed       = "trimmed"
	Transactional = "transactional"
	Compacted     = "compacted" // Compacted is written both with and without transactions.
)

// sentRecord tracks a record that was given to a producer. The record's number is in a header, because a tombstone
// has no value.
type sentRecord struct {
	content   string
	offset    int64     // offset is -1 until the record is acknowledged.
	aborted   bool      // aborted is true if the producer does not intend to commit the record.
	committed time.Time // committed is when the producer learned that the record is committed, or zero if it never did.
	record    *kgo.Record
}

// timedOffset is a partition offset together with the time of the event that set it.
type timedOffset struct {
	offset int64
	at     time.Time
}

// Ledger records the writes, DeleteRecords requests and offset commits of the test's clients. It is safe for
// concurrent use.
type Ledger struct {
	mu      sync.Mutex
	sent    []*sentRecord
	trims   map[sites.Partition][]timedOffset // trims holds the DeleteRecords offsets, with the time of each request.
	commits map[sites.Partition][]timedOffset // commits holds the group's committed offsets, with the time of each acknowledgement.
	ends    map[sites.Partition]int64         // ends holds the offset after the last committed record of each partition.
}

// NewLedger returns an empty Ledger.
func NewLedger() *Ledger {
	return &Ledger{trims: map[sites.Partition][]timedOffset{}, commits: map[sites.Partition][]timedOffset{},
		ends: map[sites.Partition]int64{}}
}

func partitionOf(r *kgo.Record) sites.Partition {
	return sites.Partition{Topic: r.Topic, Partition: r.Partition}
}

func contentOf(r *kgo.Record) string {
	return fmt.Sprintf("%v key %q, value %q, tombstone %t, time %d", partitionOf(r), r.Key, r.Value, r.Value == nil,
		r.Timestamp.UnixMilli())
}

// find returns the ledger's entry for a record, or nil if the record was not registered with Send.
func (l *Ledger) find(r *kgo.Record) *sentRecord {
	if len(r.Headers) != 1 {
		return nil
	}
	n, err := strconv.Atoi(string(r.Headers[0].Value))
	if err != nil || n < 0 || n >= len(l.sent) {
		return nil
	}
	return l.sent[n]
}

// Send registers records and gives each a number in a header. Call it before producing the records.
func (l *Ledger) Send(records []*kgo.Record, toBeAborted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range records {
		r.Headers = []kgo.RecordHeader{{Key: "number", Value: fmt.Append(nil, len(l.sent))}}
		l.sent = append(l.sent, &sentRecord{content: contentOf(r), offset: -1, aborted: toBeAborted, record: r})
	}
}

// Commit marks acknowledged records as committed. For transactional records, call it only after the transaction's
// commit was acknowledged.
func (l *Ledger) Commit(records []*kgo.Record, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range records {
		s := l.find(r)
		s.offset, s.committed = r.Offset, at
		l.ends[partitionOf(r)] = max(l.ends[partitionOf(r)], r.Offset+1)
	}
}

// End returns the offset after the partition's last committed record.
func (l *Ledger) End(p sites.Partition) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ends[p]
}

// Trim records a DeleteRecords request up to the offset `start`. Call it before sending the request.
func (l *Ledger) Trim(p sites.Partition, start int64, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.trims[p] = append(l.trims[p], timedOffset{start, at})
}

// CommitOffset records an offset commit of the group. Call it when the commit is acknowledged.
func (l *Ledger) CommitOffset(p sites.Partition, offset int64, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.commits[p] = append(l.commits[p], timedOffset{offset, at})
}

// CommittedOffset returns the group's highest offset whose commit was acknowledged before the time `by`.
func (l *Ledger) CommittedOffset(p sites.Partition, by time.Time) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return highest(l.commits[p], by)
}

func highest(marks []timedOffset, by time.Time) (offset int64) {
	for _, m := range marks {
		if m.at.Before(by) {
			offset = max(offset, m.offset)
		}
	}
	return offset
}

// Verdict is the result of checking a restored cluster. It has a line for each lost or wrong record, and counts the
// records that the restore point had to cover.
type Verdict struct {
	Lost, Wrong               []string
	Kept, Superseded, Trimmed int
	Aborted                   int // Aborted counts the aborted records that are correctly absent.
}

// Judge checks a restored cluster against the restore point that was created between `began` and `finished`. A
// restore point captures the log start offsets at an unknown time in that interval.
func (l *Ledger) Judge(restored sites.Logs, began, finished time.Time) (v Verdict) {
	l.mu.Lock()
	defer l.mu.Unlock()
	type key struct {
		sites.Partition
		key string
	}
	has, newest := map[*sentRecord]bool{}, map[key]int64{}
	for p, records := range restored {
		for _, r := range records {
			s := l.find(r)
			if fault := faultOf(r, s, has[s]); fault != "" {
				v.Wrong = append(v.Wrong, fmt.Sprintf("offset %d of %s: %s", r.Offset, contentOf(r), fault))
			}
			has[s], newest[key{p, string(r.Key)}] = true, r.Offset
		}
	}
	for _, s := range l.sent {
		switch p := partitionOf(s.record); {
		case s.aborted && !has[s]:
			v.Aborted++
		case s.committed.IsZero() || !s.committed.Before(began):
		case has[s]:
			v.Kept++
		case p.Topic == Compacted && newest[key{p, string(s.record.Key)}] > s.offset:
			v.Superseded++
		case s.offset < highest(l.trims[p], finished):
			v.Trimmed++
		default:
			v.Lost = append(v.Lost, fmt.Sprintf("offset %d of %s, committed %v earlier", s.offset, s.content, began.Sub(s.committed)))
		}
	}
	return v
}

func faultOf(r *kgo.Record, s *sentRecord, seen bool) string {
	switch {
	case s == nil || s.content != contentOf(r):
		return "nobody has sent it"
	case s.aborted:
		return "it was aborted"
	case seen:
		return "it is there twice"
	case s.offset >= 0 && s.offset != r.Offset:
		return fmt.Sprint("it had offset ", s.offset)
	}
	return ""
}
