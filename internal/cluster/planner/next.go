package planner

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

const (
	// movesPerBroker is how many copies a broker sends or receives at once.
	movesPerBroker = 4
	// electionsAtOnce bounds the changes of leaders in one step.
	electionsAtOnce = 100
)

// Next are the moves that begin now. Leaders change last, when it is known where the replicas are.
func (p *Plan) Next() (next []Move) {
	busy, halted := map[kafka.BrokerID]int{}, map[kafka.BrokerID]int{}
	isDown := func(id kafka.BrokerID) bool { return !p.layout.in.Image.Broker(id).IsLive() }
	copying := false
	for _, m := range p.Running {
		if m.holdUp != nil && m.holdUp.Why != TooSlow { // it copies nothing
			continue
		}
		copying = copying || m.Cause != meta.NoMove
		if m.Cause != meta.NoMove && !slices.ContainsFunc(m.To, isDown) && m.Partition.Leader != kafka.NoBroker {
			count(busy, m.busies())
			if m.endsHalt() {
				count(halted, m.busies())
			}
		}
	}
	var elections []Move
	for m := range p.inTurn {
		switch {
		case m.To == nil:
			next = append(next, m)
		case !m.Partition.IsReassigning() &&
			!slices.ContainsFunc(m.To, func(id kafka.BrokerID) bool { return !m.Partition.HasReplica(id) }):
			elections = append(elections, m)
		case m.endsHalt():
			if occupy(halted, m.busies()) {
				next = append(next, m)
				count(busy, m.busies())
			}
		case busy[m.Partition.Leader] < movesPerBroker && occupy(busy, m.busies()):
			next = append(next, m)
		}
	}
	if copying || len(next) > 0 {
		return next
	}
	return elections[:min(len(elections), electionsAtOnce)]
}

// inTurn goes over the moves by their urgency, and jumps about among those of a balance. Only the first few begin before the next
// plan: in the order of names, the first topics would end on the new brokers with all their replicas.
func (p *Plan) inTurn(yield func(Move) bool) {
	const jump = 1_000_003 // a prime above the number of partitions
	urgent := len(p.Moves)
	for urgent > 0 && p.Moves[urgent-1].rank() == 2*int(meta.MoveBalance) {
		urgent--
	}
	rest, start := int64(len(p.Moves)-urgent), int64(p.layout.in.Image.Offset())%jump*7919
	for n := range p.Moves {
		if n >= urgent {
			n = urgent + int((start+int64(n)*jump)%rest)
		}
		if !yield(p.Moves[n]) {
			return
		}
	}
}

// busies are the brokers that have work with a move.
func (m Move) busies() []kafka.BrokerID {
	if arrivals := m.Arrivals(); !slices.Contains(arrivals, m.Partition.Leader) {
		return append(arrivals, m.Partition.Leader)
	}
	return m.Arrivals()
}

// occupy counts one more move for each of the brokers, if all of them can take it.
func occupy(busy map[kafka.BrokerID]int, brokers []kafka.BrokerID) bool {
	if slices.ContainsFunc(brokers, func(id kafka.BrokerID) bool { return busy[id] >= movesPerBroker }) {
		return false
	}
	count(busy, brokers)
	return true
}

func count(busy map[kafka.BrokerID]int, brokers []kafka.BrokerID) {
	for _, id := range brokers {
		busy[id]++
	}
}

// endsHalt reports whether writes wait for the move. Such a move waits only for its like: a throttled copy can take hours.
func (m Move) endsHalt() bool {
	return m.Topic.Deleted == nil && len(m.Partition.ISR) < m.Partition.MinISR
}
