package dropadvice

import (
	"cmp"
	"slices"

	"holdfast/internal/serving/drop"
)

// SelectWorst returns up to `most` producers, the worst first. It selects round-robin by user, or by host for
// anonymous clients, so that one user with many client ids cannot crowd out the others.
func SelectWorst(all []Producer, most int) []Producer {
	var turns [][]Producer
	had := map[drop.Owner]int{}
	for _, p := range slices.SortedStableFunc(slices.Values(all), WorstFirst) {
		owner := drop.OwnerOf(p.Writer, p.Client)
		turn := had[owner]
		had[owner]++
		if turn == len(turns) {
			turns = append(turns, nil)
		}
		turns[turn] = append(turns[turn], p)
	}
	chosen := slices.Concat(turns...)[:min(len(all), most)]
	slices.SortStableFunc(chosen, WorstFirst)
	return chosen
}

// WorstFirst compares producers by their errors. Producers that need attention sort first, and then those with more
// errors of the most certain kind.
func WorstFirst(x, y Producer) int {
	if first := x.NeedsAttention(); first != y.NeedsAttention() {
		if first {
			return -1
		}
		return 1
	}
	for _, kind := range drop.Kinds() {
		if order := cmp.Compare(y.Records(kind), x.Records(kind)); order != 0 {
			return order
		}
	}
	return 0
}
