package log

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
)

// LocalRetention holds local.retention.ms and local.retention.bytes. A negative value evicts nothing.
type LocalRetention struct {
	Ms, Bytes int64
	// ByTimestamp counts Ms from the records' timestamps, however long after them the records were appended. A copy of
	// old records would otherwise stay on the disk as long as new records do.
	ByTimestamp bool
}

func (r LocalRetention) config() *Config {
	return &Config{RetentionMs: r.Ms, RetentionBytes: r.Bytes, evicts: true, byTimestamp: r.ByTimestamp}
}

// Evict removes the oldest segments that exceed the local retention and end at or below the offset `below`. The caller
// guarantees that the store has all records below that offset, so retention.groups does not apply. In other respects
// Evict behaves like Retain.
func (l *Log) Evict(r LocalRetention, now kafka.Timestamp, below kafka.Offset) ([]Deleted, error) {
	return l.retain(r.config(), now, below, permit.Released{})
}

// DueForEviction returns the end offset and the size of the segments that Evict would remove. Both are 0 if there are
// none.
func (l *Log) DueForEviction(r LocalRetention, now kafka.Timestamp, below kafka.Offset) (end kafka.Offset, bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, d := range l.expendableLocked(r.config(), now, below) {
		if d.Reason == Evicted {
			end, bytes = d.End, bytes+d.Size
		}
	}
	return end, bytes
}

// BytesBeyond returns the size of the oldest segments that exceed the local retention. Unlike DueForEviction, it includes
// the active segment, which RollForEviction will close.
func (l *Log) BytesBeyond(r LocalRetention, now kafka.Timestamp) (bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	due := l.expendableLocked(r.config(), now, l.mu.end)
	for _, d := range due {
		bytes += d.Size
	}
	if s := l.activeLocked(); len(due) == len(l.mu.segments)-1 && s.end > l.mu.start && s.expiredLocked(r.config(), now) {
		bytes += s.size
	}
	return bytes
}

// RollForEviction rolls the active segment if IsRollDue says so. With the default segment.ms of a week, a slow
// partition would otherwise evict nothing. Only the log's writer may call it.
func (l *Log) RollForEviction(r LocalRetention, now kafka.Timestamp) error {
	if !l.IsRollDue(r, now) || !l.files.mayRoll() {
		return nil
	}
	return l.Roll()
}

// IsRollDue reports whether the first append to the active segment is older than local.retention.ms. With
// ByTimestamp, it is enough that all of the segment's records are.
func (l *Log) IsRollDue(r LocalRetention, now kafka.Timestamp) bool {
	if r.Ms < 0 {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.activeLocked()
	return s.size > 0 && s.oldLocked(&Config{SegmentMs: max(r.Ms, 1)}, now) || r.ByTimestamp && s.expiredLocked(r.config(), now)
}

// BytesFrom estimates the size of the records at and above an offset. A segment that contains the offset counts in
// proportion to its offsets.
func (l *Log) BytesFrom(from kafka.Offset) (bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.mu.segments {
		if s.end > max(from, s.base) {
			bytes += int64(float64(s.size) * float64(s.end-max(from, s.base)) / float64(s.end-s.base))
		}
	}
	return bytes
}

// Tier says what the store has of a partition whose local log has lost records. The zero value is for a partition that
// is not tiered.
type Tier struct {
	Exists bool
	Below  kafka.Offset // Below is the offset below which the store has every record that clients may read.
}

// Lacks returns the parts of the lost ranges that the store does not have.
func (t Tier) Lacks(lost Losses) (rest Losses) {
	for _, x := range lost {
		if x.To > t.Below || !t.Exists {
			x.From = max(x.From, t.Below)
			rest = append(rest, x)
		}
	}
	return rest
}

// StartAfter returns the lowest log start offset that sends readers to the store for all lost offsets that the store
// has. It returns 0 if the store has none of them.
func (t Tier) StartAfter(lost Losses) (start kafka.Offset) {
	for _, x := range lost {
		if x.From < t.Below {
			start = max(start, min(x.To, t.Below))
		}
	}
	return start
}

// evictBelow raises the start of the log that does not open.
func (x *salvage) evictBelow(start kafka.Offset) error {
	if _, err := x.l.grant(permit.Evicted, x.v.bounds.Start, start); err != nil {
		return err
	}
	return x.l.storeBounds(logfile.Bounds{Start: start, Cut: x.v.bounds.Cut})
}
