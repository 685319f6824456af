package drill

import (
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/sites"
)

// The topics.
const (
	Plain         = "plain"
	Trimmed       = "trimmed"
	Transactional = "transactional"
	Compacted     = "compacted" // with and without transactions
)

// sent is a record on its way. Its number is in a header, since a tombstone has no value.
type sent struct {
	content   string
	offset    int64     // -1 until it is acknowledged
	aborted   bool      // its producer never means to commit it
	committed time.Time // when the producer heard so; zero: it never has
	record    *kgo.Record
}

// mark is an offset of a partition, and a time.
type mark struct {
	offset int64
	at     time.Time
}

// Ledger is safe for concurrent use.
type Ledger struct {
	mu      sync.Mutex
	sent    []*sent
	trims   map[sites.Partition][]mark // when each was asked for
	commits map[sites.Partition][]mark // of the group, when each was acknowledged
	ends    map[sites.Partition]int64  // of what was acknowledged
}

// NewLedger has seen nothing.
func NewLedger() *Ledger {
	return &Ledger{trims: map[sites.Partition][]mark{}, commits: map[sites.Partition][]mark{}, ends: map[sites.Partition]int64{}}
}

func partitionOf(r *kgo.Record) sites.Partition {
	return sites.Partition{Topic: r.Topic, Partition: r.Partition}
}

func contentOf(r *kgo.Record) string {
	return fmt.Sprintf("%v key %q, value %q, tombstone %t, time %d", partitionOf(r), r.Key, r.Value, r.Value == nil,
		r.Timestamp.UnixMilli())
}

// find is nil for a record that Send has not seen.
func (l *Ledger) find(r *kgo.Record) *sent {
	if len(r.Headers) != 1 {
		return nil
	}
	n, err := strconv.Atoi(string(r.Headers[0].Value))
	if err != nil || n < 0 || n >= len(l.sent) {
		return nil
	}
	return l.sent[n]
}

// Send numbers records before they are produced.
func (l *Ledger) Send(records []*kgo.Record, toBeAborted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range records {
		r.Headers = []kgo.RecordHeader{{Key: "number", Value: fmt.Append(nil, len(l.sent))}}
		l.sent = append(l.sent, &sent{content: contentOf(r), offset: -1, aborted: toBeAborted, record: r})
	}
}

// Commit notes records that were acknowledged, and whose transaction was, if they have one.
func (l *Ledger) Commit(records []*kgo.Record, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range records {
		s := l.find(r)
		s.offset, s.committed = r.Offset, at
		l.ends[partitionOf(r)] = max(l.ends[partitionOf(r)], r.Offset+1)
	}
}

// End is behind the last committed record.
func (l *Ledger) End(p sites.Partition) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ends[p]
}

// Trim is called before DeleteRecords is sent.
func (l *Ledger) Trim(p sites.Partition, start int64, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.trims[p] = append(l.trims[p], mark{start, at})
}

// Advance is called when the group's commit is acknowledged.
func (l *Ledger) Advance(p sites.Partition, offset int64, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.commits[p] = append(l.commits[p], mark{offset, at})
}

// Position is how far the group had surely come by then.
func (l *Ledger) Position(p sites.Partition, by time.Time) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return highest(l.commits[p], by)
}

func highest(marks []mark, by time.Time) (offset int64) {
	for _, m := range marks {
		if m.at.Before(by) {
			offset = max(offset, m.offset)
		}
	}
	return offset
}

// Verdict has a line for each fault, and counts the records that were promised.
type Verdict struct {
	Lost, Wrong               []string
	Kept, Superseded, Trimmed int
	Aborted                   int // were sent, and are not there
}

// Judge compares a restored cluster with a point. That notes the starts of logs some time after it began, and before it has finished.
func (l *Ledger) Judge(restored sites.Logs, began, finished time.Time) (v Verdict) {
	l.mu.Lock()
	defer l.mu.Unlock()
	type key struct {
		sites.Partition
		key string
	}
	has, newest := map[*sent]bool{}, map[key]int64{}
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

func faultOf(r *kgo.Record, s *sent, seen bool) string {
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
