package log

import "holdfast/internal/protocol/kafka"

// droppedMax is the number of evicted producers after which the producer table is stored again even without
// appends. A restart would otherwise reload all producers that were evicted to save memory.
const droppedMax = 16

// ProducerBytes returns the memory used by the log's producer table.
func (l *Log) ProducerBytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.table.Bytes()
}

// ShedProducers evicts the producers that have no open transaction and have not written after the time silentSince.
// It returns the number of evicted producers. Only the log's writer may call it.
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

// droppedLocked records that n producers were evicted from the producer table, and returns n.
func (l *Log) droppedLocked(n int) int {
	l.countProducersLocked()
	if l.mu.dropped = min(l.mu.dropped+n, droppedMax); n > 0 && l.mu.dropped == droppedMax {
		l.changedLocked()
	}
	return n
}

// countProducersLocked updates this log's contribution to the shared counter Options.ProducerBytes. A closed log
// contributes nothing.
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
