package cli_test

import (
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// `topic delete` does not wait long for the record count of partitions that no broker serves. It still counts the
// other partitions.
func TestTopicDelete_NobodyServesIt(t *testing.T) {
	t.Parallel()
	c, addr := fake(t, "served", "closed")
	var forStarts, forEnds atomic.Int32 // start and end offsets have separate retries
	c.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		q := req.(*kmsg.ListOffsetsRequest)
		if q.Topics[0].Partitions[0].Timestamp == -1 {
			forEnds.Add(1)
		} else {
			forStarts.Add(1)
		}
		r := q.ResponseKind().(*kmsg.ListOffsetsResponse)
		for _, t := range q.Topics {
			answer := kmsg.NewListOffsetsResponseTopic()
			answer.Topic = t.Topic
			for _, p := range t.Partitions {
				one := kmsg.NewListOffsetsResponseTopicPartition()
				if one.Partition = p.Partition; t.Topic == "closed" {
					one.ErrorCode = kerr.NotLeaderForPartition.Code
				} else if p.Timestamp == -1 {
					one.Offset = 7
				} else {
					one.Offset = 2
				}
				answer.Partitions = append(answer.Partitions, one)
			}
			r.Topics = append(r.Topics, answer)
		}
		return r, nil, true
	})
	hf(t, "", "topic", "delete", "served", "closed", "--yes", "-b", addr).want(t, 0, "served: 3 partitions, about 15 records\n",
		"closed: 3 partitions, about 0 records, and those of 3 partitions that no broker serves now", "closed: deleted")
	const allTries = 6 // the client's full number of attempts; the last one comes after 7 s
	if n := max(forStarts.Load(), forEnds.Load()); n >= allTries {
		t.Errorf("it has asked %d times: until the client gave up", n)
	}
}
