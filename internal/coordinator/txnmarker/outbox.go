package txnmarker

import (
	"container/heap"
	"iter"

	"holdfast/internal/coordinator/txn"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

const (
	// markersMax is the maximum number of markers in one request.
	markersMax = 1000
	// requestsMax is the maximum number of in-flight requests per Route. Markers that arrive while the limit is
	// reached are batched into the next request.
	requestsMax = 4
	// backoffMin and backoffMax bound the delay, in milliseconds, before a rejected marker is retried. The delay
	// doubles with each rejection.
	backoffMin, backoffMax = 5, 250
)

// Marker is a commit or abort marker that has to be written for one transaction in one partition.
type Marker struct {
	// Shard is the partition of __transaction_state that decided the transaction. Only the coordinator instance
	// identified by CoordinatorEpoch and Load waits for this marker.
	Shard            kafka.PartitionIndex
	CoordinatorEpoch kafka.LeaderEpoch
	Load             uint64
	TransactionalID  string
	Transaction      txn.Transaction
	Partition        txn.Partition
	Epoch            kafka.ProducerEpoch // the producer epoch to write in the marker's batch
	Commit           bool
}

// Leader identifies the leader of a partition. Broker is kafka.NoBroker if the partition has no leader.
type Leader struct {
	Broker kafka.BrokerID
	Epoch  kafka.LeaderEpoch
}

// View is a broker's view of the cluster metadata. The leader epochs in successive views never decrease.
type View interface {
	// Leader returns the leader of a partition, and false if the metadata does not contain the partition.
	Leader(kafka.TopicIDPartition) (Leader, bool)
	// Coordinates reports whether this broker still leads the given partition of __transaction_state in the given
	// leader epoch.
	Coordinates(shard kafka.PartitionIndex, epoch kafka.LeaderEpoch) bool
}

// Route selects a connection to a broker. Responses on a connection arrive in order, so overdue markers use a
// separate connection and do not delay new markers.
type Route struct {
	Broker  kafka.BrokerID
	Overdue bool
}

// Request is a WriteMarkers request that the caller must send. The caller must then pass the request to
// Outbox.Answered, even if sending has failed.
type Request struct {
	Route
	Body    wire.WriteMarkersRequest
	entries []*entry
	sent    kafka.Timestamp
}

// Confirmation asks the caller to bring the local metadata up to date, to find out whether the missing topics of
// some markers are really deleted. The caller must then pass the Confirmation to Outbox.Confirmed.
type Confirmation struct{ entries []*entry }

type entry struct {
	Marker
	refusal kafka.ErrorCode // the error of the last attempt to send the marker
	overdue bool
	backoff kafka.Timestamp // the last retry delay, in milliseconds
	retryAt kafka.Timestamp // when a marker that is backing off is sent again
}

// Outbox holds the unfinished markers of all transaction coordinators on one broker. The memory limits of the
// coordinators' state machines bound the number of markers. The zero value is an empty outbox.
type Outbox struct {
	all   map[Marker]*entry
	loads map[kafka.PartitionIndex]uint64 // for each shard, the newest load that has added a marker
	// Every entry is in exactly one place: in due, backingOff or missing, or in an in-flight Request or
	// Confirmation.
	due        []*entry
	backingOff retryHeap
	missing    []*entry // markers whose partitions are not in the local metadata
	confirming bool
	inFlight   map[Route]int
}

// Add queues one marker per partition for a transaction whose decision is committed. Markers that are already
// queued are ignored. After the call, no marker from an earlier load of the shard is sent, because the new load
// completes transactions without waiting for those markers.
func (o *Outbox) Add(shard kafka.PartitionIndex, m txn.Marker) {
	if o.all == nil {
		o.all, o.inFlight = make(map[Marker]*entry), make(map[Route]int)
		o.loads = make(map[kafka.PartitionIndex]uint64)
	}
	o.loads[shard] = max(o.loads[shard], m.Load)
	for _, p := range m.Partitions {
		one := Marker{Shard: shard, CoordinatorEpoch: m.CoordinatorEpoch, Load: m.Load, TransactionalID: m.TransactionalID,
			Transaction: m.Transaction, Partition: p, Epoch: m.MarkerEpoch, Commit: m.Commit}
		if o.all[one] == nil {
			e := &entry{Marker: one}
			o.all[one] = e
			o.due = append(o.due, e)
		}
	}
}

// Take returns the requests to send now, with the markers for each broker batched together. `confirm` is nil unless
// the partition of some marker is missing from the metadata.
func (o *Outbox) Take(now kafka.Timestamp, view View) (requests []*Request, confirm *Confirmation) {
	for len(o.backingOff) > 0 && o.backingOff[0].retryAt <= now {
		o.due = append(o.due, heap.Pop(&o.backingOff).(*entry))
	}
	due := o.due
	o.due = nil
	for _, e := range due {
		leader, known := view.Leader(e.partitionID())
		switch {
		case !view.Coordinates(e.Shard, e.CoordinatorEpoch), e.Load < o.loads[e.Shard]:
			// Drop the marker. The next coordinator finds the decision in the log and sends the marker itself.
			delete(o.all, e.Marker)
		case !known:
			e.refusal = kafka.ErrUnknownTopicID
			o.missing = append(o.missing, e)
		case leader.Broker == kafka.NoBroker:
			o.retryLater(now, e, kafka.ErrLeaderNotAvailable)
		default:
			requests = o.pack(requests, e, leader)
		}
	}
	for _, r := range requests {
		r.sent = now
	}
	if len(o.missing) > 0 && !o.confirming {
		confirm = &Confirmation{entries: o.missing}
		o.missing, o.confirming = nil, true
	}
	return requests, confirm
}

func (m *Marker) partitionID() kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: m.Partition.ID, Partition: m.Partition.Index}
}

// pack adds the marker e to a request for the partition's leader. If that needs a new request and the route is at
// its in-flight limit, the marker stays due.
func (o *Outbox) pack(requests []*Request, e *entry, leader Leader) []*Request {
	route := Route{Broker: leader.Broker, Overdue: e.overdue}
	var r *Request
	for _, other := range requests {
		if other.Route == route && len(other.entries) < markersMax {
			r = other
		}
	}
	if r == nil && o.inFlight[route] >= requestsMax {
		o.due = append(o.due, e)
		return requests
	}
	if r == nil {
		r = &Request{Route: route}
		o.inFlight[route]++
		requests = append(requests, r)
	}
	r.entries = append(r.entries, e)
	r.Body.Markers = append(r.Body.Markers, wire.WriteMarkersRequestMarker{
		TopicID: e.Partition.ID, Partition: int32(e.Partition.Index), LeaderEpoch: int32(leader.Epoch),
		ProducerID: int64(e.Transaction.ID), ProducerEpoch: int16(e.Transaction.Epoch), MarkerEpoch: int16(e.Epoch),
		CoordinatorEpoch: int32(e.CoordinatorEpoch), Version: e.Transaction.Version, Number: e.Transaction.Number, Commit: e.Commit})
	return requests
}

// Answered processes the response to the request r, and returns the markers that are now committed. `answer` is nil
// if no response arrived. The other markers are queued for a retry.
func (o *Outbox) Answered(now kafka.Timestamp, r *Request, answer *wire.WriteMarkersResponse) (done []Marker) {
	if o.inFlight[r.Route]--; o.inFlight[r.Route] == 0 {
		delete(o.inFlight, r.Route)
	}
	for i, e := range r.entries {
		code := kafka.ErrBrokerNotAvailable
		if answer != nil && answer.ErrorCode == 0 && len(answer.Codes) == len(r.entries) {
			code = kafka.ErrorCode(answer.Codes[i])
		}
		switch {
		case code == kafka.ErrNone:
			delete(o.all, e.Marker)
			done = append(done, e.Marker)
		// The leader timed out waiting for the commit, so retry at once: the leader replies as soon as the marker
		// is committed. If a retry timed out almost immediately, back off instead, to avoid a busy loop.
		case code == kafka.ErrRequestTimedOut && (!e.overdue || now-r.sent >= backoffMin):
			e.refusal, e.overdue = code, true
			o.due = append(o.due, e)
		default:
			o.retryLater(now, e, code)
		}
	}
	return done
}

// Confirmed completes the confirmation c. `current` is the up-to-date metadata, or nil if the update failed.
// Confirmed returns the markers that are done because their topics do not exist any more.
func (o *Outbox) Confirmed(now kafka.Timestamp, c *Confirmation, current View) (done []Marker) {
	o.confirming = false
	for _, e := range c.entries {
		if current == nil {
			o.retryLater(now, e, kafka.ErrUnknownTopicID)
		} else if _, known := current.Leader(e.partitionID()); known {
			o.due = append(o.due, e)
		} else {
			delete(o.all, e.Marker)
			done = append(done, e.Marker)
		}
	}
	return done
}

func (o *Outbox) retryLater(now kafka.Timestamp, e *entry, code kafka.ErrorCode) {
	e.refusal = code
	e.backoff = min(max(2*e.backoff, backoffMin), backoffMax)
	e.retryAt = now + e.backoff
	heap.Push(&o.backingOff, e)
}

// Next returns the time of the earliest marker retry, and false if no marker is backing off. A response or a new
// marker can give Take work before then.
func (o *Outbox) Next() (kafka.Timestamp, bool) {
	if len(o.backingOff) == 0 {
		return 0, false
	}
	return o.backingOff[0].retryAt, true
}

// Outstanding iterates, in no particular order, over all unfinished markers. Each marker comes with the error of
// its last attempt, or ErrNone.
func (o *Outbox) Outstanding() iter.Seq2[Marker, kafka.ErrorCode] {
	return func(yield func(Marker, kafka.ErrorCode) bool) {
		for m, e := range o.all {
			if !yield(m, e.refusal) {
				return
			}
		}
	}
}

// retryHeap is a heap of the markers that are backing off, with the earliest retry first.
type retryHeap []*entry

func (h retryHeap) Len() int           { return len(h) }
func (h retryHeap) Less(i, j int) bool { return h[i].retryAt < h[j].retryAt }
func (h retryHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *retryHeap) Push(e any)        { *h = append(*h, e.(*entry)) }

func (h *retryHeap) Pop() any {
	last := len(*h) - 1
	e := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return e
}
