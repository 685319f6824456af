package txnsvc

import (
	"context"
	"time"

	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/producer"
)

// leader writes transaction markers to the partitions that this broker leads.
type leader struct {
	o          *Options
	partitions coordruntime.Partitions
}

// outcome returns the current result of a marker write: ErrNone once the marker is committed, REQUEST_TIMED_OUT
// while the commit is still pending, or another error.
type outcome func() kafka.ErrorCode

// write handles a WriteMarkers request. It appends all markers, starts one flush for them, and waits up to
// handlerTimeout for their commit.
func (l leader) write(ctx context.Context, q *wire.WriteMarkersRequest) *wire.WriteMarkersResponse {
	w, outcomes := expect(len(q.Markers)), make([]outcome, len(q.Markers))
	for i := range q.Markers {
		outcomes[i] = l.end(w.Waiter, &q.Markers[i])
	}
	l.o.Flush()
	w.await(ctx, l.o.Clock, handlerTimeout)
	out := &wire.WriteMarkersResponse{Codes: make([]int16, len(outcomes))}
	for i, code := range outcomes {
		out.Codes[i] = int16(code())
	}
	return out
}

func (l leader) end(w *purgatory.Waiter, in *wire.WriteMarkersRequestMarker) outcome {
	p, code := l.partitions.ByID(in.TopicID, kafka.PartitionIndex(in.Partition))
	if code != kafka.ErrNone {
		return partitionOutcome(w, nil, partition.MarkerResult{Code: code})
	}
	m := producer.Marker{MarkerEpoch: kafka.ProducerEpoch(in.MarkerEpoch), Commit: in.Commit,
		CoordinatorEpoch: in.CoordinatorEpoch, LeaderEpoch: kafka.LeaderEpoch(in.LeaderEpoch)}
	m.Txn = producer.Txn{Producer: kafka.ProducerID(in.ProducerID), Epoch: kafka.ProducerEpoch(in.ProducerEpoch),
		Number: in.Number, Version: in.Version}
	if p.Topic() == kafka.OffsetsTopic {
		return ticketOutcome(l.o.Groups.WriteMarker(w, p.ID().Partition, m))
	}
	return partitionOutcome(w, p, p.Transactions().End(m, w))
}

// resolveTimeout is how long the leader waits for the marker of an in-doubt transaction to be committed.
const resolveTimeout = 5 * time.Second

// resolve writes the commit or abort marker for an in-doubt transaction directly to the partition, without the
// transaction's coordinator.
func (l leader) resolve(ctx context.Context, t *openTxn, commit bool) kafka.ErrorCode {
	var code outcome
	w := expect(1)
	if t.partition.Topic() == kafka.OffsetsTopic {
		code = ticketOutcome(l.o.Groups.Resolve(w.Waiter, t.partition.ID().Partition, t.Producer, t.First, commit))
	} else {
		code = partitionOutcome(w.Waiter, t.partition, t.partition.Transactions().Resolve(t.Producer, t.First, commit, w.Waiter))
	}
	l.o.Flush()
	w.await(ctx, l.o.Clock, resolveTimeout)
	return code()
}

func partitionOutcome(w *purgatory.Waiter, p *partition.Partition, e partition.MarkerResult) outcome {
	if !e.Waiting {
		w.Arrive()
	}
	return func() kafka.ErrorCode {
		if e.Code != kafka.ErrNone {
			return e.Code
		}
		return p.Outcome(e.Receipt, partition.WaitISR)
	}
}

func ticketOutcome(t *coordruntime.Ticket) outcome {
	return func() kafka.ErrorCode { return outcomeOf(t, kafka.ErrRequestTimedOut).Code }
}
