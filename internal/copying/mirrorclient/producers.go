package mirrorclient

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/listing"
)

// Writers returns the producers that the source remembers for each topic. A topic gets an Error if any of its
// partitions did not respond, which is always the case before Kafka 3.0. Writers implements mirrorsvc.Source.
func (s *Source) Writers(ctx context.Context, topics map[string]int) map[string]mirrorsource.Writers {
	const what = "ask the source for its producers"
	q := kmsg.NewPtrDescribeProducersRequest()
	for name, partitions := range topics {
		t := kmsg.DescribeProducersRequestTopic{Topic: name}
		for index := range int32(partitions) {
			t.Partitions = append(t.Partitions, index)
		}
		q.Topics = append(q.Topics, t)
	}
	producers, answered := map[string][]int64{}, map[string]int{}
	for _, shard := range s.client.RequestSharded(ctx, q) {
		answer, ok := shard.Resp.(*kmsg.DescribeProducersResponse)
		for i := 0; ok && i < len(answer.Topics); i++ {
			t := &answer.Topics[i]
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					answered[t.Topic]++
				}
				for _, x := range p.ActiveProducers {
					producers[t.Topic] = append(producers[t.Topic], x.ProducerID)
				}
			}
		}
	}
	names, all := s.transactionalIDs(ctx), map[string]mirrorsource.Writers{}
	for topic, partitions := range topics {
		var w mirrorsource.Writers
		for _, id := range slices.Compact(slices.Sorted(slices.Values(producers[topic]))) {
			if name, has := names[id]; has {
				w.Transactional = append(w.Transactional, name)
			} else {
				w.Unnamed++
			}
		}
		slices.Sort(w.Transactional)
		if answered[topic] < partitions {
			w.Error = mirrorsource.Errorf(mirrorsource.Failed, "%s: %d of %s answered",
				what, answered[topic], units.PluralAs(partitions, "partition has", "partitions have"))
		}
		all[topic] = w
	}
	return all
}

// transactionalIDs returns the transactional ids that the source lists, keyed by producer id.
func (s *Source) transactionalIDs(ctx context.Context) map[int64]string {
	names := map[int64]string{}
	listed, _ := listing.Transactions(ctx, s.client, nil, nil) // A producer that is not listed counts as unnamed.
	for id, producer := range listed.Producers {
		names[producer] = id
	}
	return names
}
