package sharepartitionsvc

import (
	"cmp"
	"time"

	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/producer"
)

// RespondWithin is how long a broker waits for a commit before it responds "not committed yet". The time is short
// because requests of other groups wait on the same connection.
const RespondWithin = 100 * time.Millisecond

// Response is a response to another broker that may still be waiting for a commit.
type Response struct {
	waiter *purgatory.Waiter
	finish func() wire.Message
}

// Respond starts to serve a broker's request to store share-partition states, to write dead letters, or to reserve
// a consumer. It never blocks, and keeps no reference to the request's bytes. `wake` is called when the response is
// complete.
func (d *Dispatcher) Respond(request wire.Request, wake func()) *Response {
	r := &Response{}
	switch q := request.(type) {
	case *wire.StoreQueuesRequest:
		r.waiter = purgatory.New(len(q.Queues)+1, wake)
		r.finish = d.storeStates(r.waiter, q)
	case *wire.WriteLettersRequest:
		r.waiter = purgatory.New(2, wake)
		r.finish = d.writeDeadLetters(r.waiter, q)
	case *wire.ReserveWorkerRequest:
		answer := &wire.ReserveWorkerResponse{State: int8(d.reserveConsumer(q))}
		r.waiter = purgatory.New(1, wake)
		r.finish = func() wire.Message { return answer }
	}
	r.waiter.Arrive()
	return r
}

// IsComplete reports whether the response has stopped waiting for commits.
func (r *Response) IsComplete() bool { return r.waiter.Done() }

// Finish returns the response message. It must be called once, when the response is complete or after
// RespondWithin.
func (r *Response) Finish() wire.Message {
	r.waiter.Finish()
	return r.finish()
}

func (d *Dispatcher) storeStates(w *purgatory.Waiter, q *wire.StoreQueuesRequest) func() wire.Message {
	tickets := make([]*groupsvc.Ticket, len(q.Queues))
	for i := range q.Queues {
		tickets[i] = d.o.Groups.StoreSharePartition(w, &q.Queues[i])
	}
	return func() wire.Message {
		out := &wire.StoreQueuesResponse{Queues: make([]wire.StoreQueuesResponseQueue, len(tickets))}
		for i, t := range tickets {
			switch o, ok := t.Outcome(); {
			case !ok:
				t.Abandon()
				out.Queues[i].ErrorCode = int16(kafka.ErrRequestTimedOut)
			case o.Code != kafka.ErrNone:
				out.Queues[i].ErrorCode = int16(o.Code)
			default:
				out.Queues[i] = o.Value.(wire.StoreQueuesResponseQueue)
			}
		}
		return out
	}
}

func (d *Dispatcher) writeDeadLetters(w *purgatory.Waiter, q *wire.WriteLettersRequest) func() wire.Message {
	part := d.ledPartition(kafka.TopicIDPartition{TopicID: q.TopicID, Partition: kafka.PartitionIndex(q.Partition)})
	result := partition.AppendResult{Receipt: partition.Receipt{Epoch: kafka.LeaderEpoch(q.LeaderEpoch), End: kafka.Offset(q.End)}}
	if part == nil {
		result.Code = kafka.ErrNotLeaderOrFollower
	} else if faults := part.Config().DeadLetterFaults(); len(faults) > 0 {
		result.Code, result.Message = kafka.ErrPolicyViolation, faults[0].Why+": set its "+faults[0].Setting
	} else if q.End == 0 {
		result = part.Append(partition.AppendRequest{Records: q.Records, Internal: &producer.Internal{Epoch: result.Receipt.Epoch},
			Asked: -1, Wait: partition.WaitISR, Waiter: w})
	}
	if !result.Waiting {
		w.Arrive()
	}
	return func() wire.Message {
		if result.Code != kafka.ErrNone {
			return &wire.WriteLettersResponse{ErrorCode: int16(result.Code), ErrorMessage: cmp.Or(result.Message, result.Code.Error())}
		}
		switch code := part.Outcome(result.Receipt, partition.WaitISR); code {
		case kafka.ErrNone:
			return &wire.WriteLettersResponse{}
		case kafka.ErrRequestTimedOut, kafka.ErrNotEnoughReplicasAfterAppend:
			return &wire.WriteLettersResponse{ErrorCode: int16(kafka.ErrRequestTimedOut), End: int64(result.Receipt.End),
				ErrorMessage: "its replicas do not commit them"}
		default:
			return &wire.WriteLettersResponse{ErrorCode: int16(code), ErrorMessage: code.Error()}
		}
	}
}
