package log

import "holdfast/internal/protocol/kafka"

// RecordsEnd returns the offset after the last record in [from, to) that a read_committed consumer would receive,
// or `from` if there is none. The result is nearly always `to`, which takes one read. The call blocks on disk I/O.
func (l *Log) RecordsEnd(from, to kafka.Offset) kafka.Offset {
	// Search backwards in doubling steps until [low, to) holds a record. No record lies between `to` and the end of
	// the original range.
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
