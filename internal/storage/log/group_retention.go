package log

import (
	"errors"
	"io"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/permit"
)

// ReleasedEnd returns the offset below which retention need not wait for the consumer groups in retention.groups.
// This covers the records that those groups have committed, and the segments older than retention.groups.max.ms.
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

// Backlog describes the segments that are due for deletion by retention but are still in the log.
type Backlog struct {
	End    kafka.Offset // the end offset of those segments, or 0 if there are none
	Bytes  int64
	Oldest kafka.Timestamp // the time from which the age of the oldest such segment is measured
}

// Backlog returns the segments that are past their retention at the time `now` but are still in the log.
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

// HasRecords reads at most scanPiecesMax pieces of scanPieceBytes each. After 64 MiB of markers and aborted
// batches, it assumes that the range has records.
const (
	scanPieceBytes = 64 << 10
	scanPiecesMax  = 1024
)

// HasRecords reports whether a read_committed consumer would receive any record from the offsets [from, to).
// Markers, aborted batches and batches emptied by compaction do not count. The result is true if the range cannot
// be read. The call blocks on disk I/O.
func (l *Log) HasRecords(from, to kafka.Offset) bool {
	for range scanPiecesMax {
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

// readPiece reads the first batches of the offsets [from, to), and always at least one batch.
func (l *Log) readPiece(from, to kafka.Offset) (_ Range, ok bool) {
	rng, err := l.Read(from, to, scanPieceBytes, true)
	if err == nil && rng.Source == nil { // the offset `to` lies inside the first batch
		rng, err = l.Read(from, l.End(), 0, true)
	}
	return rng, err == nil && rng.Source != nil
}

// headersBytes is the buffer size for reading batch headers, so that small batches do not cost one system call
// each.
const headersBytes = 4 << 10

// eachBatch passes each batch header of a Range to `visit` until `visit` returns false, and then releases the
// Range. Aborted batches are identified only if isDecided is true, which requires the Range to lie below the LSO.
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
		// this marker ends the aborted transaction, and the producer's next transaction may commit
		if h.Attributes.Control() && open >= 0 {
			aborted, open = slices.Delete(aborted, open, open+1), -1
		}
		if !visit(&h, h.Attributes.Transactional() && open >= 0) {
			break
		}
	}
	return nil
}
