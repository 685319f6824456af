package reach

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Pair is the two ends of a link, the smaller id first.
type Pair struct{ Low, High kafka.BrokerID }

// PairOf takes the ends in any order.
func PairOf(a, b kafka.BrokerID) Pair { return Pair{Low: min(a, b), High: max(a, b)} }

// Compare orders pairs.
func (p Pair) Compare(q Pair) int {
	return cmp.Or(cmp.Compare(p.Low, q.Low), cmp.Compare(p.High, q.High))
}

// String is for a sentence.
func (p Pair) String() string { return fmt.Sprintf("brokers %d and %d", p.Low, p.High) }

// Broken are the links that do not work, in order and each once. Nobody changes one. Nil: all work.
type Broken []Pair

// With has these links, too.
func (b Broken) With(more ...Pair) Broken {
	return slices.Compact(slices.SortedFunc(slices.Values(slices.Concat(b, more)), Pair.Compare))
}

// BrokenOf are the broken ones of some links.
func BrokenOf(links []Link) Broken { return pairsOf(links, State.IsBroken) }

// UnprovenOf has the doubtful ones, too.
func UnprovenOf(links []Link) Broken { return pairsOf(links, func(s State) bool { return s != Sound }) }

func pairsOf(links []Link, counts func(State) bool) (b Broken) {
	for _, l := range links {
		if counts(l.State) {
			b = append(b, l.Pair())
		}
	}
	return b.With()
}

// Has reports whether the link between two brokers is broken.
func (b Broken) Has(x, y kafka.BrokerID) bool {
	_, has := slices.BinarySearchFunc(b, PairOf(x, y), Pair.Compare)
	return has
}

// Of are the brokers to which the link of one is broken.
func (b Broken) Of(id kafka.BrokerID) (others []kafka.BrokerID) {
	for _, p := range b {
		switch id {
		case p.Low:
			others = append(others, p.High)
		case p.High:
			others = append(others, p.Low)
		}
	}
	return others
}

// Among are the broken links with both ends in ids.
func (b Broken) Among(ids []kafka.BrokerID) (within Broken) {
	for i, x := range ids {
		for _, y := range ids[:i] {
			if b.Has(x, y) {
				within = append(within, PairOf(x, y))
			}
		}
	}
	return within.With()
}

// Reached are those of ids that a broker reaches. It reaches itself.
func (b Broken) Reached(by kafka.BrokerID, ids []kafka.BrokerID) []kafka.BrokerID {
	return slices.DeleteFunc(slices.Clone(ids), func(id kafka.BrokerID) bool { return b.Has(by, id) })
}

// Unreached are the others.
func (b Broken) Unreached(by kafka.BrokerID, ids []kafka.BrokerID) (list []kafka.BrokerID) {
	for _, id := range ids {
		if b.Has(by, id) {
			list = append(list, id)
		}
	}
	return list
}

// exactMax is the most brokers among which Connected tries every way. The work doubles with every other one.
const exactMax = 16

// Connected is the largest part of ids in which each reaches all others. Of very many it may be a smaller one.
func (b Broken) Connected(ids []kafka.BrokerID) []kafka.BrokerID {
	worst, most := 0, 0
	for i, id := range ids {
		if n := len(b.Unreached(id, ids)); n > most {
			worst, most = i, n
		}
	}
	if most == 0 {
		return ids
	}
	without := b.Connected(slices.Concat(ids[:worst], ids[worst+1:]))
	if len(ids) > exactMax {
		return without
	}
	if with := b.Connected(b.Reached(ids[worst], ids)); len(with) > len(without) {
		return with
	}
	return without
}

// Best are the candidates that reach most of ids.
func (b Broken) Best(candidates, ids []kafka.BrokerID) (best []kafka.BrokerID) {
	fewest := len(ids)
	for _, id := range candidates {
		switch n := len(b.Unreached(id, ids)); {
		case n < fewest:
			best, fewest = []kafka.BrokerID{id}, n
		case n == fewest:
			best = append(best, id)
		}
	}
	return best
}

// IsCutOff reports whether most of the other members cannot reach one. A single broken link does not say which end is at fault.
func (b Broken) IsCutOff(id kafka.BrokerID, members []kafka.BrokerID) bool {
	unreached := len(b.Unreached(id, members))
	return unreached >= 2 && 2*unreached > len(members)-1
}

// CutOff are such members, unless they are half of all: then the fault is the network's, and nobody's own.
func (b Broken) CutOff(members []kafka.BrokerID) (list []kafka.BrokerID) {
	if len(b) == 0 {
		return nil
	}
	for _, id := range members {
		if b.IsCutOff(id, members) {
			list = append(list, id)
		}
	}
	if 2*len(list) >= len(members) {
		return nil
	}
	return list
}
