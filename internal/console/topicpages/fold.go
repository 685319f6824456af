package topicpages

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/console"
	"holdfast/internal/ops"
)

// foldTopics calls `add` for each topic that the user may see, in name order, and returns the accumulated value.
// Callers must not modify the result.
//
// In a large cluster the metadata is too big to cache, so the topics are streamed one at a time and the result is
// cached instead. `add` must therefore not use the request, and `key` must identify any other input that `add`
// depends on.
func foldTopics[T any](r *console.Request, key any, now brokerLiveness, add func(sum *T, t topic)) (sum T, err error) {
	of := func(t *kmsg.MetadataResponseTopic, reassignments func() ops.Reassignments) topic {
		return topic{name: *t.Topic, id: t.TopicID, internal: t.IsInternal, partitions: t.Partitions,
			reassignments: reassignments, liveness: now}
	}
	if !r.IsLarge() {
		all, err := allTopics(r)
		if err != nil {
			return sum, err
		}
		reassignments := reassignmentsFor(r)
		for i := range all.Topics {
			add(&sum, of(&all.Topics[i], reassignments))
		}
		return sum, nil
	}
	sees := r.SeesCluster()
	return console.CachedWhileUnchanged(r, fmt.Sprint(key, now.absent), clusterTTL, func(ctx context.Context) (sum T, err error) {
		var reassignments func() ops.Reassignments
		if sees {
			reassignments = sync.OnceValue(func() ops.Reassignments { return ops.TryReassignments(ctx, localBroker(r)) })
		}
		if err := ops.EachTopic(ctx, localBroker(r), func(t *kmsg.MetadataResponseTopic) { add(&sum, of(t, reassignments)) }); err != nil {
			return sum, fmt.Errorf("list the topics: %w", err)
		}
		return sum, nil
	})
}

// someTopics returns the metadata of the named topics that still exist, in the given order, and the list of live brokers.
func someTopics(r *console.Request, names []string) ([]*kmsg.MetadataResponseTopic, []kmsg.MetadataResponseBroker, error) {
	var m *kmsg.MetadataResponse
	var err error
	if r.IsLarge() {
		q := &kmsg.MetadataRequest{Topics: make([]kmsg.MetadataRequestTopic, len(names))}
		for i := range names {
			q.Topics[i].Topic = &names[i]
		}
		m, err = q.RequestWith(r.Context(), localBroker(r))
	} else {
		m, err = allTopics(r)
	}
	if err != nil {
		return nil, nil, err
	}
	var found []*kmsg.MetadataResponseTopic
	for i := range m.Topics {
		if t := &m.Topics[i]; t.ErrorCode == 0 && slices.Contains(names, *t.Topic) {
			found = append(found, t)
		}
	}
	slices.SortFunc(found, func(a, b *kmsg.MetadataResponseTopic) int {
		return slices.Index(names, *a.Topic) - slices.Index(names, *b.Topic)
	})
	return found, m.Brokers, nil
}
