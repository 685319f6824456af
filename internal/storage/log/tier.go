package log

import (
	"fmt"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
	"holdfast/internal/storage/producer"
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

// InheritProducers sets the producer state with which TruncatePrefix restarts the log at the offset `start`. `window`
// is a leader's ProducersBelow for that offset, or empty if the leader has sent none.
func (l *Log) InheritProducers(window []byte, start kafka.Offset) (err error) {
	var table *producer.Table
	if len(window) > 0 {
		if table, err = producer.DecodeWindow(window, l.now()); err != nil {
			return fmt.Errorf("decode the leader's producer state: %w", err)
		}
		if table.End() != start {
			return fmt.Errorf("the leader's producer state is for offset %d, but its log starts at %d", table.End(), start)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.inherited = table
	return nil
}

// storeBoundsAndTable stores the bounds of a log that restarts at b.Start, and returns the producer table for that
// offset. An inherited table is stored first, so that no crash leaves the new start without it. Recovery deletes the
// table's file if the crash came before the bounds were stored.
func (l *Log) storeBoundsAndTable(_ permit.Permit, b logfile.Bounds) (*producer.Table, error) {
	l.mu.Lock()
	table := l.mu.inherited
	l.mu.inherited = nil
	l.mu.Unlock()
	if table == nil || table.End() != b.Start {
		return producer.NewAt(b.Start), l.storeBounds(b)
	}
	if err := vfs.WriteFile(l.fsys, logfile.Path(l.dir, b.Start, logfile.SuffixWindow), table.EncodeWindow()); err != nil {
		return nil, err
	}
	l.disk.windows = insertOffset(l.disk.windows, b.Start)
	if err := l.storeBounds(b); err != nil {
		_ = l.removeTables(l.End()) // The log continues from its old end, and has to write its own tables.
		return nil, err
	}
	return table, nil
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
