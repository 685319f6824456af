package reach

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Pair identifies the link between two brokers by their ids, the smaller id first.
type Pair struct {
	Low  kafka.BrokerID `json:"Low"`
	High kafka.BrokerID `json:"High"`
}

// PairOf returns the Pair of two brokers, which may be given in any order.
func PairOf(a, b kafka.BrokerID) Pair { return Pair{Low: min(a, b), High: max(a, b)} }

// Compare orders pairs by Low, then by High.
func (p Pair) Compare(q Pair) int {
	return cmp.Or(cmp.Compare(p.Low, q.Low), cmp.Compare(p.High, q.High))
}

// String formats the pair as in "brokers 1 and 2".
func (p Pair) String() string { return fmt.Sprintf("brokers %d and %d", p.Low, p.High) }

// Broken is a set of broken links between brokers, sorted and without duplicates. It must not be modified. Nil
// means that all links work.
type Broken []Pair

// With returns a new set that also contains the links `more`.
func (b Broken) With(more ...Pair) Broken {
	return slices.Compact(slices.SortedFunc(slices.Values(slices.Concat(b, more)), Pair.Compare))
}

// BrokenOf returns the set of those `links` that are broken.
func BrokenOf(links []Link) Broken { return pairsOf(links, State.IsBroken) }

// UnprovenOf returns the set of those `links` that are broken or unverified.
func UnprovenOf(links []Link) Broken {
	return pairsOf(links, func(s State) bool { return s != Healthy })
}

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

// Of returns the brokers to which the link of broker `id` is broken.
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

// Among returns the broken links that have both ends in `ids`.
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

// Reached returns the brokers in `ids` that the broker `by` can reach. A broker always reaches itself.
func (b Broken) Reached(by kafka.BrokerID, ids []kafka.BrokerID) []kafka.BrokerID {
	return slices.DeleteFunc(slices.Clone(ids), func(id kafka.BrokerID) bool { return b.Has(by, id) })
}

// Unreached returns the brokers in `ids` that the broker `by` cannot reach.
func (b Broken) Unreached(by kafka.BrokerID, ids []kafka.BrokerID) (list []kafka.BrokerID) {
	for _, id := range ids {
		if b.Has(by, id) {
			list = append(list, id)
		}
	}
	return list
}

// maxExactSearch is the largest number of brokers for which Connected does an exhaustive search. The work doubles
// with every two additional brokers.
const maxExactSearch = 16

// Connected returns the largest subset of `ids` in which all brokers reach each other. For more than maxExactSearch
// brokers, the result may not be the largest.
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
	if len(ids) > maxExactSearch {
		return without
	}
	if with := b.Connected(b.Reached(ids[worst], ids)); len(with) > len(without) {
		return with
	}
	return without
}

// Best returns those `candidates` that reach the greatest number of the brokers in `ids`.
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

// IsCutOff reports whether most of the other members cannot reach the broker `id`. At least two links must be
// broken, because a single broken link does not show which end is at fault.
func (b Broken) IsCutOff(id kafka.BrokerID, members []kafka.BrokerID) bool {
	unreached := len(b.Unreached(id, members))
	return unreached >= 2 && 2*unreached > len(members)-1
}

// CutOff returns the members that most other members cannot reach. It returns nil if that applies to half or more
// of all members, because the fault then lies with the network and not with particular brokers.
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
