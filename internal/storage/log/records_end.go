package log

import "holdfast/internal/protocol/kafka"

// RecordsEnd is the end of the last record in [from, to) that HasRecords counts, or from if there is none. Nearly always that is
// to, which one read shows. It waits for the disk.
func (l *Log) RecordsEnd(from, to kafka.Offset) kafka.Offset {
	// Nothing lies at or above to. Steps that double find an offset, low, at or above which something does.
	low := to
	for step := kafka.Offset(1); ; step *= 2 {
		if to <= from {
			return from
		}
		if low = max(from, to-step); l.HasRecords(low, to) {
			break
		}
		to = low
	}
	for to-low > 1 {
		if middle := low + (to-low)/2; l.HasRecords(middle, to) {
			low = middle
		} else {
			to = middle
		}
	}
	return to
}
