package api_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// limit sets one quota for an entity, written as for quotaOf.
func (c *conn) limit(entity, key string, value float64) {
	c.t.Helper()
	p := ask[*kmsg.AlterClientQuotasResponse](c, alterQuotas(quotaOf(entity, quotaSet(key, value))))
	if e := p.Entries[0]; e.ErrorCode != 0 {
		c.t.Fatalf("%s of %s: %s", key, entity, *e.ErrorMessage)
	}
}

// A throttled client gets its response at once, and requests sent before the throttle time ends wait in its own
// connection. The rate applies across all its connections, and other clients are not slowed.
func TestQuota_Produce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		neighbour := l.dial()
		defer neighbour.c.Close()
		neighbour.client = "neighbour"
		neighbour.createTopic("t", 1)
		neighbour.limit("client-id=busy", "producer_byte_rate", 10_000)
		records := one(strings.Repeat("x", 9_900))
		began, waits := time.Now(), 0
		for n, c := range []*conn{l.dial(), l.dial()} {
			defer c.c.Close()
			obeys, maxLatency := n == 0, 100*time.Millisecond
			if !obeys {
				maxLatency = 2100 * time.Millisecond
			}
			c.client = "busy"
			for range 20 {
				if d := write(t, neighbour, records); d > 100*time.Millisecond {
					t.Fatalf("a neighbour waited %s", d)
				}
				sent := time.Now()
				p := ask[*kmsg.ProduceResponse](c, produceTo(9, -1, "t", records))
				if code := p.Topics[0].Partitions[0].ErrorCode; code != 0 {
					t.Fatal(kafka.ErrorCode(code))
				}
				if wait := time.Duration(p.ThrottleMillis) * time.Millisecond; wait > 0 {
					waits++
					if took := time.Since(sent); took > maxLatency {
						t.Errorf("an answer took %s", took)
					}
					if obeys {
						<-time.After(wait)
					}
				}
			}
		}
		if took := time.Since(began); took < 27*time.Second || took > 33*time.Second || waits < 25 {
			t.Errorf("400 kB took %s with %d waits, want about 30s", took, waits)
		}
	})
}

func write(t *testing.T, c *conn, records map[int32][]byte) time.Duration {
	t.Helper()
	sent := time.Now()
	p := ask[*kmsg.ProduceResponse](c, produceTo(9, -1, "t", records))
	if p.ThrottleMillis != 0 || p.Topics[0].Partitions[0].ErrorCode != 0 {
		t.Errorf("%+v", p)
	}
	return time.Since(sent)
}

// Produce requests that are in flight when throttling begins must still get responses, and must stay stored if the
// client disconnects.
func TestQuota_NothingIsDropped(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		c.createTopic("t", 1)
		c.limit("client-id=busy", "producer_byte_rate", 1000)
		l.slowSyncs(200 * time.Millisecond)
		busy := l.dial()
		busy.client = "busy"
		q := produceTo(9, -1, "t", one(strings.Repeat("x", 4000)))
		for range 5 {
			busy.send(q)
		}
		for n := range 5 {
			if p, err := busy.answer(q); err != nil || p.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode != 0 {
				t.Fatalf("write %d: %v %v", n, p, err)
			}
		}
		busy.send(q)
		busy.c.Close()
		if end := c.end("t"); end != 5 && end != 6 {
			t.Errorf("%d records", end)
		}
	})
}

// A consumer must be held to its byte rate, however much it requests per fetch.
func TestQuota_Consume(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		c.createTopic("t", 1)
		for range 40 {
			write(t, c, one(strings.Repeat("x", 9_900)))
		}
		c.limit("user=", "consumer_byte_rate", 20_000)
		began, got, told := time.Now(), 0, false
		for offset := int64(0); offset < 40; {
			p := ask[*kmsg.FetchResponse](c, fetchFrom(offset, nil))
			told = told || p.ThrottleMillis > 0
			b := p.Topics[0].Partitions[0].RecordBatches
			got, offset = got+len(b), offset+int64(len(b)/9_900)
			if len(b) > 20_000 {
				t.Fatalf("%d bytes at once", len(b))
			}
		}
		if took := time.Since(began); took < 8*time.Second || took > 12*time.Second || !told {
			t.Errorf("%d bytes took %s, told %v; want about 10s", got, took, told)
		}
	})
}

// When the mutation quota is exceeded, clients that support THROTTLING_QUOTA_EXCEEDED get that error, and older
// clients are only throttled.
func TestQuota_Mutations(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		c.limit("client-id=test", "controller_mutation_rate", 1)
		create := func(name string, version int16) (kafka.ErrorCode, time.Duration) {
			q := kmsg.NewPtrCreateTopicsRequest()
			q.Version, q.TimeoutMillis = version, 5000
			q.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 15, ReplicationFactor: 1}}
			p := ask[*kmsg.CreateTopicsResponse](c, q)
			return kafka.ErrorCode(p.Topics[0].ErrorCode), time.Duration(p.ThrottleMillis) * time.Millisecond
		}
		if code, wait := create("a", 7); code != kafka.ErrNone || wait != 0 {
			t.Errorf("the first topic: %s, wait %s", code, wait)
		}
		if code, wait := create("b", 7); code != kafka.ErrThrottlingQuotaExceeded || wait < 4*time.Second || wait > 5*time.Second {
			t.Errorf("at once: %s, wait %s", code, wait)
		}
		if code, _ := create("b", 7); code != kafka.ErrNone { // the connection was muted for the throttle time
			t.Errorf("after the wait: %s", code)
		}
		if code, wait := create("c", 5); code != kafka.ErrNone || wait < 9*time.Second {
			t.Errorf("an older client: %s, wait %s", code, wait)
		}
	})
}

// A client that exceeds request_percentage is throttled for at most one second at a time. Time spent waiting for
// fsync does not count against the quota.
func TestQuota_RequestTime(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		c.createTopic("t", 1)
		c.limit("client-id=test", "request_percentage", 1)
		l.slowSyncs(time.Second)
		for range 5 {
			write(t, c, one(strings.Repeat("x", 100_000)))
		}
		l.ground.Disk.SetLatency(clock.Real{}, func(op vfs.Op, _ string, _ int) time.Duration {
			if op == vfs.OpRead {
				return 100 * time.Millisecond // each read costs ten units, the whole burst allowance
			}
			return 0
		})
		began, longest := time.Now(), int32(0)
		for range 6 {
			p := ask[*kmsg.FetchResponse](c, fetchFrom(0, func(q *kmsg.FetchRequest) { q.MaxBytes = 1000 }))
			longest = max(longest, p.ThrottleMillis)
		}
		if took := time.Since(began); took < 4*time.Second || took > 9*time.Second || longest != 1000 {
			t.Errorf("six slow reads took %s, and the longest pause was to last %d ms", took, longest)
		}
	})
}

// An address that exceeds connection_creation_rate is rejected until its quota has refilled.
func TestQuota_Connections(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		c.limit("ip=", "connection_creation_rate", 1)
		tries := func(n int) (in int) {
			for range n {
				x := l.dial()
				x.send(apiVersions())
				if _, err := x.answer(apiVersions()); err == nil {
					in++
				}
				x.c.Close()
			}
			return in
		}
		if in := tries(20); in < 10 || in > 12 { // the burst allowance of ten seconds
			t.Errorf("%d of 20 connections were let in", in)
		}
		<-time.After(3 * time.Second)
		if in := tries(10); in < 2 || in > 4 {
			t.Errorf("%d of 10 connections were let in after 3 seconds", in)
		}
	})
}

// A client with request_percentage is not charged for the time that it takes to send a request.
func TestQuota_RequestTimeSparesASlowClient(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		c.createTopic("t", 1)
		c.limit("client-id=test", "request_percentage", 1)
		for range 3 {
			<-time.After(5 * time.Second)
			if p := ask[*kmsg.ProduceResponse](c, produceTo(9, -1, "t", one("x"))); p.ThrottleMillis != 0 {
				t.Errorf("throttled for %d ms, want 0", p.ThrottleMillis)
			}
		}
	})
}
