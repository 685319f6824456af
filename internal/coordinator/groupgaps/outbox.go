// Package groupgaps gives group coordinators the information that they need to record gaps, the offset ranges that
// a group has missed. Partition leaders report which offsets retention and DeleteRecords have removed. Coordinators
// ask leaders which records follow a committed offset that expires. Each broker runs one Notifier for both
// directions. Package group decides what counts as a gap.
//
// Removals are queued only in memory, so no gap is recorded if a leader crashes right after a deletion. An
// expired offset is kept until the leader has replied.
//
//	outbox.go   which coordinator has not yet confirmed which removal
//	expired.go  the queue of expired offsets that wait for a leader's reply
//	handler.go  the receiving side of both requests
//	run.go      the goroutines that send the requests
package groupgaps

import (
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// removalsMax limits the number of removals in the outbox, and therefore in one request. Above the limit, the
// oldest removals are dropped and never reported.
const removalsMax = 20_000

// outbox numbers the deleted offset ranges (removals), and keeps each one until every partition of
// __consumer_offsets has confirmed it. Progress is tracked per partition rather than per broker, because a
// coordinator may move before it replies. The outbox does no I/O, and its zero value is empty.
type outbox struct {
	mu    sync.Mutex
	first int // the sequence number of list[0]
	list  []wire.TellRemovalsRequestRemoval
	// confirmed holds, for each partition of __consumer_offsets, the number of the first removal that the partition
	// has not confirmed.
	confirmed map[kafka.PartitionIndex]int
	busy      map[kafka.BrokerID]bool // the brokers to which a request is in flight
}

// removalsRequest is one TellRemovals request to one broker.
type removalsRequest struct {
	to      kafka.BrokerID
	request wire.TellRemovalsRequest
	end     int // the sequence number that follows the request's last removal
}

func (o *outbox) add(x wire.TellRemovalsRequestRemoval) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.list) == removalsMax {
		o.first, o.list = o.first+1, o.list[1:]
	}
	o.list = append(o.list, x)
}

// begin returns a request for each broker that coordinates a partition with unconfirmed removals and has no request
// in flight. `shards` lists the partitions of __consumer_offsets. isEmpty is true if all partitions have confirmed
// all removals.
func (o *outbox) begin(shards []meta.Partition) (all []*removalsRequest, isEmpty bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.confirmed == nil {
		o.confirmed, o.busy = map[kafka.PartitionIndex]int{}, map[kafka.BrokerID]bool{}
	}
	end := o.first + len(o.list)
	least, behind := end, map[kafka.BrokerID][]kafka.PartitionIndex{}
	for _, shard := range shards {
		o.confirmed[shard.Index] = max(o.confirmed[shard.Index], o.first)
		least = min(least, o.confirmed[shard.Index])
		if o.confirmed[shard.Index] < end && shard.Leader != kafka.NoBroker && !o.busy[shard.Leader] {
			behind[shard.Leader] = append(behind[shard.Leader], shard.Index)
		}
	}
	o.first, o.list = least, o.list[least-o.first:]
	for to, partitions := range behind {
		o.busy[to] = true
		all = append(all, o.requestLocked(to, partitions))
	}
	return all, least == end
}

func (o *outbox) requestLocked(to kafka.BrokerID, partitions []kafka.PartitionIndex) *removalsRequest {
	t := &removalsRequest{to: to, end: o.first + len(o.list)}
	from := t.end
	for _, p := range partitions {
		from = min(from, o.confirmed[p])
	}
	t.request.Removals = o.list[from-o.first:] // sharing the slice is safe, because its entries are never modified
	for _, p := range partitions {
		t.request.Coordinators = append(t.request.Coordinators,
			wire.TellRemovalsRequestCoordinator{Partition: int32(p), Heard: int32(o.confirmed[p] - from)})
	}
	return t
}

// applyResponse records the response to the request t, and reports whether all addressed coordinators have
// confirmed the removals. `response` is nil if none arrived.
func (o *outbox) applyResponse(t *removalsRequest, response *wire.TellRemovalsResponse) bool {
	if response == nil || response.ErrorCode != 0 || len(response.Codes) != len(t.request.Coordinators) {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	all := true
	for i, code := range response.Codes {
		p := kafka.PartitionIndex(t.request.Coordinators[i].Partition)
		if code == 0 {
			o.confirmed[p] = max(o.confirmed[p], t.end)
		}
		all = all && code == 0
	}
	return all
}

// end marks the request t as finished, so that the next request can be sent to the same broker.
func (o *outbox) end(t *removalsRequest) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.busy, t.to)
}
