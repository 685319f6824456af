package ops

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// onePerPage answers DescribeTopicPartitions with one partition per page. Each element is the topic name of one
// page.
type onePerPage []string

func (topics onePerPage) Request(_ context.Context, q kmsg.Request) (kmsg.Response, error) {
	at := int32(0)
	if c := q.(*kmsg.DescribeTopicPartitionsRequest).Cursor; c != nil {
		at = c.Partition
	}
	page := &kmsg.DescribeTopicPartitionsResponse{Topics: []kmsg.DescribeTopicPartitionsResponseTopic{{Topic: &topics[at],
		Partitions: make([]kmsg.DescribeTopicPartitionsResponseTopicPartition, 1)}}}
	if int(at+1) < len(topics) {
		page.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: topics[at+1], Partition: at + 1}
	}
	return page, nil
}

func TestEachTopic_JoinsThePagesOfATopic(t *testing.T) {
	got := ""
	err := EachTopic(t.Context(), onePerPage{"a", "a", "b", "c", "c", "c"}, func(x *kmsg.MetadataResponseTopic) {
		got += fmt.Sprint(*x.Topic, len(x.Partitions))
	})
	if err != nil || got != "a2b1c3" {
		t.Errorf("%s: %v", got, err)
	}
}
