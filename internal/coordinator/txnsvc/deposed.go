package txnsvc

import (
	"context"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/protocol/kafka"
)

// term is the leader and the leader epoch of a partition of __transaction_state, according to the local metadata.
type term struct {
	leader kafka.BrokerID // NoBroker if the partition has no leader
	epoch  kafka.LeaderEpoch
}

func termOf(image *meta.Image, transactionalID string) term {
	t := image.TopicByName(kafka.TransactionsTopic)
	if t == nil {
		return term{leader: kafka.NoBroker}
	}
	p := t.Partitions[coordruntime.PartitionOf(transactionalID, len(t.Partitions))]
	return term{p.Leader, p.LeaderEpoch}
}

// isFatalForProducer reports whether the error code ends a producer or its transaction on the basis of the
// coordinator's state. A deposed coordinator must not return such a code.
func isFatalForProducer(code kafka.ErrorCode) bool {
	return code == kafka.ErrInvalidTxnState || code == kafka.ErrInvalidProducerIDMapping || code == kafka.ErrProducerFenced ||
		code == kafka.ErrInvalidProducerEpoch || code == kafka.ErrTransactionAbortable
}

// mayBeDeposed asks the controller whether the coordinator's leader epoch `epoch` has ended, and also returns true
// if the controller does not reply. A rejected request writes no record, so no failed append reveals a new leader.
// With a slow disk, the local metadata shows the new leader only seconds later.
func (c *Coordinator) mayBeDeposed(ctx context.Context, transactionalID string, epoch kafka.LeaderEpoch) bool {
	ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	return c.host.AwaitCurrent(ctx) != nil || termOf(c.o.Image(), transactionalID).epoch != epoch
}
