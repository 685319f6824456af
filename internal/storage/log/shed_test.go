package log_test

import (
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
)

func TestShedProducers_TheCountFollowsTheLog(t *testing.T) {
	var (
		bytes atomic.Int64
		now   kafka.Timestamp
	)
	o := testOptions(newMem(1))
	o.ProducerBytes, o.Stamp = &bytes, func(time.Time) kafka.Timestamp { return now }
	l := mustCreate(t, o)
	want := func(when string, producers int64) {
		t.Helper()
		if got := bytes.Load(); got != producers*152 {
			t.Fatalf("%s: %d bytes, want those of %d producers", when, got, producers)
		}
	}
	for id := range kafka.ProducerID(40) { // Two segments of 20 producers each, written at times 1000 and 2000.
		if now = 1000 + kafka.Timestamp(id/20*1000); id == 20 {
			must(t, l.Roll())
		}
		b := batchOf(l.End(), 0, 1, 10, now, &record.Producer{ID: id})
		_, err := l.Append(b, headersOf(b), now)
		must(t, err)
	}
	want("after the appends", 40)
	reopen := func() {
		must(t, l.Close())
		want("when the log is closed", 0)
		now += 5000
		l, _ = mustOpen(t, o, log.Replay{Clean: true})
	}
	reopen()
	l.ShedProducers(999)
	want("after a start, with nobody silent", 40)
	l.ShedProducers(1999)
	want("without those of the first segment", 20)
	reopen()
	want("after another start", 20)
	l.Discard()
	want("when the log is deleted", 0)
}
