package api_test

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/logtest"
)

// A client that sets a replica id must be treated as a consumer, and must not see offsets above the high watermark.
func TestReplicaID_IsAnsweredAsAConsumer(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := startCluster(t)
		c.register(2, "b", kafka.DirectoryID{2})
		c.topic("t", 1, 2) // broker 2 never fetches
		x := c.client()
		write := produceTo(9, -1, "t", one("not committed"))
		write.TimeoutMillis = 100
		x.pipeline(write)
		for _, replica := range []int32{-2, -1, 0, 2} {
			latest, byTime := offsetAt("t", -1), offsetAt("t", 0)
			latest.ReplicaID, byTime.ReplicaID = replica, replica
			epoch := &kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: replica, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
				{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1}}}}}
			out := x.pipeline(latest, byTime, epoch)
			code := out[2].(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0].ErrorCode
			if listed(out[0]) != 0 || listed(out[1]) != -1 || code != 0 {
				t.Errorf("replica id %d: latest %d, by time %d, code %d; want 0, -1, 0", replica, listed(out[0]), listed(out[1]), code)
			}
		}
	})
}

// A fetch that is cut short at a segment boundary must return at once. Only the fetch that reaches the log end
// waits for fetch.min.bytes.
func TestFetch_CutShortDoesNotWait(t *testing.T) {
	for _, epoch := range []int32{-1, 0} { // without and with a fetch session
		bubble(t, func(t *testing.T) {
			l := startLive(t)
			defer l.stop()
			c := l.dial()
			c.createTopic("t", 1, "segment.ms", "1000")
			for range 4 { // each batch gets its own segment
				c.pipeline(produceTo(9, -1, "t", one("value")))
				<-time.After(2 * time.Second)
			}
			began, replies := time.Now(), 0
			for from := int64(0); from < 4; replies++ {
				q := fetchFrom(from, func(q *kmsg.FetchRequest) { q.MinBytes, q.SessionEpoch = 10_000, epoch })
				from += int64(len(bases(t, ask[*kmsg.FetchResponse](c, q))))
			}
			if took := time.Since(began); replies != 4 || took != 10*time.Second {
				t.Errorf("%d replies in %v, want 4 and one wait of 10 s", replies, took)
			}
		})
	}
}

func TestClosed_TheLogSaysWhy(t *testing.T) {
	bubble(t, func(t *testing.T) {
		var said logtest.Buffer
		l := newLive(t)
		l.log = slog.NewTextHandler(&said, nil)
		l.start()
		defer l.stop()
		for want, q := range map[string]kmsg.Request{
			"topic=missing partition=0 code=UNKNOWN_TOPIC_OR_PARTITION": produceTo(9, 0, "missing", one("a")),
			"a client claims to be a replica":                           fetchFrom(0, func(q *kmsg.FetchRequest) { q.ReplicaID = 1 }),
			"client_id=test request=LeaderAndIsr version=0":             &kmsg.LeaderAndISRRequest{},
		} {
			c := l.dial()
			c.send(q)
			_, _, err := c.read()
			synctest.Wait()
			if err != errClosed || !strings.Contains(said.String(), want) {
				t.Errorf("%T: %v, and the log lacks %q: %s", q, err, want, &said)
			}
		}
	})
}

// After a producer's first batch is rejected, its next batch must be rejected too. The partition would otherwise
// accept any sequence, because the producer's state may have expired.
func TestRefusedBatch_HoldsBackTheNextOfAForgottenProducer(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t, config.Setting{Key: "producer.id.expiration.ms", Value: "1000"},
			config.Setting{Key: "log.retention.check.interval.ms", Value: "1000"})
		defer l.stop()
		p, younger := l.idempotent(), l.idempotent()
		refused := p.send("t", 0, 0)
		l.dial().createTopic("t", 1)
		if code := younger.send("t", 0, 0); code != kafka.ErrNone {
			t.Fatal(code)
		}
		<-time.After(5 * time.Second) // The younger producer expires, so any lower producer id may have expired too.
		got := []kafka.ErrorCode{p.send("t", 0, 1), p.send("t", 0, 0), p.send("t", 0, 1)}
		if want := []kafka.ErrorCode{refused, kafka.ErrNone, kafka.ErrNone}; !slices.Equal(got, want) {
			t.Errorf("sequences 1, 0, 1 are answered with %v, want %v", got, want)
		}
	})
}
