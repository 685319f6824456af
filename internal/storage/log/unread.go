package log

import (
	"errors"
	"io"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/permit"
)

// ReleasedEnd is the end of what need not wait for the groups of retention.groups: what they have committed, and the segments that
// are older than retention.groups.max.ms.
func (l *Log) ReleasedEnd(released permit.Released) kafka.Offset {
	c := l.settings()
	end := released.Below(l.id(), c.Groups)
	now, err := released.Time()
	if end == permit.Everything || c.GroupsMaxMs < 0 || err != nil {
		return end
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.mu.segments[:len(l.mu.segments)-1] {
		if s.end > max(end, l.mu.start) && int64(now-s.ageFromLocked(now)) <= c.GroupsMaxMs {
			break
		}
		end = max(end, s.end)
	}
	return end
}

// Backlog is what retention would take, and is still there.
type Backlog struct {
	End    kafka.Offset // 0: there is none
	Bytes  int64
	Oldest kafka.Timestamp // what the age of its first segment counts from
}

// Backlog is that of a time.
func (l *Log) Backlog(now kafka.Timestamp, highWatermark kafka.Offset) (b Backlog) {
	c := l.settings()
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, d := range l.expendableLocked(&c, now, highWatermark) {
		if d.Reason == BelowStart {
			continue
		}
		if b.End == 0 {
			b.Oldest = l.mu.segments[i].ageFromLocked(now)
		}
		b.End, b.Bytes = d.End, b.Bytes+d.Size
	}
	return b
}

// HasRecords reads in pieces of lookBytes, and gives up after so many: 64 MiB of markers and aborted batches count as records.
const (
	lookBytes  = 64 << 10
	lookPieces = 1024
)

// HasRecords reports whether [from, to) has anything that a reader of committed records gets: more than markers, aborted batches
// and what compaction has emptied. It is true where that cannot be read. It waits for the disk.
func (l *Log) HasRecords(from, to kafka.Offset) bool {
	for range lookPieces {
		if from >= to {
			return false
		}
		rng, ok := l.readPiece(from, to)
		if !ok {
			return true
		}
		found := false
		err := l.eachBatch(rng, true, func(h *record.Header, isAborted bool) bool {
			found = !h.Attributes.Control() && h.Count != 0 && !isAborted
			return !found
		})
		if found || err != nil {
			return true
		}
		from = rng.End
	}
	return true
}

// readPiece reads the first batches of [from, to), and one at least.
func (l *Log) readPiece(from, to kafka.Offset) (_ Range, ok bool) {
	rng, err := l.Read(from, to, lookBytes, true)
	if err == nil && rng.Source == nil { // to lies inside the batch
		rng, err = l.Read(from, l.End(), 0, true)
	}
	return rng, err == nil && rng.Source != nil
}

// headersBytes is how much is read with a header, so that small batches do not cost a system call each.
const headersBytes = 4 << 10

// eachBatch shows the headers of a range while visit returns true, and releases the range. It finds aborted batches only if the
// range is said to be decided.
func (l *Log) eachBatch(rng Range, isDecided bool, visit func(h *record.Header, isAborted bool) bool) (err error) {
	defer rng.Source.Release()
	var aborted []Aborted
	if isDecided {
		if aborted, err = l.Transactions().Aborted(rng); err != nil {
			return err
		}
	}
	buffer := make([]byte, min(headersBytes, rng.Length))
	var rest []byte
	var h record.Header
	for at, end := rng.Position, rng.Position+rng.Length; at < end; at += int64(h.Size()) {
		if len(rest) < record.HeaderSize {
			n, err := rng.Source.ReadAt(buffer[:min(int64(len(buffer)), end-at)], at)
			if err != nil && !errors.Is(err, io.EOF) {
				return err
			}
			rest = buffer[:n]
		}
		if h, err = record.ParseHeader(rest); err != nil {
			return err
		}
		rest = rest[min(len(rest), h.Size()):]
		open := slices.IndexFunc(aborted, func(a Aborted) bool { return a.Producer == h.ProducerID && a.First <= h.BaseOffset })
		if h.Attributes.Control() && open >= 0 { // the producer's next transaction may commit
			aborted, open = slices.Delete(aborted, open, open+1), -1
		}
		if !visit(&h, h.Attributes.Transactional() && open >= 0) {
			break
		}
	}
	return nil
}
