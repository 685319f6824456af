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
	busy := map[kafka.BrokerID]int{}
	isDown := func(id kafka.BrokerID) bool { return !p.layout.in.Image.Broker(id).IsLive() }
	copying := false
	for _, m := range p.Running {
		copying = copying || m.Cause != meta.NoMove
		if m.Cause != meta.NoMove && !slices.ContainsFunc(m.To, isDown) && m.Partition.Leader != kafka.NoBroker {
			for _, id := range m.busies() {
				busy[id]++
			}
		}
	}
	var elections []Move
	for _, m := range p.Moves {
		switch {
		case m.To == nil:
			next = append(next, m)
		case !m.Partition.IsReassigning() && !slices.ContainsFunc(m.To, func(id kafka.BrokerID) bool { return !m.Partition.HasReplica(id) }):
			elections = append(elections, m)
		case busy[m.Partition.Leader] < movesPerBroker && occupy(busy, m.busies()):
			next = append(next, m)
		}
	}
	if copying || len(next) > 0 {
		return next
	}
	return elections[:min(len(elections), electionsAtOnce)]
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
	for _, id := range brokers {
		busy[id]++
	}
	return true
}
