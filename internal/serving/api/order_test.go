package api_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

// pipeline sends all requests before it reads any response.
func (c *conn) pipeline(requests ...kmsg.Request) (answers []kmsg.Response) {
	c.t.Helper()
	for _, q := range requests {
		c.send(q)
	}
	for i, q := range requests {
		out, err := c.answer(q)
		if err != nil {
			c.t.Fatalf("answer %d: %v", i, err)
		}
		answers = append(answers, out)
	}
	return answers
}

func deletion(topic string, timeout int32) *kmsg.DeleteTopicsRequest {
	return &kmsg.DeleteTopicsRequest{Version: 4, TopicNames: []string{topic}, TimeoutMillis: timeout}
}

func offsetAt(topic string, timestamp int64) *kmsg.ListOffsetsRequest {
	return &kmsg.ListOffsetsRequest{Version: 1, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: timestamp}}}}}
}

func listed(out kmsg.Response) int64 {
	return out.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset
}

func TestOrder_DeleteCreateWriteTrim(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		c.createTopic("t", 1)
		l.slowSyncs(10 * time.Millisecond)
		create := &kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: 30_000,
			Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: 1, ReplicationFactor: 1}}}
		trim := &kmsg.DeleteRecordsRequest{TimeoutMillis: 30_000,
			Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 3}}}}}
		out := c.pipeline(produceTo(9, -1, "t", one("old")), deletion("t", 30_000), create, produceTo(9, -1, "t", one("a", "b")),
			offsetAt("t", -1), produceTo(9, -1, "t", one("c", "d")), trim, offsetAt("t", -2))
		for _, i := range []int{0, 3, 5} {
			if code := codes(out[i].(*kmsg.ProduceResponse))[0]; code != kafka.ErrNone {
				t.Errorf("request %d: %s", i, code)
			}
		}
		if between, start, end := listed(out[4]), listed(out[7]), c.end("t"); between != 2 || start != 3 || end != 4 {
			t.Errorf("the log ended at %d between the writes and is [%d, %d) now, want 2 and [3, 4)", between, start, end)
		}
	})
}

// A change that times out while queued behind another request must return REQUEST_TIMED_OUT and must not be applied
// later, because the client may act on that error.
func TestOrder_AChangeWhoseTimeIsUpIsNotMade(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := startCluster(t)
		c.register(2, "b", kafka.DirectoryID{2})
		c.topic("slow", 1, 2) // broker 2 never fetches
		c.topic("t", 1)
		write := produceTo(9, -1, "slow", one("a"))
		write.TimeoutMillis = 3000
		out := c.client().pipeline(write, deletion("t", 1000))
		<-time.After(time.Second)
		code := kafka.ErrorCode(out[1].(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode)
		if there := c.quorum.Image().TopicByName("t") != nil; code != kafka.ErrRequestTimedOut || !there {
			t.Errorf("the deletion is answered with %s; the topic is there: %v", code, there)
		}
	})
}
