package topicpages

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
)

// presence is what the brokers' own answers say against the metadata's word that they are in sync.
type presence struct {
	absent verdict.Absent
	late   []int32 // they may only be busy
}

func presenceOf(members []member) (p presence) {
	for _, m := range members {
		switch {
		case m.Fenced, m.Silent == verdict.Paused, m.Status != nil && m.Status.Fitness() == verdict.Unwritable:
			p.absent = append(p.absent, kafka.BrokerID(m.ID))
		case m.Silent == ops.Late:
			p.late = append(p.late, m.ID)
		}
	}
	return p
}

func (p presence) inSync(of kmsg.MetadataResponseTopicPartition) []int32 {
	return verdict.InSync(of.ISR, p.absent)
}

// isUnconfirmed reports whether a member of the ISR has yet to answer.
func (p presence) isUnconfirmed(of kmsg.MetadataResponseTopicPartition) bool {
	return slices.ContainsFunc(p.late, func(id int32) bool { return slices.Contains(of.ISR, id) })
}

// silentAmong says which brokers do not answer at all, and why. That takes no right.
func silentAmong(ctx context.Context, r *console.Request, listed []kmsg.DescribeClusterResponseBroker) map[int32]string {
	var ids []int32
	for _, b := range listed {
		if !b.IsFenced {
			ids = append(ids, b.NodeID)
		}
	}
	return askEach(ctx, ids, func(ctx context.Context, id int32) (kmsg.Response, error) {
		return broker(r, id).Request(ctx, kmsg.NewPtrDescribeClusterRequest())
	}).silent
}
