package topicpages

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops"
	"holdfast/internal/ops/partitionstate"
	"holdfast/internal/protocol/kafka"
)

// partition is the displayed state of a partition. End offsets are exclusive, and an unreported offset has the value
// `unknown`.
type partition struct {
	partitionstate.Partition
	Index                     int32
	Start, HighWatermark, End int64
	Rows                      []replica
	isMirror                  bool
	// committed is the offset range known to be committed. It comes from the leader, or else from the highest
	// offsets that any replica reports.
	committed offsetRange
}

// role is a replica's role in replication: leader, in sync, joining the ISR, or out of sync.
type role string

const (
	leads     role = "leader"
	inSync    role = "in sync"
	joining   role = "joining"
	outOfSync role = "not in sync"
)

// replica is the displayed state of one replica of a partition.
type replica struct {
	partitionstate.Replica
	Role       role
	Bytes      int64
	beingAdded bool // beingAdded is true if a reassignment is adding this replica to replace another.
}

func newPartition(topic string, m kmsg.MetadataResponseTopicPartition, reports partitionstate.Reports) partition {
	listed := healthcheck.Partition{TopicPartition: kafka.TopicPartition{Topic: topic, Partition: kafka.PartitionIndex(m.Partition)},
		Leader: kafka.BrokerID(m.Leader), Epoch: kafka.LeaderEpoch(m.LeaderEpoch),
		Replicas: ops.BrokerIDs(m.Replicas), ISR: ops.BrokerIDs(m.ISR)}
	p := partition{Partition: reports.Merge(listed, m.OfflineReplicas, false), Index: m.Partition,
		Start: unknown, HighWatermark: unknown, End: unknown}
	for _, state := range p.Details {
		x := replica{Replica: state, Role: outOfSync, Bytes: unknown,
			beingAdded: p.Lead != nil && slices.Contains(p.Lead.Arriving, state.Broker)}
		switch {
		case x.Broker == p.Leader:
			x.Role = leads
		case x.InSync:
			x.Role = inSync
		case x.Joining:
			x.Role = joining
		}
		if own := x.Own; own != nil {
			x.Bytes = own.Bytes
			p.committed = offsetRange{max(p.committed.start, int64(own.LogStart)), max(p.committed.end, int64(own.HighWatermark))}
		}
		p.Rows = append(p.Rows, x)
	}
	if l := p.Lead; l != nil {
		p.Start, p.HighWatermark, p.End = int64(l.LogStart), int64(l.HighWatermark), int64(l.LogEnd)
		p.committed = offsetRange{p.Start, p.HighWatermark}
	}
	return p
}

// awaited returns the replicas that the high watermark waits for: the ISR members and any joining replicas.
func (p *partition) awaited() []replica {
	return slices.DeleteFunc(slices.Clone(p.Rows), func(x replica) bool { return x.Role == outOfSync })
}

// State returns the replica's state as a status label.
func (x replica) State() statusLabel {
	switch {
	case x.BrokerState != healthcheck.Serving:
		return stateLabel(x.BrokerState, x.Silent)
	case x.Fault != "":
		return statusLabel{bad, "offline", x.Fault}
	case x.DiskFull:
		return statusLabel{bad, "disk full", "the broker takes no records until it has more space"}
	case x.Role == outOfSync && x.beingAdded:
		return statusLabel{busy, "being added", "it copies from the leader, and will replace another replica"}
	case x.Role == outOfSync && x.Demoted:
		return statusLabel{warning, "demoted", "it copies from the leader, and joins the ISR when it is needed or its broker is promoted"}
	case x.Role == outOfSync:
		return statusLabel{warning, string(x.Role), "it copies from the leader, and no write waits for it"}
	case x.Role == joining:
		return statusLabel{busy, string(x.Role), "it has almost caught up, and writes already wait for it"}
	case x.Role == leads:
		return statusLabel{neutral, string(x.Role), "it takes the writes"}
	}
	return statusLabel{neutral, string(x.Role), "it has every acknowledged record, and can take over"}
}

// InSync returns the number of ISR members that are currently able to store a write.
func (p *partition) InSync() int { return len(p.Present()) }
