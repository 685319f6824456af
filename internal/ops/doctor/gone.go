package doctor

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/display"
)

// isGone reports whether err says that a topic or group does not exist. The doctor asks only about those that were
// listed a moment ago, so it has been deleted since.
func isGone(err error) bool {
	return errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.GroupIDNotFound)
}

// withoutGone removes from `topics` those that do not exist any more. It removes none if the request fails.
func withoutGone(ctx context.Context, cl *kgo.Client, topics []string) []string {
	if len(topics) == 0 {
		return nil
	}
	q := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: new(name)})
	}
	answer, err := q.RequestWith(ctx, cl)
	if err != nil {
		return topics
	}
	gone := map[string]bool{}
	for _, t := range answer.Topics {
		gone[display.Deref(t.Topic)] = isGone(kerr.ErrorForCode(t.ErrorCode))
	}
	return slices.DeleteFunc(topics, func(name string) bool { return gone[name] })
}
