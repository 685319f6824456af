package groupconsumer

import (
	"bytes"
	"cmp"
	"iter"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// partition identifies a partition by topic id and partition number. Every list of partitions in this package is
// sorted, and is never modified after it is built.
type partition = kafka.TopicIDPartition

func compare(a, b partition) int {
	return cmp.Or(bytes.Compare(a.TopicID[:], b.TopicID[:]), cmp.Compare(a.Partition, b.Partition))
}

func has(list []partition, p partition) bool {
	_, found := slices.BinarySearchFunc(list, p, compare)
	return found
}

func sorted(list []partition) []partition {
	slices.SortFunc(list, compare)
	return slices.Compact(list)
}

// grant is an assigned partition, together with the member epoch in which the owner got the partition.
type grant struct {
	partition
	epoch int32
}

func sortedGrants(list []grant) []grant {
	slices.SortFunc(list, func(a, b grant) int { return compare(a.partition, b.partition) })
	return list
}

func find(list []grant, p partition) (grant, bool) {
	i, found := slices.BinarySearchFunc(list, p, func(g grant, p partition) int { return compare(g.partition, p) })
	if !found {
		return grant{}, false
	}
	return list[i], true
}

func partitionsOf(grants []grant) []partition {
	list := make([]partition, len(grants))
	for i, g := range grants {
		list[i] = g.partition
	}
	return list
}

func grantsOf(list []partition, epoch int32) []grant {
	grants := make([]grant, len(list))
	for i, p := range list {
		grants[i] = grant{p, epoch}
	}
	return grants
}

func same(grants []grant, list []partition) bool {
	return slices.EqualFunc(grants, list, func(g grant, p partition) bool { return g.partition == p })
}

// split divides `grants` into the grants whose partition is in `list` and all other grants.
func split(grants []grant, list []partition) (in, out []grant) {
	for _, g := range grants {
		if has(list, g.partition) {
			in = append(in, g)
		} else {
			out = append(out, g)
		}
	}
	return in, out
}

// byTopic iterates over the topics of a sorted list, and yields each topic's id and partition numbers.
func byTopic(list []partition) iter.Seq2[kafka.TopicID, []int32] {
	return func(yield func(kafka.TopicID, []int32) bool) {
		for rest := list; len(rest) > 0; {
			id := rest[0].TopicID
			var numbers []int32
			for ; len(rest) > 0 && rest[0].TopicID == id; rest = rest[1:] {
				numbers = append(numbers, int32(rest[0].Partition))
			}
			if !yield(id, numbers) {
				return
			}
		}
	}
}

func appendNumbers(list []partition, id kafka.TopicID, numbers []int32) []partition {
	for _, n := range numbers {
		list = append(list, partition{TopicID: id, Partition: kafka.PartitionIndex(n)})
	}
	return list
}
