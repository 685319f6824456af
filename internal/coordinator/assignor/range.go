package assignor

import (
	"cmp"
	"slices"
)

// assignRange cuts each topic into one run of partitions for each subscriber: 7 partitions and 3 members give 0-2, 3-4 and
// 5-6. Static members come first and go by their instance ids, which a restart does not change.
func assignRange(g Group) [][]Partition {
	order := make([]int, len(g.Members))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return comparePlaces(&g.Members[a], &g.Members[b]) })
	subscribers := make([][]int, len(g.Topics))
	for _, m := range order {
		for _, t := range g.Members[m].Topics {
			subscribers[t] = append(subscribers[t], m)
		}
	}
	result := make([][]Partition, len(g.Members))
	for t, members := range subscribers {
		next := int32(0)
		for place, m := range members {
			share := g.Topics[t].Partitions / len(members)
			if place < g.Topics[t].Partitions%len(members) {
				share++
			}
			for range share {
				result[m] = append(result[m], Partition{Topic: int32(t), Index: next})
				next++
			}
		}
	}
	return result
}

func comparePlaces(a, b *Member) int {
	switch {
	case a.Instance != "" && b.Instance == "":
		return -1
	case a.Instance == "" && b.Instance != "":
		return 1
	}
	return cmp.Or(cmp.Compare(a.Instance, b.Instance), cmp.Compare(a.ID, b.ID))
}
