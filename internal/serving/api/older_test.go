package api_test

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/logtest"
)

// TestOlderVersions_GetOlderCodes: a client that does not know a code gives up where it
// should come again.
func TestOlderVersions_GetOlderCodes(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t, config.Setting{Key: "delete.topic.enable", Value: "false"})
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		for v := int16(1); v <= 6; v++ {
			q := kmsg.NewPtrDeleteTopicsRequest()
			q.Version, q.TopicNames = v, []string{"t"}
			name := "t"
			q.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}
			want := kafka.ErrTopicDeletionDisabled
			if v < 3 {
				want = kafka.ErrInvalidRequest
			}
			if got := kafka.ErrorCode(ask[*kmsg.DeleteTopicsResponse](c, q).Topics[0].ErrorCode); got != want {
				t.Errorf("version %d: %v, want %v", v, got, want)
			}
		}
	})
}

// TestListOffsets_Version0 is what consumers of librdkafka before 1.6 begin with.
func TestListOffsets_Version0(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		c.createTopic("t", 1)
		ask[*kmsg.ProduceResponse](c, produceTo(9, -1, "t", one("a", "b", "c")))
		for _, tt := range []struct {
			timestamp int64
			most      int32
			want      string
		}{{-2, 1, "[0]"}, {-1, 1, "[3]"}, {-1, 5, "[3 0]"}, {0, 1, "[0]"}, {1 << 60, 2, "[3 0]"}, {-1, 0, "[]"}, {-3, 1, "[]"}} {
			q := kmsg.NewPtrListOffsetsRequest()
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Timestamp, p.MaxNumOffsets = tt.timestamp, tt.most
			q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
			if got := ask[*kmsg.ListOffsetsResponse](c, q).Topics[0].Partitions[0]; fmt.Sprint(got.OldStyleOffsets) != tt.want {
				t.Errorf("%d offsets at most before %d: %v, want %s", tt.most, tt.timestamp, got.OldStyleOffsets, tt.want)
			}
		}
	})
}

// TestFirstVersions_MakeTopicsAndCommit is what faust-streaming and old versions of sarama
// do; Apache Kafka 4 has removed these versions.
func TestFirstVersions_MakeTopicsAndCommit(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		for v := range int16(2) {
			name := fmt.Sprintf("t%d", v)
			create := at(kmsg.NewPtrCreateTopicsRequest(), v)
			create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}}
			if code := ask[*kmsg.CreateTopicsResponse](c, create).Topics[0].ErrorCode; code != 0 {
				t.Fatalf("create in version %d: %d", v, code)
			}
			commit := at(kmsg.NewPtrOffsetCommitRequest(), v)
			commit.Group = "g"
			commit.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: name, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 7, Timestamp: -1}}}}
			fetch := at(kmsg.NewPtrOffsetFetchRequest(), v)
			fetch.Group, fetch.Topics = "g", []kmsg.OffsetFetchRequestTopic{{Topic: name, Partitions: []int32{0}}}
			c.coordinated("g")
			if code := ask[*kmsg.OffsetCommitResponse](c, commit).Topics[0].Partitions[0].ErrorCode; code != 0 {
				t.Errorf("commit in version %d: %d", v, code)
			}
			if got := ask[*kmsg.OffsetFetchResponse](c, fetch).Topics[0].Partitions[0]; got.Offset != 7 || got.ErrorCode != 0 {
				t.Errorf("fetch in version %d: offset %d, code %d", v, got.Offset, got.ErrorCode)
			}
		}
	})
}

// TestMessageSets_AreRefusedWithAReason: sarama before 1.27 sends them unless it is told
// otherwise, and says no more than EOF.
func TestMessageSets_AreRefusedWithAReason(t *testing.T) {
	bubble(t, func(t *testing.T) {
		log := new(logtest.Buffer)
		l := newLive(t)
		l.log = slog.NewTextHandler(log, nil)
		l.start()
		defer l.stop()
		for _, q := range []kmsg.Request{at(kmsg.NewPtrProduceRequest(), 2), at(kmsg.NewPtrFetchRequest(), 3)} {
			c := l.dial()
			c.send(q)
			if _, err := c.answer(q); !errors.Is(err, errClosed) {
				t.Errorf("%T: %v", q, err)
			}
		}
		if got := log.String(); strings.Count(got, "set its protocol version") != 2 {
			t.Errorf("the log says:\n%s", got)
		}
	})
}
