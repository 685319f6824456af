package planner

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

const (
	// movesPerBroker is how many large copies a broker sends or receives at once. One that takes less than half a second counts by
	// its bytes, as at least one of the fullWeight parts of a large one.
	movesPerBroker = 4
	fullWeight     = 16
	weightMax      = movesPerBroker * fullWeight
	// jump is a prime above the number of partitions.
	jump = 1_000_003
	// electionsAtOnce bounds the changes of leaders in one step.
	electionsAtOnce = 100
)

// Next are the moves that begin now. Leaders change last, when it is known where the replicas are.
func (p *Plan) Next() []Move {
	if p.next == nil {
		p.next = new(p.chooseNext())
	}
	return *p.next
}

func (p *Plan) chooseNext() (next []Move) {
	busy, halted := map[kafka.BrokerID]int{}, map[kafka.BrokerID]int{}
	isDown := func(id kafka.BrokerID) bool { return !p.image.Broker(id).IsLive() }
	copying := false
	for _, m := range p.Running {
		if m.holdUp != nil && m.holdUp.Why != TooSlow { // it copies nothing
			continue
		}
		copying = copying || m.Cause != meta.NoMove
		if m.Cause != meta.NoMove && !slices.ContainsFunc(m.To, isDown) && m.Partition.Leader != kafka.NoBroker {
			count(busy, m.busies(), p.weightOf(m))
			if m.endsHalt() {
				count(halted, m.busies(), p.weightOf(m))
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
			if occupy(halted, m.busies(), p.weightOf(m)) {
				next = append(next, m)
				count(busy, m.busies(), p.weightOf(m))
			}
		case busy[m.Partition.Leader] < weightMax && occupy(busy, m.busies(), p.weightOf(m)):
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
	urgent := len(p.Moves)
	for urgent > 0 && p.Moves[urgent-1].rank() == 2*int(meta.MoveBalance) {
		urgent--
	}
	rest, start := int64(len(p.Moves)-urgent), int64(p.image.Offset())%jump*7919
	for n := range p.Moves {
		if n >= urgent {
			n = urgent + int((start+int64(n)*jump)%rest)
		}
		if !yield(p.Moves[n]) {
			return
		}
	}
}

// weightOf takes a partition for a large one unless its leader has told its size.
func (p *Plan) weightOf(m Move) int {
	if p.layout.host(m.Partition.Leader).disk == nil {
		return fullWeight
	}
	return int(min(fullWeight, 1+m.size/max(1, p.layout.in.Settings.MoveRate/2/fullWeight)))
}

// busies are the brokers that have work with a move.
func (m Move) busies() []kafka.BrokerID {
	if arrivals := m.Arrivals(); !slices.Contains(arrivals, m.Partition.Leader) {
		return append(arrivals, m.Partition.Leader)
	}
	return m.Arrivals()
}

// occupy counts one more move for each of the brokers, if all of them can take it.
func occupy(busy map[kafka.BrokerID]int, brokers []kafka.BrokerID, weight int) bool {
	if slices.ContainsFunc(brokers, func(id kafka.BrokerID) bool { return busy[id]+weight > weightMax }) {
		return false
	}
	count(busy, brokers, weight)
	return true
}

func count(busy map[kafka.BrokerID]int, brokers []kafka.BrokerID, weight int) {
	for _, id := range brokers {
		busy[id] += weight
	}
}

// endsHalt reports whether writes wait for the move. Such a move waits only for its like: a throttled copy can take hours.
func (m Move) endsHalt() bool {
	return m.Topic.Deleted == nil && len(m.Partition.ISR) < m.Partition.MinISR
}
