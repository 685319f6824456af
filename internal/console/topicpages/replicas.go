package topicpages

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// partition is the metadata of one, and what its brokers tell. Offsets are exclusive ends, or unknown.
type partition struct {
	Index, Leader, Epoch      int32
	Start, HighWatermark, End int64
	Replicas                  []replica
	// Lead is the leader's report; nil without one.
	Lead *admin.PartitionStatus
	// What any replica tells.
	MinISR    int
	PageCache bool
	Forced    *admin.ForcedStatus
	GivenUp   []admin.GivenUp
	electable []kafka.BrokerID
	isMirror  bool
	// kept are the offsets that are committed at least: the leader's, or else the highest that a replica knows.
	kept span
}

// role is the part that a replica has in acknowledgements.
type role string

const (
	leads     role = "leader"
	inSync    role = "in sync"
	joining   role = "joining"
	outOfSync role = "not in sync"
)

// replica is one copy of a partition.
type replica struct {
	Broker            int32
	Role              role
	Durable, Received int64
	Bytes             int64
	Behind            time.Duration // since it last had all that the leader had
	// Down: the controller does not count on its broker.
	Down bool
	// Silent is why its broker does not tell of it, Fault why it does not serve.
	Silent, Fault string
	diskFull      bool
	demoted       bool
	arriving      bool // a move adds it in the place of another
}

// reports are what the brokers tell of their replicas of one topic.
type reports = answers[admin.PartitionStatuses]

// reportOf is what a broker tells of its own replica; nil: nothing.
func reportOf(told reports, broker, index int32) *admin.PartitionStatus {
	list := told.of[broker].Partitions
	at := slices.IndexFunc(list, func(s admin.PartitionStatus) bool { return int32(s.Index) == index })
	if at < 0 {
		return nil
	}
	return &list[at]
}

// newPartition puts together what is known. Each broker has answered at a moment of its own, so the leader's figures
// count wherever it has some. A follower that was asked a millisecond earlier would seem to lack committed records.
func newPartition(m kmsg.MetadataResponseTopicPartition, told reports) partition {
	p := partition{Index: m.Partition, Leader: m.Leader, Epoch: m.LeaderEpoch, Start: unknown, HighWatermark: unknown, End: unknown}
	for _, id := range m.Replicas {
		own := reportOf(told, id, m.Partition)
		if own == nil {
			continue
		}
		p.learn(own)
		// A broker that is cut off still leads in an epoch that has ended.
		if own.Leading && int32(own.Leader) == id && int32(own.LeaderEpoch) >= p.Epoch {
			p.Lead, p.Leader, p.Epoch = own, id, int32(own.LeaderEpoch)
		}
	}
	if l := p.Lead; l != nil {
		p.Start, p.HighWatermark, p.End = int64(l.LogStart), int64(l.HighWatermark), int64(l.LogEnd)
		p.MinISR, p.kept = l.MinISR, span{p.Start, p.HighWatermark}
	}
	for _, id := range m.Replicas {
		x := replica{Broker: id, Role: outOfSync, Durable: unknown, Received: unknown, Bytes: unknown,
			Down: slices.Contains(m.OfflineReplicas, id), Silent: told.silent[id], diskFull: told.of[id].DiskFull,
			demoted: told.of[id].Demoted}
		if _, answered := told.of[id]; answered {
			x.hear(reportOf(told, id, m.Partition))
		}
		switch {
		case id == p.Leader:
			x.Role = leads
		case slices.Contains(m.ISR, id):
			x.Role = inSync
		}
		if p.Lead != nil {
			x.hearLeader(p.Lead.Followers)
			x.arriving = slices.Contains(p.Lead.Arriving, kafka.BrokerID(id))
		}
		p.Replicas = append(p.Replicas, x)
	}
	return p
}

// learn takes what any replica knows of the whole partition.
func (p *partition) learn(own *admin.PartitionStatus) {
	p.MinISR, p.electable = own.MinISR, own.Electable
	p.PageCache = p.PageCache || own.PageCache
	p.kept = span{max(p.kept.start, int64(own.LogStart)), max(p.kept.end, int64(own.HighWatermark))}
	if f := own.Forced; f != nil && (p.Forced == nil || f.LeaderEpoch > p.Forced.LeaderEpoch) {
		p.Forced = f
	}
	for _, g := range own.GivenUp {
		if !slices.ContainsFunc(p.GivenUp, func(x admin.GivenUp) bool { return x.From <= g.From && g.To <= x.To }) {
			p.GivenUp = append(p.GivenUp, g)
		}
	}
}

// hear takes what the replica's broker has answered.
func (x *replica) hear(own *admin.PartitionStatus) {
	if own == nil {
		x.Fault = "its log is not open"
		return
	}
	x.Durable, x.Received, x.Bytes, x.Fault = int64(own.Durable), int64(own.LogEnd), own.Bytes, own.Fault
}

// hearLeader takes what the leader knows of the replica.
func (x *replica) hearLeader(followers []admin.FollowerStatus) {
	at := slices.IndexFunc(followers, func(f admin.FollowerStatus) bool { return int32(f.Broker) == x.Broker })
	if at < 0 {
		return
	}
	f := followers[at]
	switch {
	case f.InSync:
		x.Role = inSync
	case f.Joining:
		x.Role = joining
	default:
		x.Role = outOfSync
	}
	x.Behind = time.Duration(f.LagMillis) * time.Millisecond
	if f.Durable != kafka.NoOffset {
		x.Durable, x.Received = int64(f.Durable), int64(max(f.FetchEnd, f.Durable))
	}
}

// held is the end of what counts of a replica for the high watermark.
func (p *partition) held(x replica) int64 {
	if p.PageCache {
		return x.Received
	}
	return x.Durable
}

// lacks is how many of the leader's records do not count at a replica yet; 0 where that is not known.
func (p *partition) lacks(x replica) int64 {
	if p.End == unknown || p.held(x) == unknown {
		return 0
	}
	return max(0, p.End-p.held(x))
}

// awaited are the replicas for which the high watermark waits.
func (p *partition) awaited() []replica {
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(x replica) bool { return x.Role == outOfSync })
}

// State is the replica in a word.
func (x replica) State() remark {
	switch {
	case x.Down:
		return remark{bad, "down", "the controller does not count on this broker"}
	case x.Silent != "":
		return unanswered(x.Silent)
	case x.Fault != "":
		return remark{bad, "offline", x.Fault}
	case x.diskFull:
		return remark{bad, "disk full", "the broker takes no records until it has more space"}
	case x.Role == outOfSync && x.arriving:
		return remark{busy, "moving here", "it copies from the leader, and will replace another replica"}
	case x.Role == outOfSync && x.demoted:
		return remark{warning, "demoted", "it copies from the leader, and joins the ISR when it is needed or its broker is promoted"}
	case x.Role == outOfSync:
		return remark{warning, string(x.Role), "it copies from the leader, and no write waits for it"}
	case x.Role == joining:
		return remark{busy, string(x.Role), "it has almost caught up, and writes already wait for it"}
	case x.Role == leads:
		return remark{neutral, string(x.Role), "it takes the writes"}
	}
	return remark{neutral, string(x.Role), "it has every acknowledged record, and can take over"}
}

// InSync counts the members of the in-sync set that would store a write now.
func (p *partition) InSync() int { return len(p.judged().Present()) }
