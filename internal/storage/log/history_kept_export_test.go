package log

import "holdfast/internal/protocol/kafka"

// DropHistory takes the first bytes of the segment with a base offset out of the page cache, as KeptHistory does for lack of memory.
func (l *Log) DropHistory(base kafka.Offset, bytes int64) {
	keptRange{l, byteRange{base: base, to: bytes}}.drop()
}
