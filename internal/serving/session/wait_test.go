package session_test

import (
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/session"
)

// A follower's fetch waits a few milliseconds for records before it returns only a new high watermark. If the high
// watermark cannot advance, the fetch waits for its full timeout.
func TestWait(t *testing.T) {
	began := time.Unix(1000, 0)
	for _, c := range []struct {
		name     string
		follower bool
		open     bool         // the log has uncommitted records
		high     kafka.Offset // the client last saw 5
		bytes    int
		enough   bool
		until    time.Duration // when the fetch is evaluated again
	}{
		{"records", true, true, 5, 100, true, 0},
		{"nothing, and a high watermark may move", true, true, 5, 0, false, 5 * time.Millisecond},
		{"nothing, and none can", true, false, 5, 0, false, time.Second},
		{"a moved high watermark", true, true, 6, 0, false, 5 * time.Millisecond},
		{"a moved one, and no more records", true, false, 6, 0, false, 5 * time.Millisecond},
		{"a consumer does not care", false, true, 6, 0, false, time.Second},
	} {
		s := session.New(13, session.Wanted(&wire.FetchRequest{Topics: []wire.FetchRequestTopic{
			{Partitions: []wire.FetchRequestTopicPartition{{}}},
		}}, 13))
		p := s.BeginScan(nil)[0]
		s.EndScan([]session.ReadResult{{Partition: p, Answer: session.Answer{HighWatermark: 5}, Included: true}}, true)
		w := session.NewWait(began, time.Second, c.follower)
		found := session.ScanResult{Bytes: c.bytes, HasUncommitted: c.open}
		w.Found(&found, p, session.Answer{HighWatermark: c.high, Bytes: c.bytes})
		if got := w.Enough(&found, 1); got != c.enough {
			t.Errorf("%s: enough is %v", c.name, got)
		}
		if c.enough {
			continue
		}
		if got := w.Until().Sub(began); got != c.until {
			t.Errorf("%s: looked at again after %v, want %v", c.name, got, c.until)
		}
		if over := w.Over(began.Add(c.until)); over != (c.until == time.Second) {
			t.Errorf("%s: over is %v after %v", c.name, over, c.until)
		}
		again := session.ScanResult{HasUncommitted: c.open}
		w.Found(&again, p, session.Answer{HighWatermark: c.high})
		if news := c.follower && c.high != 5; w.Enough(&again, 1) != news {
			t.Errorf("%s: after the wait for records, enough is %v", c.name, !news)
		}
	}
	if w := session.NewWait(began, 0, false); !w.Enough(&session.ScanResult{}, 1) {
		t.Error("a request that does not want to wait waits")
	}
}
