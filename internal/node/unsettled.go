package node

import (
	"cmp"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/verdict"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// manyPartitions is the size of a cluster above which health and the console do not ask for all partitions at once.
const manyPartitions = 20_000

func (n *Node) isLarge(image *meta.Image) bool {
	return image.PartitionCount() > cmp.Or(n.o.ManyPartitions, manyPartitions)
}

// lack is what is wrong with a partition, the worst first.
type lack int

const (
	lacksLeader lack = iota
	lacksMinISR
	lacksReplica
	lacksNothing
)

// lackOf does not count on the absent brokers. isShort is whether the partition is under-replicated.
func lackOf(p meta.Partition, absent verdict.Absent) (_ lack, isShort bool) {
	inSync := p.ISR
	if slices.ContainsFunc(inSync, func(id kafka.BrokerID) bool { return slices.Contains(absent, id) }) {
		inSync = verdict.InSync(inSync, absent)
	}
	isShort = verdict.IsUnderReplicated(p.Replicas, inSync, plannedArrivals(p))
	switch {
	case p.Leader == kafka.NoBroker:
		return lacksLeader, isShort
	case len(inSync) < p.MinISR, slices.Contains(absent, p.Leader):
		return lacksMinISR, isShort
	case isShort:
		return lacksReplica, isShort
	}
	return lacksNothing, isShort
}

func plannedArrivals(p meta.Partition) []kafka.BrokerID {
	if p.Move == meta.NoMove {
		return nil
	}
	return verdict.Arriving(p.Adding, p.Removing)
}

// unsettledOf lists at most so many partitions, by topic and index.
func unsettledOf(topics []*meta.Topic, absent verdict.Absent, most int) admin.Unsettled {
	u := admin.Unsettled{Topics: len(topics), Listed: []admin.UnsettledPartition{}}
	var room [lacksNothing + 1]int // first how many have each lack, and then how many of those are listed
	for _, t := range topics {
		u.Partitions += len(t.Partitions)
		if kafka.IsInternalTopic(t.Name) {
			u.Internal++
		}
		for _, p := range t.Partitions {
			l, _ := lackOf(p, absent)
			room[l]++
		}
	}
	if room[lacksNothing] == u.Partitions {
		return u
	}
	for l := range lacksNothing {
		room[l] = min(room[l], most)
		most -= room[l]
	}
	for _, t := range topics {
		for _, p := range t.Partitions {
			switch l, isShort := lackOf(p, absent); {
			case l == lacksNothing:
			case room[l] > 0:
				room[l]--
				u.Listed = append(u.Listed, admin.UnsettledPartition{Topic: t.Name, Index: p.Index, Leader: p.Leader, Replicas: p.Replicas,
					ISR: p.ISR, MinISR: p.MinISR, Arriving: plannedArrivals(p)})
			default:
				countUnlisted(&u.Unlisted, l, isShort)
			}
		}
	}
	return u
}

func countUnlisted(u *admin.Unlisted, l lack, isShort bool) {
	u.Partitions++
	if l == lacksLeader {
		u.Leaderless++
	}
	if l == lacksMinISR {
		u.Refusing++
	}
	if isShort {
		u.UnderReplicated++
	}
}
