package groupassignor

import (
	"cmp"
	"slices"
)

// assignRange splits each topic into one contiguous range of partitions per subscriber: 7 partitions and 3 members
// give 0-2, 3-4 and 5-6. Static members come first and are ordered by instance id, which does not change on a
// restart.
func assignRange(g Group) [][]Partition {
	order := make([]int, len(g.Members))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return compareMembers(&g.Members[a], &g.Members[b]) })
	// passed counts, for each member, how many of the member's subscribed topics have been assigned so far.
	passed := make([]int, len(g.Members))
	result := make([][]Partition, len(g.Members))
	var members []int
	for t := range g.Topics {
		members = members[:0]
		for _, m := range order {
			if topics := g.Members[m].Topics; passed[m] < len(topics) && int(topics[passed[m]]) == t {
				members = append(members, m)
				passed[m]++
			}
		}
		next := int32(0)
		for rank, m := range members {
			share := g.Topics[t].Partitions / len(members)
			if rank < g.Topics[t].Partitions%len(members) {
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

func compareMembers(a, b *Member) int {
	switch {
	case a.Instance != "" && b.Instance == "":
		return -1
	case a.Instance == "" && b.Instance != "":
		return 1
	}
	return cmp.Or(cmp.Compare(a.Instance, b.Instance), cmp.Compare(a.ID, b.ID))
}
