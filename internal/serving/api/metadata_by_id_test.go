package api_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

// byIDs builds a Metadata request for topic ids, with `name` set beside each id. The Java client sends the empty
// name.
func byIDs(name string, ids ...kafka.TopicID) *kmsg.MetadataRequest {
	q := &kmsg.MetadataRequest{Version: 12, AllowAutoTopicCreation: true}
	for _, id := range ids {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name, TopicID: id})
	}
	return q
}

func TestMetadata_AnIDWinsOverTheName(t *testing.T) {
	bubble(t, func(t *testing.T) {
		cluster := threeBrokers(t)
		c, a, b := cluster.client(), cluster.topic("a", 1), cluster.topic("b", 2)
		for _, name := range []string{"", "b", "missing"} {
			got := ask[*kmsg.MetadataResponse](c, byIDs(name, a, b, a, kafka.TopicID{9})).Topics
			if len(got) != 3 {
				t.Fatalf("with the name %q: %+v", name, got)
			}
			for i, want := range []string{"a", "b"} {
				if got[i].ErrorCode != 0 || got[i].Topic == nil || *got[i].Topic != want || len(got[i].Partitions) == 0 {
					t.Errorf("with the name %q, for %s: %+v", name, want, got[i])
				}
			}
			wantCode(t, "an unknown id", kafka.ErrorCode(got[2].ErrorCode), kafka.ErrUnknownTopicID)
		}
	})
}
