package txncoord

import (
	"context"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/host"
	"holdfast/internal/protocol/kafka"
)

// term is a coordinator's leadership of its partition, as the metadata here has it.
type term struct {
	leader kafka.BrokerID // NoBroker: there is none
	epoch  kafka.LeaderEpoch
}

func termOf(image *meta.Image, transactionalID string) term {
	t := image.TopicByName(kafka.TransactionsTopic)
	if t == nil {
		return term{leader: kafka.NoBroker}
	}
	p := t.Partitions[host.PartitionOf(transactionalID, len(t.Partitions))]
	return term{p.Leader, p.LeaderEpoch}
}

// endsProducer reports whether a code ends a producer or its transaction because of what the coordinator remembers.
func endsProducer(code kafka.ErrorCode) bool {
	return code == kafka.ErrInvalidTxnState || code == kafka.ErrInvalidProducerIDMapping || code == kafka.ErrProducerFenced ||
		code == kafka.ErrInvalidProducerEpoch || code == kafka.ErrTransactionAbortable
}

// mayBeDeposed asks the controller whether a leader epoch has ended. A refusal writes nothing, so the log does not tell
// its coordinator of a successor, and with a slow disk the metadata does so seconds late.
func (c *Coordinator) mayBeDeposed(ctx context.Context, transactionalID string, epoch kafka.LeaderEpoch) bool {
	ctx, cancel := context.WithTimeout(ctx, verifyLimit)
	defer cancel()
	return c.host.AwaitCurrent(ctx) != nil || termOf(c.o.Image(), transactionalID).epoch != epoch
}
