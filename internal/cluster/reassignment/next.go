package reassignment

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

const (
	// movesPerBroker is how many large partitions a broker may send or receive at once. A large partition has the
	// weight fullWeight. A partition that can be copied in under half a second weighs less, in proportion to its
	// size, but at least 1.
	movesPerBroker = 4
	fullWeight     = 16
	weightMax      = movesPerBroker * fullWeight
	// scatterPrime is a prime larger than the number of partitions. Stepping through a list by this amount visits
	// every element in scattered order.
	scatterPrime = 1_000_003
	// maxElectionsPerStep is the maximum number of leader-only changes that one step starts.
	maxElectionsPerStep = 100
)

// Next returns the moves to start now, within the per-broker concurrency limits. Changes of only the leader come
// first if they were planned from traffic figures, because they relieve a broker at once. Otherwise they come last,
// once the final replica placement is known.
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
		// A blocked reassignment copies nothing, so it does not count toward the limits.
		if m.blocker != nil && m.blocker.Why != TooSlow {
			continue
		}
		copying = copying || m.Cause != meta.NotPlanned
		if m.Cause != meta.NotPlanned && !slices.ContainsFunc(m.To, isDown) && m.Partition.Leader != kafka.NoBroker {
			addWeight(busy, m.involvedBrokers(), p.weightOf(m))
			if m.unblocksWrites() {
				addWeight(halted, m.involvedBrokers(), p.weightOf(m))
			}
		}
	}
	var elections []Move
	for m := range p.inStartOrder {
		switch {
		case m.To == nil:
			next = append(next, m)
		case !m.Partition.IsReassigning() &&
			!slices.ContainsFunc(m.To, func(id kafka.BrokerID) bool { return !m.Partition.HasReplica(id) }):
			elections = append(elections, m)
		case m.unblocksWrites():
			if tryReserve(halted, m.involvedBrokers(), p.weightOf(m)) {
				next = append(next, m)
				addWeight(busy, m.involvedBrokers(), p.weightOf(m))
			}
		case busy[m.Partition.Leader] < weightMax && tryReserve(busy, m.involvedBrokers(), p.weightOf(m)):
			next = append(next, m)
		}
	}
	if (copying || len(next) > 0) && !p.layout.knowsTraffic {
		return next
	}
	return append(elections[:min(len(elections), maxElectionsPerStep)], next...)
}

// inStartOrder iterates over the moves by urgency, and over the moves of a balance in scattered order. Only the
// first few moves start before the next plan is made, so in name order all replicas of the first topics would end
// up on the new brokers.
func (p *Plan) inStartOrder(yield func(Move) bool) {
	urgent := len(p.Moves)
	for urgent > 0 && p.Moves[urgent-1].rank() == 2*int(meta.ReassignBalance) {
		urgent--
	}
	rest, start := int64(len(p.Moves)-urgent), int64(p.image.Offset())%scatterPrime*7919
	for n := range p.Moves {
		if n >= urgent {
			n = urgent + int((start+int64(n)*scatterPrime)%rest)
		}
		if !yield(p.Moves[n]) {
			return
		}
	}
}

// weightOf returns how much a move counts toward a broker's concurrency limit. A partition counts as large if its
// leader has not reported its size.
func (p *Plan) weightOf(m Move) int {
	if p.layout.host(m.Partition.Leader).disk == nil {
		return fullWeight
	}
	return int(min(fullWeight, 1+m.size/max(1, p.layout.in.Settings.MoveRate/2/fullWeight)))
}

// involvedBrokers returns the brokers that a move puts load on: the new replicas and the partition's leader.
func (m Move) involvedBrokers() []kafka.BrokerID {
	if arrivals := m.NewReplicas(); !slices.Contains(arrivals, m.Partition.Leader) {
		return append(arrivals, m.Partition.Leader)
	}
	return m.NewReplicas()
}

// tryReserve adds the weight of a move to each of the brokers, if all of them stay within the concurrency limit. It
// reports whether it did.
func tryReserve(busy map[kafka.BrokerID]int, brokers []kafka.BrokerID, weight int) bool {
	if slices.ContainsFunc(brokers, func(id kafka.BrokerID) bool { return busy[id]+weight > weightMax }) {
		return false
	}
	addWeight(busy, brokers, weight)
	return true
}

func addWeight(busy map[kafka.BrokerID]int, brokers []kafka.BrokerID, weight int) {
	for _, id := range brokers {
		busy[id] += weight
	}
}

// unblocksWrites reports whether the partition is below min ISR, so that writes are blocked until the move
// completes. Such a move queues only behind other such moves, because an ordinary throttled move can take hours.
func (m Move) unblocksWrites() bool {
	return m.Topic.Deleted == nil && len(m.Partition.ISR) < m.Partition.MinISR
}
