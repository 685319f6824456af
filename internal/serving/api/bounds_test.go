package api_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

func TestProduce_UnknownAcksStoreNothing(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		c.createTopic("t", 1)
		for _, acks := range []int16{-32768, -2, 2} {
			if got := codes(ask[*kmsg.ProduceResponse](c, produceTo(9, acks, "t", one("v"))))[0]; got != kafka.ErrInvalidRequiredAcks {
				t.Errorf("acks=%d: %v", acks, got)
			}
		}
		if end := c.end("t"); end != 0 {
			t.Errorf("the log ends at %d", end)
		}
	})
}

// A connection's authorization cache is limited by entry count, so it must not keep names that are too long to be
// topic names.
func TestClearances_KeepNoNameThatNoTopicCanHave(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	bubble(t, func(t *testing.T) {
		l := startRuled(t)
		defer l.stop()
		c := l.as("boss")
		defer c.c.Close()
		c.setSecurity("enforce")
		const names, length = 500, 30_000
		before := heap()
		for i := range names {
			name := fmt.Sprint(i, strings.Repeat("n", length))
			if got := codes(ask[*kmsg.ProduceResponse](c, produceTo(9, -1, name, one("v"))))[0]; got != kafka.ErrUnknownTopicOrPartition {
				t.Fatalf("name %d: %v", i, got)
			}
		}
		if kept := heap() - before; kept > names*length/2 {
			t.Errorf("the broker keeps %d bytes for names of %d", kept, names*length)
		}
	})
}
