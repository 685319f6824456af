package node

import (
	"cmp"
	"slices"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// manyPartitions is the partition count above which the health check and the console do not request all partitions
// at once.
const manyPartitions = 20_000

func (n *Node) isLarge(image *meta.Image) bool {
	return image.PartitionCount() > cmp.Or(n.o.ManyPartitions, manyPartitions)
}

// shortfall classifies what a partition is missing. The values are ordered from most to least severe.
type shortfall int

const (
	lacksLeader shortfall = iota
	lacksMinISR
	lacksReplica
	lacksNothing
)

// shortfallOf classifies a partition, treating the `absent` brokers as out of sync. The result isShort is true if
// the partition is under-replicated.
func shortfallOf(p meta.Partition, absent healthcheck.Absent) (_ shortfall, isShort bool) {
	inSync := p.ISR
	if slices.ContainsFunc(inSync, func(id kafka.BrokerID) bool { return slices.Contains(absent, id) }) {
		inSync = healthcheck.InSync(inSync, absent)
	}
	isShort = healthcheck.IsUnderReplicated(p.Replicas, inSync, plannedArrivals(p))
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
	if p.Move == meta.NotPlanned {
		return nil
	}
	return healthcheck.Arriving(p.Adding, p.Removing)
}

// unsettledOf lists up to `most` partitions that are offline, below min ISR or under-replicated, in order of topic
// and index. If there are more, it lists the most severe and counts the rest.
func unsettledOf(topics []*meta.Topic, absent healthcheck.Absent, most int) report.Unsettled {
	u := report.Unsettled{Topics: len(topics), Listed: []report.UnsettledPartition{}}
	// `room` first counts the partitions with each shortfall. It is then reduced to the number of such partitions
	// that may be listed.
	var room [lacksNothing + 1]int
	for _, t := range topics {
		u.Partitions += len(t.Partitions)
		if kafka.IsInternalTopic(t.Name) {
			u.Internal++
		}
		for _, p := range t.Partitions {
			l, _ := shortfallOf(p, absent)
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
			switch l, isShort := shortfallOf(p, absent); {
			case l == lacksNothing:
			case room[l] > 0:
				room[l]--
				u.Listed = append(u.Listed, report.UnsettledPartition{Topic: t.Name, Index: p.Index, Leader: p.Leader, Replicas: p.Replicas,
					ISR: p.ISR, MinISR: p.MinISR, Arriving: plannedArrivals(p)})
			default:
				countUnlisted(&u.Unlisted, l, isShort)
			}
		}
	}
	return u
}

func countUnlisted(u *report.Unlisted, l shortfall, isShort bool) {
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
