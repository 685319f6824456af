package session_test

import (
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/session"
)

// A follower's fetch waits a few milliseconds for records after it has found a new high watermark, however long it was
// parked before.
func TestWait(t *testing.T) {
	const ms = time.Millisecond
	began := time.Unix(1000, 0)
	for _, c := range []struct {
		name     string
		follower bool
		at       time.Duration // when the partition is read
		high     kafka.Offset  // the client last saw 5
		bytes    int
		enough   bool
		until    time.Duration // when the fetch is answered
	}{
		{"records", true, 0, 5, 100, true, 0},
		{"nothing", true, 0, 5, 0, false, time.Second},
		{"a moved high watermark", true, 0, 6, 0, false, 5 * ms},
		{"one that moves later", true, 40 * ms, 6, 0, false, 45 * ms},
		{"one that moves just before the deadline", true, 998 * ms, 6, 0, false, time.Second},
		{"a consumer does not care", false, 0, 6, 0, false, time.Second},
	} {
		s := session.New(13, session.Wanted(&wire.FetchRequest{Topics: []wire.FetchRequestTopic{
			{Partitions: []wire.FetchRequestTopicPartition{{}}},
		}}, 13))
		p := s.BeginScan(nil)[0]
		s.EndScan([]session.ReadResult{{Partition: p, Answer: session.Answer{HighWatermark: 5}, Included: true}}, true)
		w := session.NewWait(began, time.Second, c.follower)
		for _, at := range []time.Duration{c.at, c.at + ms} { // A second read must not extend the wait.
			found := session.ScanResult{Bytes: c.bytes}
			w.Found(&found, p, session.Answer{HighWatermark: c.high, Bytes: c.bytes})
			if got := w.Enough(&found, 1, began.Add(at)); got != c.enough {
				t.Errorf("%s: enough is %v", c.name, got)
			}
			if got := w.Until().Sub(began); !c.enough && got != c.until {
				t.Errorf("%s: answered after %v, want %v", c.name, got, c.until)
			}
		}
	}
	if w := session.NewWait(began, 0, false); !w.Enough(&session.ScanResult{}, 1, began) {
		t.Error("a request that does not want to wait waits")
	}
}
