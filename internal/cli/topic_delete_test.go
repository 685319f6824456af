package cli_test

import (
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestTopicDelete_NobodyServesIt: a topic is deleted without a long wait for the number of its
// records, where no broker can tell it. What can be counted is.
func TestTopicDelete_NobodyServesIt(t *testing.T) {
	t.Parallel()
	c, addr := fake(t, "served", "closed")
	var forStarts, forEnds atomic.Int32 // the two questions are asked side by side, and each has its own tries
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
	const allTries = 6 // as many as the client makes if nothing stops it; the last one comes after 7 s
	if n := max(forStarts.Load(), forEnds.Load()); n >= allTries {
		t.Errorf("it has asked %d times: until the client gave up", n)
	}
}
