package log

import "holdfast/internal/protocol/kafka"

// droppedMax is after how many forgotten producers the table is stored anew, though nothing was appended. A start would otherwise
// load all that the broker has forgotten to stay within its memory.
const droppedMax = 16

// ProducerBytes is the memory of the producer table.
func (l *Log) ProducerBytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.table.Bytes()
}

// ShedProducers forgets the producers without an open transaction that have written nothing after a time, and returns how many. It
// is the writer's.
func (l *Log) ShedProducers(silentSince kafka.Timestamp) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	old := kafka.Offset(0)
	for _, s := range l.mu.segments {
		if s.lastAppend == kafka.NoTimestamp || s.lastAppend > silentSince {
			break
		}
		old = s.end
	}
	return l.droppedLocked(l.mu.table.Shed(silentSince, old))
}

// droppedLocked notes that the table has forgotten n producers, and returns n.
func (l *Log) droppedLocked(n int) int {
	l.countProducersLocked()
	if l.mu.dropped = min(l.mu.dropped+n, droppedMax); n > 0 && l.mu.dropped == droppedMax {
		l.changedLocked()
	}
	return n
}

// countProducersLocked brings this log's part of Options.ProducerBytes up to date. A closed log has none.
func (l *Log) countProducersLocked() {
	var bytes int64
	if !l.mu.closed {
		bytes = l.mu.table.Bytes()
	}
	if bytes != l.mu.counted && l.producerBytes != nil {
		l.producerBytes.Add(bytes - l.mu.counted)
		l.mu.counted = bytes
	}
}
