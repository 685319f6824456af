// Package notice brings coordinators what they need to store the gaps of their groups. Leaders tell them what retention and trims
// have taken, and they ask leaders what lay behind offsets that expire. Removals are kept only in memory: a leader that dies at
// once leaves no gap. An offset waits for its answer from meta.LevelReach on.
//
// What it is not: it does not decide what a gap is (package group does).
//
//	outbox.go  which coordinator has yet to hear of which removal
//	rests.go   the offsets that have expired, until their leaders have answered
//	answer.go  the other end of both requests
//	run.go     the goroutines that send
package notice

import (
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// removalsMax bounds an outbox, and with it a request. Beyond it the oldest removals go untold.
const removalsMax = 20_000

// outbox numbers the removals, and keeps each until every partition of __consumer_offsets has heard of it. It goes by partitions and
// not by brokers, because a coordinator may move before it has answered. It does no I/O, and its zero value is empty.
type outbox struct {
	mu    sync.Mutex
	first int // the number of list[0]
	list  []wire.TellRemovalsRequestRemoval
	heard map[kafka.PartitionIndex]int // the number of the first removal that each has not confirmed
	busy  map[kafka.BrokerID]bool      // a telling is under way
}

// telling is one request.
type telling struct {
	to      kafka.BrokerID
	request wire.TellRemovalsRequest
	end     int // the number after its last removal
}

func (o *outbox) add(x wire.TellRemovalsRequestRemoval) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.list) == removalsMax {
		o.first, o.list = o.first+1, o.list[1:]
	}
	o.list = append(o.list, x)
}

// begin makes a telling for each broker that has something to hear and none under way. isEmpty: all have heard everything.
func (o *outbox) begin(homes []meta.Partition) (all []*telling, isEmpty bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.heard == nil {
		o.heard, o.busy = map[kafka.PartitionIndex]int{}, map[kafka.BrokerID]bool{}
	}
	end := o.first + len(o.list)
	least, behind := end, map[kafka.BrokerID][]kafka.PartitionIndex{}
	for _, home := range homes {
		o.heard[home.Index] = max(o.heard[home.Index], o.first)
		least = min(least, o.heard[home.Index])
		if o.heard[home.Index] < end && home.Leader != kafka.NoBroker && !o.busy[home.Leader] {
			behind[home.Leader] = append(behind[home.Leader], home.Index)
		}
	}
	o.first, o.list = least, o.list[least-o.first:]
	for to, partitions := range behind {
		o.busy[to] = true
		all = append(all, o.tellingLocked(to, partitions))
	}
	return all, least == end
}

func (o *outbox) tellingLocked(to kafka.BrokerID, partitions []kafka.PartitionIndex) *telling {
	t := &telling{to: to, end: o.first + len(o.list)}
	from := t.end
	for _, p := range partitions {
		from = min(from, o.heard[p])
	}
	t.request.Removals = o.list[from-o.first:] // its entries never change
	for _, p := range partitions {
		t.request.Coordinators = append(t.request.Coordinators,
			wire.TellRemovalsRequestCoordinator{Partition: int32(p), Heard: int32(o.heard[p] - from)})
	}
	return t
}

// take takes the response to a telling, or nil, and reports whether all its coordinators have confirmed it.
func (o *outbox) take(t *telling, response *wire.TellRemovalsResponse) bool {
	if response == nil || response.ErrorCode != 0 || len(response.Codes) != len(t.request.Coordinators) {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	all := true
	for i, code := range response.Codes {
		p := kafka.PartitionIndex(t.request.Coordinators[i].Partition)
		if code == 0 {
			o.heard[p] = max(o.heard[p], t.end)
		}
		all = all && code == 0
	}
	return all
}

// end lets the broker of a telling have the next one.
func (o *outbox) end(t *telling) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.busy, t.to)
}
