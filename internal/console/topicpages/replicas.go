package topicpages

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// partition combines a partition's metadata with the reports of its brokers. End offsets are exclusive, and an
// unreported offset has the value `unknown`.
type partition struct {
	Index, Leader, Epoch      int32
	Start, HighWatermark, End int64
	Replicas                  []replica
	// Lead is the leader's report, or nil if there is none.
	Lead *report.PartitionStatus
	// The following fields can come from any replica's report.
	MinISR    int
	PageCache bool
	Forced    *report.ForcedStatus
	GivenUp   []report.GivenUp
	electable []kafka.BrokerID
	isMirror  bool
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
	Broker            int32
	Role              role
	Durable, Received int64
	Bytes             int64
	Behind            time.Duration // Behind is the time since the replica was last caught up with the leader.
	// Down is true if the metadata lists the replica as offline, because the controller considers its broker down.
	Down bool
	// Silent is the reason why the replica's broker gave no report. Fault is the reason why the replica is not
	// serving.
	Silent     error
	Fault      string
	diskFull   bool
	demoted    bool
	beingAdded bool // beingAdded is true if a reassignment is adding this replica to replace another.
}

// reports holds each broker's status report for its replicas of one topic.
type reports = brokerResults[report.PartitionStatuses]

// reportOf returns a broker's report for its replica of partition `index`, or nil if there is none.
func reportOf(results reports, broker, index int32) *report.PartitionStatus {
	list := results.byBroker[broker].Partitions
	at := slices.IndexFunc(list, func(s report.PartitionStatus) bool { return int32(s.Index) == index })
	if at < 0 {
		return nil
	}
	return &list[at]
}

// newPartition merges a partition's metadata with the brokers' reports. The leader's figures take precedence,
// because the brokers respond at different times. A follower that responded a millisecond earlier would otherwise
// appear to lack committed records.
func newPartition(m kmsg.MetadataResponseTopicPartition, results reports) partition {
	p := partition{Index: m.Partition, Leader: m.Leader, Epoch: m.LeaderEpoch, Start: unknown, HighWatermark: unknown, End: unknown}
	for _, id := range m.Replicas {
		own := reportOf(results, id, m.Partition)
		if own == nil {
			continue
		}
		p.mergeReport(own)
		// Check the epoch, because a partitioned broker may still claim leadership of an old epoch.
		if own.Leading && int32(own.Leader) == id && int32(own.LeaderEpoch) >= p.Epoch {
			p.Lead, p.Leader, p.Epoch = own, id, int32(own.LeaderEpoch)
		}
	}
	if l := p.Lead; l != nil {
		p.Start, p.HighWatermark, p.End = int64(l.LogStart), int64(l.HighWatermark), int64(l.LogEnd)
		p.MinISR, p.committed = l.MinISR, offsetRange{p.Start, p.HighWatermark}
	}
	for _, id := range m.Replicas {
		x := replica{Broker: id, Role: outOfSync, Durable: unknown, Received: unknown, Bytes: unknown,
			Down: slices.Contains(m.OfflineReplicas, id), Silent: results.failed[id], diskFull: results.byBroker[id].DiskFull,
			demoted: results.byBroker[id].Demoted}
		if _, responded := results.byBroker[id]; responded {
			x.applyOwnReport(reportOf(results, id, m.Partition))
		}
		switch {
		case id == p.Leader:
			x.Role = leads
		case slices.Contains(m.ISR, id):
			x.Role = inSync
		}
		if p.Lead != nil {
			x.applyLeaderReport(p.Lead.Followers)
			x.beingAdded = slices.Contains(p.Lead.Arriving, kafka.BrokerID(id))
		}
		p.Replicas = append(p.Replicas, x)
	}
	return p
}

// mergeReport merges the partition-wide fields of one replica's report into p.
func (p *partition) mergeReport(own *report.PartitionStatus) {
	p.MinISR, p.electable = own.MinISR, own.Electable
	p.PageCache = p.PageCache || own.PageCache
	p.committed = offsetRange{max(p.committed.start, int64(own.LogStart)), max(p.committed.end, int64(own.HighWatermark))}
	if f := own.Forced; f != nil && (p.Forced == nil || f.LeaderEpoch > p.Forced.LeaderEpoch) {
		p.Forced = f
	}
	for _, g := range own.GivenUp {
		if !slices.ContainsFunc(p.GivenUp, func(x report.GivenUp) bool { return x.From <= g.From && g.To <= x.To }) {
			p.GivenUp = append(p.GivenUp, g)
		}
	}
}

// applyOwnReport fills in the replica's offsets, size and fault from its own broker's report. A nil report means
// that the replica's log is not open.
func (x *replica) applyOwnReport(own *report.PartitionStatus) {
	if own == nil {
		x.Fault = "its log is not open"
		return
	}
	x.Durable, x.Received, x.Bytes, x.Fault = int64(own.Durable), int64(own.LogEnd), own.Bytes, own.Fault
}

// applyLeaderReport overrides the replica's role, lag and offsets with the leader's view of that follower.
func (x *replica) applyLeaderReport(followers []report.FollowerStatus) {
	at := slices.IndexFunc(followers, func(f report.FollowerStatus) bool { return int32(f.Broker) == x.Broker })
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

// effectiveEnd returns the replica's end offset as it counts towards the high watermark: the log end offset in
// page-cache mode, and the durable end offset otherwise.
func (p *partition) effectiveEnd(x replica) int64 {
	if p.PageCache {
		return x.Received
	}
	return x.Durable
}

// lagOf returns the number of offsets by which the replica's effectiveEnd trails the leader's log end offset, or 0
// if either is unknown.
func (p *partition) lagOf(x replica) int64 {
	if p.End == unknown || p.effectiveEnd(x) == unknown {
		return 0
	}
	return max(0, p.End-p.effectiveEnd(x))
}

// awaited returns the replicas that the high watermark waits for: the ISR members and any joining replicas.
func (p *partition) awaited() []replica {
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(x replica) bool { return x.Role == outOfSync })
}

// State returns the replica's state as a status label.
func (x replica) State() statusLabel {
	switch {
	case x.Down:
		return statusLabel{bad, "down", "the cluster reports this broker as offline"}
	case x.Silent != nil:
		return unresponsiveLabel(x.Silent)
	case x.Fault != "":
		return statusLabel{bad, "offline", x.Fault}
	case x.diskFull:
		return statusLabel{bad, "disk full", "the broker takes no records until it has more space"}
	case x.Role == outOfSync && x.beingAdded:
		return statusLabel{busy, "being added", "it copies from the leader, and will replace another replica"}
	case x.Role == outOfSync && x.demoted:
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
func (p *partition) InSync() int { return len(p.forHealthCheck().Present()) }
