package doctor

import (
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/ops"
	"holdfast/internal/ops/lag"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

func TestAddAges_CanSkipPartitionsWithEvictedRecords(t *testing.T) {
	for _, c := range []struct {
		localOnly  bool
		localStart int64
		searches   bool
		unknown    int
	}{{false, 20, true, 0}, {true, 0, true, 0}, {true, 5, false, 0}, {true, 20, false, 1}} {
		fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(fake.Close)
		cl, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		var searched atomic.Bool
		fake.ControlKey(kmsg.ListOffsets.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			found := []kmsg.ListOffsetsResponseTopicPartition{{Offset: c.localStart}}
			if q.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp >= 0 {
				searched.Store(true)
				found[0].Offset = 0
			}
			answer := q.ResponseKind().(*kmsg.ListOffsetsResponse)
			answer.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: found}}
			return answer, nil, true
		})
		r := &groupCollector{conn: &ops.Conn{Client: cl, Clock: clock.Real{}}, cl: cl, cluster: &risk.Cluster{}, localOnly: c.localOnly,
			topics: map[string]*risk.Topic{"t": {RetentionMs: 1000}},
			all:    map[kafka.TopicPartition][]risk.GroupPosition{{Topic: "t"}: {{Committed: 10, End: 1000}}}}
		r.addAges(t.Context(), lag.Source{})
		if unknown := r.cluster.UnknownOfClients; searched.Load() != c.searches || len(unknown) != c.unknown || len(r.all) != 1 {
			t.Errorf("%+v: searched by time: %v; unknown: %q; positions: %v", c, searched.Load(), unknown, r.all)
		}
	}
}
