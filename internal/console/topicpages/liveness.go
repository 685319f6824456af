package topicpages

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
)

// brokerLiveness lists the brokers that are down, unresponsive or unable to write. Pages use it to correct the ISR
// in the metadata, which may still include those brokers.
type brokerLiveness struct {
	absent healthcheck.Absent
	late   []int32 // late lists brokers that timed out but may only be busy.
}

func livenessOf(members []member) (p brokerLiveness) {
	for _, m := range members {
		switch {
		case healthcheck.StateWithoutProbe(m.Fenced, m.Silent).IsOut(), m.Status != nil && m.Status.Fitness() == healthcheck.Unwritable:
			p.absent = append(p.absent, kafka.BrokerID(m.ID))
		case errors.Is(m.Silent, ops.ErrLate):
			p.late = append(p.late, m.ID)
		}
	}
	return p
}

func (p brokerLiveness) inSync(of kmsg.MetadataResponseTopicPartition) []int32 {
	return healthcheck.InSync(of.ISR, p.absent)
}

// isUnconfirmed reports whether a member of the partition's ISR has not responded in time.
func (p brokerLiveness) isUnconfirmed(of kmsg.MetadataResponseTopicPartition) bool {
	return slices.ContainsFunc(p.late, func(id int32) bool { return slices.Contains(of.ISR, id) })
}

// unresponsiveAmong returns the unfenced brokers that do not respond to a request, with the reason for each. It
// needs no permissions.
func unresponsiveAmong(ctx context.Context, r *console.Request, listed []kmsg.DescribeClusterResponseBroker) map[int32]error {
	var ids []int32
	for _, b := range listed {
		if !b.IsFenced {
			ids = append(ids, b.NodeID)
		}
	}
	return queryBrokers(ctx, ids, func(ctx context.Context, id int32) (kmsg.Response, error) {
		return broker(r, id).Request(ctx, kmsg.NewPtrDescribeClusterRequest())
	}).failed
}
