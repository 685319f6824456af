package leaders

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// cluster has three brokers and two topics of six partitions. Partition p is led by broker p%3, and has p+1 records.
type cluster struct {
	*kfake.Cluster
	*Reader
	partitions []Partition
}

func withCluster(t *testing.T, test func(*testing.T, cluster), opts ...kgo.Opt) {
	synctest.Test(t, func(t *testing.T) {
		must := func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		}
		var network kfake.VirtualNetwork
		fake, err := kfake.NewCluster(kfake.Ports(1, 2, 3), kfake.ListenFn(network.Listen), kfake.SeedTopics(6, "a", "b"))
		must(err)
		defer fake.Close()
		var records []*kgo.Record
		for _, topic := range []string{"a", "b"} {
			for p := range int32(6) {
				must(fake.MoveTopicPartition(topic, p, p%3))
				for range p + 1 {
					records = append(records, &kgo.Record{Topic: topic, Partition: p})
				}
			}
		}
		cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(fake.ListenAddrs()...), kgo.Dialer(network.DialContext),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableClientMetrics())...)
		must(err)
		defer cl.Close()
		must(cl.ProduceSync(t.Context(), records...).FirstErr())
		topics, err := kadm.NewClient(cl).ListTopics(t.Context())
		must(err)
		test(t, cluster{fake, &Reader{Client: cl}, PartitionsOf(topics.Sorted()...)})
	})
}

func (c cluster) fetchAll(ctx context.Context) (list []*Fetch) {
	for _, p := range c.partitions {
		list = append(list, &Fetch{Partition: p, Bytes: 1 << 10})
	}
	c.Fetch(ctx, true, DownloadWait, list...)
	return list
}

// count counts the requests of a kind, and leaves those to the broker `hung` unanswered.
func (c cluster) count(key kmsg.Key, hung int32) *atomic.Int32 {
	n := new(atomic.Int32)
	c.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		n.Add(1)
		return nil, nil, c.CurrentNode() == hung
	})
	return n
}

func TestReader_SendsOneRequestToEachLeader(t *testing.T) {
	for _, versions := range []*kversion.Versions{kversion.Stable(), kversion.V2_8_0()} { // with and without topic ids
		withCluster(t, func(t *testing.T, c cluster) {
			lists, fetches := c.count(kmsg.ListOffsets, -1), c.count(kmsg.Fetch, -1)
			ends := c.ListOffsets(t.Context(), c.partitions, Stable)[0]
			for _, f := range c.fetchAll(t.Context()) {
				end, want := ends[f.Topic][f.Number], int64(f.Number+1)
				if f.Err != nil || end.Err != nil || end.Offset != want || f.Got.HighWatermark != want || len(f.Got.RecordBatches) == 0 {
					t.Errorf("%+v ends at %+v", f, end)
				}
			}
			if lists.Load() != 3 || fetches.Load() != 3 {
				t.Errorf("%d ListOffsets and %d Fetch requests", lists.Load(), fetches.Load())
			}
		}, kgo.MaxVersions(versions))
	}
}

func TestReader_SaysWhatItCannotReadAndReadsTheRest(t *testing.T) {
	withCluster(t, func(t *testing.T, c cluster) {
		c.count(kmsg.ListOffsets, 1)
		c.partitions[0].Leader = -1
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		ends := c.ListOffsets(short, c.partitions, Start, End)[1]
		for _, f := range c.fetchAll(t.Context()) {
			want := map[int32]error{-1: ErrNoLeader, 1: timeoutError(1)}[f.Leader]
			if end := ends[f.Topic][f.Number]; !errors.Is(end.Err, want) || !errors.Is(f.Err, want) {
				t.Errorf("%+v: offset: %v, records: %v, want %v", f.Partition, end.Err, f.Err, want)
			}
		}
	})
}

func TestListOffsets_SurvivesAClosedConnectionAndAMovedLeader(t *testing.T) {
	withCluster(t, func(t *testing.T, c cluster) {
		c.ControlKey(kmsg.ListOffsets.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) { return nil, errors.New("close"), true })
		if err := c.MoveTopicPartition("a", 3, 1); err != nil {
			t.Fatal(err)
		}
		if ends := c.ListOffsets(t.Context(), c.partitions, End)[0]; ends.Error() != nil || ends["a"][3].Offset != 4 {
			t.Errorf("%+v", ends)
		}
	})
}

func TestFetch_WaitsOnlyForRecordsThatExist(t *testing.T) {
	type part = kmsg.FetchResponseTopicPartition
	evicted := part{HighWatermark: 1, LastStableOffset: 1}
	for name, x := range map[string]struct {
		answers []part // The broker sends the records after these answers.
		waits   string
		want    error
	}{
		"downloaded":       {[]part{evicted}, "[0 500]", nil},
		"never downloaded": {slices.Repeat([]part{evicted}, 9), "[0 500 500 200]", ErrNotSent},
		"open transaction": {[]part{{HighWatermark: 1}}, "[0]", nil},
		"refused":          {[]part{{ErrorCode: kerr.KafkaStorageError.Code}}, "[0]", kerr.KafkaStorageError},
		"left out":         {[]part{{Partition: 9}}, "[0]", errLeftOut},
	} {
		withCluster(t, func(t *testing.T, c cluster) {
			f := &Fetch{Partition: Partition{Topic: "a", TopicID: c.partitions[0].TopicID}, Bytes: 1 << 10}
			var waits []int32
			c.ControlKey(kmsg.Fetch.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
				c.KeepControl()
				if waits = append(waits, q.(*kmsg.FetchRequest).MaxWaitMillis); len(waits) > len(x.answers) {
					return nil, nil, false
				}
				answer := q.ResponseKind().(*kmsg.FetchResponse)
				answer.Topics = []kmsg.FetchResponseTopic{{TopicID: f.TopicID, Partitions: []part{x.answers[len(waits)-1]}}}
				return answer, nil, true
			})
			if c.Fetch(t.Context(), true, 1200*time.Millisecond, f); !errors.Is(f.Err, x.want) || fmt.Sprint(waits) != x.waits {
				t.Errorf("%s: %v after the waits %v", name, f.Err, waits)
			}
		})
	}
}

// A throttled broker answers without any topic. That must not pass for the end of a partition.
func TestFetch_TakesRecordsOnlyFromTheRequestedPartition(t *testing.T) {
	other := kmsg.FetchResponseTopic{Topic: "other", TopicID: [16]byte{1},
		Partitions: []kmsg.FetchResponseTopicPartition{{RecordBatches: []byte("batch")}}}
	for _, topics := range [][]kmsg.FetchResponseTopic{nil, {other}} {
		withCluster(t, func(t *testing.T, c cluster) {
			c.ControlKey(kmsg.Fetch.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
				c.KeepControl()
				return &kmsg.FetchResponse{Version: q.GetVersion(), Topics: topics}, nil, true
			})
			for _, f := range c.fetchAll(t.Context()) {
				if !errors.Is(f.Err, errLeftOut) || len(f.Got.RecordBatches) > 0 {
					t.Errorf("%d topics: got %q and the error %v", len(topics), f.Got.RecordBatches, f.Err)
				}
			}
		})
	}
}
