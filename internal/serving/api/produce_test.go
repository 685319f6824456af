package api_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/logtest"
)

// codes are the answers by partition, in the order of the response.
func codes(p *kmsg.ProduceResponse) (out []kafka.ErrorCode) {
	for _, t := range p.Topics {
		for _, x := range t.Partitions {
			out = append(out, kafka.ErrorCode(x.ErrorCode))
		}
	}
	return out
}

// TestProduce_AcksPolicies: what acks 0, 1 and -1 get under each acks.policy.
func TestProduce_AcksPolicies(t *testing.T) {
	const refused = int64(kafka.ErrInvalidRequiredAcks)
	cases := []struct {
		policy        string
		zero          bool  // acks=0 is taken, else the connection closes
		one, all, end int64 // codes, and the log end after all three
	}{
		{"upgrade", true, 0, 0, 3},
		{"warn", true, 0, 0, 3},
		{"allow", true, 0, 0, 3},
		{"reject", false, refused, 0, 1},
	}
	for _, tc := range cases {
		for _, durability := range []string{"fsync", "page-cache"} {
			t.Run(tc.policy+" "+durability, func(t *testing.T) {
				bubble(t, func(t *testing.T) {
					l := startLive(t)
					defer l.stop()
					l.slowSyncs(3 * time.Millisecond)
					c := l.dial()
					defer c.c.Close()
					c.createTopic("t", 1, "acks.policy", tc.policy, "durability", durability)
					for acks, want := range map[int16]int64{1: tc.one, -1: tc.all} {
						began := time.Now()
						p := ask[*kmsg.ProduceResponse](c, produceTo(9, acks, "t", one("v")))
						if got := int64(codes(p)[0]); got != want {
							t.Errorf("acks=%d: %d, want %d", acks, got, want)
						}
						took := time.Since(began)
						if waits := durability == "fsync" && want == 0; waits != (took >= 3*time.Millisecond) || took > time.Second {
							t.Errorf("acks=%d was answered after %v", acks, took)
						}
					}
					x := l.dial()
					defer x.c.Close()
					x.send(produceTo(9, 0, "t", one("v")))
					m := kmsg.NewPtrMetadataRequest()
					x.send(m)
					if _, err := x.answer(m); errors.Is(err, errClosed) == tc.zero {
						t.Errorf("acks=0: %v", err)
					}
					<-time.After(50 * time.Millisecond)
					if end := c.end("t"); end != tc.end {
						t.Errorf("log end %d, want %d", end, tc.end)
					}
				})
			})
		}
	}
}

// TestProduce_PatienceWhileTheDiskIsSlow: a client that wants acks=all is told
// REQUEST_TIMED_OUT when its time is over. One whose acks=1 was upgraded might not
// expect that and send its record again, so it is asked for 10 s of patience. The
// record stays in either case.
func TestProduce_PatienceWhileTheDiskIsSlow(t *testing.T) {
	const asked = 100 * time.Millisecond
	for _, tc := range []struct {
		acks        int16
		flush, took time.Duration
		code        kafka.ErrorCode
	}{
		{-1, 3 * time.Second, asked, kafka.ErrRequestTimedOut},
		{1, 3 * time.Second, 3 * time.Second, kafka.ErrNone},
		{1, 13 * time.Second, 10 * time.Second, kafka.ErrRequestTimedOut},
	} {
		t.Run(fmt.Sprintf("acks=%d flush %v", tc.acks, tc.flush), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				l := startLive(t)
				defer l.stop()
				c := l.dial()
				defer c.c.Close()
				c.createTopic("t", 1)
				l.slowSyncs(tc.flush)
				q := produceTo(9, tc.acks, "t", one("v"))
				q.TimeoutMillis = int32(asked.Milliseconds())
				began := time.Now()
				// Of a client that has more to say; the goroutine of another writes to the
				// disk itself, and says nothing before that is done.
				_, _ = c.c.Write(append(frame(q, 1), frame(kmsg.NewPtrMetadataRequest(), 2)...))
				p, err := c.answer(q)
				if err != nil {
					t.Fatal(err)
				}
				if got := codes(p.(*kmsg.ProduceResponse))[0]; got != tc.code {
					t.Errorf("answered %v, want %v", got, tc.code)
				}
				if took := time.Since(began); took < tc.took || took > tc.took+time.Second {
					t.Errorf("answered after %v, want %v", took, tc.took)
				}
				<-time.After(2 * tc.flush)
				l.slowSyncs(0)
				if _, _, err := c.read(); err != nil {
					t.Fatal(err)
				}
				if end := c.end("t"); end != 1 {
					t.Errorf("the log ends at %d, want 1", end)
				}
			})
		})
	}
}

// TestProduce_BatchLargerThanASegment: it is refused for good, and the next one is taken.
func TestProduce_BatchLargerThanASegment(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		c.createTopic("t", 1, "segment.bytes", "1048576", "max.message.bytes", "4000000")
		for _, tc := range []struct {
			size int
			code kafka.ErrorCode
		}{{1 << 20, kafka.ErrRecordListTooLarge}, {1<<20 - 100, kafka.ErrNone}, {4_000_000, kafka.ErrMessageTooLarge}} {
			q := produceTo(9, -1, "t", one(strings.Repeat("x", tc.size)))
			if got := codes(ask[*kmsg.ProduceResponse](c, q))[0]; got != tc.code {
				t.Errorf("a record of %d bytes: %v, want %v", tc.size, got, tc.code)
			}
		}
		if end := c.end("t"); end != 1 {
			t.Errorf("the log ends at %d, want 1", end)
		}
	})
}

// TestProduce_WarnNamesEachClientOnce: under acks.policy=warn an operator finds who asks
// for too little, in one line each.
func TestProduce_WarnNamesEachClientOnce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := newLive(t)
		said := new(logtest.Buffer)
		l.log = slog.NewTextHandler(said, nil)
		l.start()
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		c.createTopic("quiet", 1, "acks.policy", "allow")
		c.createTopic("t", 1, "acks.policy", "warn")
		for range 3 {
			for _, client := range []string{"one", "two"} {
				for _, topic := range []string{"quiet", "t"} {
					c.client = client
					ask[*kmsg.ProduceResponse](c, produceTo(9, 1, topic, one("v")))
					ask[*kmsg.ProduceResponse](c, produceTo(9, -1, topic, one("v")))
				}
			}
		}
		synctest.Wait()
		const line = `msg="a producer uses less than acks=all" topic=`
		for _, client := range []string{"one", "two"} {
			if n := strings.Count(said.String(), line+"t client_id="+client+" "); n != 1 {
				t.Errorf("client %s is named %d times, want 1:\n%s", client, n, said.String())
			}
		}
		if strings.Contains(said.String(), line+"quiet") {
			t.Errorf("said under acks.policy=allow:\n%s", said.String())
		}
	})
}

// TestProduce_MixedOutcomes: each partition has its own answer in its own place,
// and a refusal of one does not keep another from being stored.
func TestProduce_MixedOutcomes(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		id := c.createTopic("t", 2)
		torn := batch("torn")
		torn[len(torn)-1] ^= 1
		for v := int16(3); v <= 13; v++ {
			q := produceTo(v, -1, "t", map[int32][]byte{0: batch("a", "b"), 1: torn, 5: batch("c")})
			q.Topics[0].TopicID = id
			strange := kmsg.NewProduceRequestTopic()
			strange.Topic, strange.TopicID = "strange", [16]byte{7}
			strange.Partitions = append(strange.Partitions, q.Topics[0].Partitions[0])
			strange.Partitions[0].Records = batch("d")
			q.Topics = append(q.Topics, strange)
			p := ask[*kmsg.ProduceResponse](c, q)
			unknown := kafka.ErrUnknownTopicOrPartition
			if v >= 13 {
				unknown = kafka.ErrUnknownTopicID
			}
			want := []kafka.ErrorCode{kafka.ErrNone, kafka.ErrCorruptMessage, kafka.ErrUnknownTopicOrPartition, unknown}
			if got := codes(p); !slices.Equal(got, want) {
				t.Errorf("version %d: %v, want %v", v, got, want)
			}
			first := p.Topics[0].Partitions
			if base := int64(v-3) * 2; first[0].BaseOffset != base || first[1].BaseOffset != -1 || first[1].Partition != 1 || first[2].Partition != 5 {
				t.Errorf("version %d: %+v, want base offset %d", v, first, base)
			}
			if bad := int16(2); v == 9 {
				q.Acks = bad
				if got := codes(ask[*kmsg.ProduceResponse](c, q)); got[0] != kafka.ErrInvalidRequiredAcks || got[3] != kafka.ErrInvalidRequiredAcks {
					t.Errorf("acks=2: %v", got)
				}
			}
		}
		if end := c.end("t"); end != 22 {
			t.Errorf("log end %d, want 22", end)
		}
	})
}

// TestProduce_ManyPartitions: a request that is shared among several workers is
// answered like any other: each partition in its place, each stored once.
func TestProduce_ManyPartitions(t *testing.T) {
	before := runtime.GOMAXPROCS(4)
	defer runtime.GOMAXPROCS(before)
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		const each = 97 // three topics make four shares that begin and end inside of one
		torn := batch("torn")
		torn[len(torn)-1] ^= 1
		q := kmsg.NewPtrProduceRequest()
		for _, topic := range []string{"a", "b", "c"} {
			c.createTopic(topic, each)
			records := make(map[int32][]byte)
			for p := range int32(each) {
				if records[p] = batch(topic); p%10 == 3 {
					records[p] = torn
				}
			}
			one := produceTo(9, -1, topic, records)
			one.Topics = append(q.Topics, one.Topics...)
			q = one
		}
		for round := range int64(3) {
			p := ask[*kmsg.ProduceResponse](c, q)
			if len(p.Topics) != 3 {
				t.Fatalf("%d topics are answered", len(p.Topics))
			}
			for i := range p.Topics {
				if p.Topics[i].Topic != q.Topics[i].Topic || len(p.Topics[i].Partitions) != each {
					t.Fatalf("topic %d: %s with %d partitions", i, p.Topics[i].Topic, len(p.Topics[i].Partitions))
				}
				for j, got := range p.Topics[i].Partitions {
					code, base := kafka.ErrNone, round
					if j%10 == 3 {
						code, base = kafka.ErrCorruptMessage, -1
					}
					if int(got.Partition) != j || kafka.ErrorCode(got.ErrorCode) != code || got.BaseOffset != base {
						t.Errorf("round %d, topic %d, partition %d: %+v", round, i, j, got)
					}
				}
			}
		}
	})
}

// TestProduce_NothingIsReadFromAFreedBuffer: while writes wait for the disk, the next requests of
// the connection come into the same buffer. Every topic gets its own records. Under the tag
// invariants freed buffers are overwritten, and all tests look for who still reads them.
func TestProduce_NothingIsReadFromAFreedBuffer(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		const topics, rounds = 4, 5
		for i := range topics {
			c.createTopic(fmt.Sprint("t", i), 1)
		}
		l.slowSyncs(50 * time.Millisecond)
		value := func(topic, round int) string { // in the connection's buffer, and in one of the pool
			return strings.Repeat(string(rune('a'+topic))+fmt.Sprint(round), 500+topic%2*5000)
		}
		var asked []kmsg.Request
		for round := range rounds {
			for topic := range topics {
				q := produceTo(9, -1, fmt.Sprint("t", topic), one(value(topic, round)))
				c.send(q)
				asked = append(asked, q)
			}
		}
		for i, q := range asked {
			p, err := c.answer(q)
			if err != nil || p.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode != 0 {
				t.Fatalf("write %d: %+v, %v", i, p, err)
			}
		}
		for topic := range topics {
			q := kmsg.NewPtrFetchRequest()
			q.Version, q.ReplicaID, q.MaxBytes, q.SessionEpoch = 11, -1, 1<<20, -1
			p := kmsg.NewFetchRequestTopicPartition()
			p.PartitionMaxBytes = 1 << 20
			q.Topics = []kmsg.FetchRequestTopic{{Topic: fmt.Sprint("t", topic), Partitions: []kmsg.FetchRequestTopicPartition{p}}}
			got := ask[*kmsg.FetchResponse](c, q).Topics[0].Partitions[0].RecordBatches
			for round := range rounds {
				if !bytes.Contains(got, []byte(value(topic, round))) {
					t.Errorf("topic %d lacks the record of round %d", topic, round)
				}
			}
			if len(got) > rounds*(len(value(topic, 0))+200) {
				t.Errorf("topic %d has %d bytes", topic, len(got))
			}
		}
	})
}

// TestProduce_PipelinedFlushesOverlap: requests of one connection do not wait
// for each other's flush, and their answers come in order.
func TestProduce_PipelinedFlushesOverlap(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		c.createTopic("t", 1)
		const flush, n = 10 * time.Millisecond, 30
		l.slowSyncs(flush)
		began := time.Now()
		first := c.last + 1
		q := produceTo(9, -1, "t", nil)
		for i := range n {
			q = produceTo(9, -1, "t", one(fmt.Sprint(i)))
			c.send(q)
		}
		for i := range n {
			id, _, err := c.read()
			if err != nil || id != first+int32(i) {
				t.Fatalf("reply %d has id %d, %v", i, id, err)
			}
		}
		if took := time.Since(began); took < flush || took > 4*flush {
			t.Errorf("%d pipelined requests took %v with flushes of %v", n, took, flush)
		}
		if end := c.end("t"); end != n {
			t.Errorf("log end %d", end)
		}
	})
}
