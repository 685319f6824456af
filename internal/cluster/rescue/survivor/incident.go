package survivor

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// incident returns the loss ledger entry that records the recovery of the cluster from a surviving directory. It
// covers every partition that continues, because the lost brokers may have acknowledged records of which the
// surviving metadata knows nothing. User topics are listed first, and among them the partitions that certainly lack
// records.
func incident(image *meta.Image, o Options, plan *Plan) *meta.Incident {
	cuts := map[kafka.TopicPartition]kafka.Offset{}
	for _, r := range plan.Records {
		if c, ok := r.(*meta.PartitionChange); ok && c.Forced != nil {
			cuts[kafka.TopicPartition{Topic: image.TopicByID(c.TopicID).Name, Partition: c.Index}] = c.Forced.Cut
		}
	}
	x := meta.Incident{Cause: meta.ClusterRecovered}
	x.At = o.At
	x.Reason = fmt.Sprintf("the cluster was founded anew (%s) from broker %d, without brokers %v", o.Founding, o.Self, plan.Lost)
	for _, outcome := range []Fate{Remade, Behind, Waits, Whole} {
		for _, p := range plan.Partitions {
			if p.Fate == outcome {
				cut := cuts[kafka.TopicPartition{Topic: p.Topic, Partition: p.Index}]
				x.Add(meta.Range{Topic: p.Topic, Partition: p.Index, From: cut, To: kafka.NoOffset})
			}
		}
	}
	slices.SortStableFunc(x.Ranges, func(p, q meta.Range) int { return UsersFirst(p.Topic, q.Topic) })
	return x.Clipped()
}
