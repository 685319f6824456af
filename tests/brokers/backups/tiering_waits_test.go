package backups_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// startWaitingRig starts one broker. Each of the `evicted` topics has one evicted record, and "local" has one on its disk.
func startWaitingRig(t *testing.T, evicted ...string) fixture.ArchiveCluster {
	v := startReadingRig(t, 1)
	v.Topic("local", 1)
	v.Produce(v.Admin, "local", 0, 0, 1)
	for _, topic := range evicted {
		tieredTopic(v, topic, 1)
		v.Produce(v.Admin, topic, 0, 0, 1)
		evictAll(v, topic)
	}
	return v
}

// fetchAt returns a fetch without a session from partition 0 of each topic.
func fetchAt(offset int64, minBytes int32, wait time.Duration, topics ...string) *kmsg.FetchRequest {
	q, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	q.Version, q.MinBytes, q.MaxWaitMillis = 11, minBytes, int32(wait.Milliseconds())
	p.FetchOffset, p.PartitionMaxBytes = offset, 1<<20
	for _, topic := range topics {
		q.Topics = append(q.Topics, kmsg.FetchRequestTopic{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}})
	}
	return q
}

// outcomes says for each topic of a response whether it has records, an error, a redirection or nothing.
func outcomes(response *kmsg.FetchResponse) string {
	var words []string
	for _, topic := range response.Topics {
		word := "empty"
		switch p := topic.Partitions[0]; {
		case p.ErrorCode != 0:
			word = fmt.Sprint("error ", p.ErrorCode)
		case len(p.RecordBatches) > 0:
			word = "records"
		case response.Version >= 11 && p.PreferredReadReplica >= 0:
			word = "redirected"
		}
		words = append(words, word)
	}
	return strings.Join(words, ", ")
}

// wantFetch sends q, and checks the outcomes and the delay of its response.
func wantFetch(c *brokertest.Conn, what string, q *kmsg.FetchRequest, want string, delay time.Duration) *kmsg.FetchResponse {
	c.T.Helper()
	began := time.Now()
	response := brokertest.RoundTrip[*kmsg.FetchResponse](c, q)
	if got, took := outcomes(response), time.Since(began).Round(100*time.Millisecond); got != want || took != delay {
		c.T.Errorf("%s: got %q after %v, want %q after %v", what, got, took, want, delay)
	}
	return response
}

// downloadWait is how long a broker lets a fetch without records wait for a download, at least.
const downloadWait = 2500 * time.Millisecond

func TestTiering_AFetchWithoutRecordsWaitsForItsDownload(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startWaitingRig(t, "orders")
		slowReads(v, 200*time.Millisecond)
		for name, q := range map[string]*kmsg.FetchRequest{
			"no minimum":           fetchAt(0, 0, 10*time.Second, "orders"),
			"no wait":              fetchAt(0, 1, 0, "orders"),
			"a short wait":         fetchAt(0, 1, 100*time.Millisecond, "orders"),
			"an unreached minimum": fetchAt(0, 1<<20, 100*time.Millisecond, "orders"),
		} {
			for _, q.SessionEpoch = range []int32{-1, 0} {
				c := v.Dial(v.Brokers[0])
				wantFetch(c, fmt.Sprintf("%s, session epoch %d", name, q.SessionEpoch), q, "records", 400*time.Millisecond)
				c.Close()
				<-time.After(time.Minute) // The cache becomes empty.
			}
		}
	})
}

func TestTiering_AnUnfinishedDownloadIsAnErrorOnlyIfTheResponseHasNothingElse(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startWaitingRig(t, "orders", "returns")
		v.Topic("idle", 1)
		slowReads(v, 9*time.Second)
		oldest := fetchAt(0, 0, 0, "orders")
		oldest.Version = 4
		for name, x := range map[string]struct {
			q     *kmsg.FetchRequest
			want  string
			delay time.Duration
		}{
			"no minimum":        {fetchAt(0, 0, 0, "orders"), "error 56", downloadWait},
			"a short wait":      {fetchAt(0, 1, time.Second, "orders"), "error 56", downloadWait},
			"a long wait":       {fetchAt(0, 0, 7*time.Second, "orders"), "error 56", 7 * time.Second},
			"version 4":         {oldest, "error 6", downloadWait},
			"three partitions":  {fetchAt(0, 1, 0, "orders", "idle", "returns"), "error 56, empty, error 56", downloadWait},
			"local records":     {fetchAt(0, 1, 0, "orders", "local"), "empty, records", 0},
			"a first fetch":     {fetchAt(0, 1, time.Minute, "orders", "local"), "empty, records", 500 * time.Millisecond},
			"another error":     {fetchAt(0, 1, time.Minute, "orders", "unknown"), "empty, error 3", 0},
			"nothing to return": {fetchAt(0, 0, time.Minute, "idle"), "empty", 0},
		} {
			c := v.Dial(v.Brokers[0])
			wantFetch(c, name, x.q, x.want, x.delay)
			c.Close()
			<-time.After(2 * time.Minute) // The cache becomes empty.
		}

		c := v.Dial(v.Brokers[0])
		defer c.Close()
		written := make(chan error)
		time.AfterFunc(time.Second, func() { written <- brokertest.ProduceOne(v.Admin, "idle", "new") })
		wantFetch(c, "a write during the wait", fetchAt(0, 0, 0, "orders", "idle"), "empty, records", time.Second)
		v.Must(<-written)
	})
}

func TestTiering_ASessionGetsItsRecordsAfterTheErrorOfASlowDownload(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startWaitingRig(t, "orders")
		slowReads(v, 3*time.Second)
		c := v.Dial(v.Brokers[0])
		defer c.Close()
		q := fetchAt(0, 0, 0, "orders")
		q.SessionEpoch = 0
		q.SessionID = wantFetch(c, "the full fetch", q, "error 56", downloadWait).SessionID
		q.SessionEpoch, q.Topics = 1, nil
		wantFetch(c, "the first incremental fetch", q, "error 56", downloadWait)
		q.SessionEpoch = 2
		wantFetch(c, "the second incremental fetch", q, "records", time.Second)
	})
}

// The partition consumers of a brod client share a connection, so a fetch may be past its maximum wait when its turn comes.
func TestTiering_AQueuedFetchWaitsForItsDownloadToo(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startWaitingRig(t, "orders")
		slowReads(v, 200*time.Millisecond)
		c := v.Dial(v.Brokers[0])
		defer c.Close()
		longPoll, evicted, local := fetchAt(1, 1, time.Minute, "local"), fetchAt(0, 0, 0, "orders"), fetchAt(1, 1, time.Second, "local")
		queue, began := []*kmsg.FetchRequest{longPoll, evicted, local}, time.Now()
		for _, q := range queue {
			c.Send(q)
		}
		for i, want := range []string{"empty after 1m0s", "records after 1m0.4s", "empty after 1m0.4s"} {
			response := brokertest.MustReceive[*kmsg.FetchResponse](c, queue[i], 2*time.Minute)
			if got := fmt.Sprint(outcomes(response), " after ", time.Since(began).Round(100*time.Millisecond)); got != want {
				t.Errorf("fetch %d gets %s, want %s", i, got, want)
			}
		}
	})
}

func TestTiering_ConsumersGetEveryRecordUnderADownloadLimit(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		const count = 4
		v := startReadingRig(t, 1)
		tieredTopic(v, "orders", 1)
		writer := v.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer writer.Close()
		for i := range count {
			r := &kgo.Record{Topic: "orders", Key: make([]byte, 50_000), Value: fmt.Append(nil, i)}
			v.Must(writer.ProduceSync(t.Context(), r).FirstErr())
			evictAll(v, "orders")
		}
		v.SetForAll(v.Admin, "remote.log.manager.fetch.max.bytes.per.second", "10000")
		c := v.Dial(v.Brokers[0])
		defer c.Close()
		refusals := 0
		for offset := int64(0); offset < count; {
			p := brokertest.RoundTrip[*kmsg.FetchResponse](c, fetchAt(offset, 0, 0, "orders")).Topics[0].Partitions[0]
			if kafka.ErrorCode(p.ErrorCode) == kafka.ErrKafkaStorageError && refusals < 20 {
				refusals++
				continue
			}
			h, err := record.ParseHeader(p.RecordBatches)
			if err != nil || int64(h.BaseOffset) != offset {
				t.Fatalf("offset %d: got error %d and %d bytes, want its record", offset, p.ErrorCode, len(p.RecordBatches))
			}
			offset++
		}
		if refusals == 0 {
			t.Error("no fetch was refused, want a limit that outlasts a fetch's wait")
		}
		<-time.After(time.Minute) // The cache becomes empty.
		brokertest.WantValues(t, v.ReadAll("orders", 0, count), brokertest.Numbers(0, count))
	})
}
