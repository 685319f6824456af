package log_test

import (
	"errors"
	"testing"

	"holdfast/internal/storage/log"
)

// TestRead_AWrongLastOffset: a batch that seems to end behind what may be read is no reason to
// answer nothing, and to have its reader wait for ever.
func TestRead_AWrongLastOffset(t *testing.T) {
	m := newMem(4)
	l, err := log.Create(testOptions(m))
	must(t, err)
	for range 20 {
		appendBatch(t, l, 1, 300, 1000)
	}
	size := int64(headerOf(readAll(t, l, 0)).Size())
	must(t, m.FlipBit(segmentFile(0, ".log"), 10*size+23))
	r, err := l.Read(10, l.End(), 400, true)
	if _, rot := errors.AsType[*log.CorruptionError](err); !rot {
		t.Errorf("at the wrong one: %+v, %v", r, err)
	}
	must(t, l.Close())
}
