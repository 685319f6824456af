package reassignment

import (
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Input holds everything on which a reassignment plan depends.
type Input struct {
	Image    *meta.Image
	Settings config.Growth
	// Disks holds the disk reports of the brokers that replied. If it is nil, no reports were requested, and
	// partitions are balanced by count instead of by bytes.
	Disks map[kafka.BrokerID]*Disk
	// Down holds, for each fenced broker, how long this controller has known it to be fenced.
	Down map[kafka.BrokerID]time.Duration
	// Arrived holds the replicas that the current balance has created. They are not moved again, because growing
	// partitions could otherwise keep the balance running forever.
	Arrived map[Replica]bool
	// Stalls holds the running reassignments that have made no progress for a while. See ProgressTracker.
	Stalls map[kafka.TopicIDPartition]Stall
	// Traffic is nil if the figures are missing or old. It should stay the same throughout one balance.
	Traffic    Traffic
	Continuous ContinuousInput
}

// Replica identifies the replica of a partition on one broker.
type Replica struct {
	Of     kafka.TopicIDPartition
	Broker kafka.BrokerID
}

// Disk is a broker's report about its data directory. Brokers send it to each other as JSON.
type Disk struct {
	Free  int64 `json:"Free"`
	Total int64 `json:"Total"`
	Full  bool  `json:"Full"` // Full is true if the broker refuses writes for lack of space.
	// Wanted is the number of free bytes at which a full disk accepts writes again.
	Wanted     int64 `json:"Wanted"`
	LacksFiles bool  `json:"LacksFiles"` // LacksFiles is true if the limit on open files prevents the broker from opening some logs.
	// Applied is the metadata offset that the broker had applied to its logs before it made the report.
	Applied kafka.Offset `json:"Applied"`
	Topics  []TopicSizes `json:"Topics"` // Topics holds the replica sizes. It is set only if sizes were requested.
	// Corrupt lists the partitions with unreadable records that the broker has not repaired. It is set only if
	// replica sizes were requested.
	Corrupt []kafka.TopicIDPartition `json:"Corrupt"`
	// Unverified lists the partitions that may be damaged: the log cannot be opened, or it was corrupt before the
	// broker started and has not been read again. It is set only if replica sizes were requested.
	Unverified []kafka.TopicIDPartition `json:"Doubted,omitempty"`
	// RetainedReplicas lists the partitions whose replica was removed from this broker, but whose files the broker
	// still retains.
	RetainedReplicas []kafka.TopicIDPartition `json:"Spares,omitempty"`
	// Strays is the number of stray log directories, which an operator must inspect.
	Strays int `json:"Strays,omitempty"`
	// OldCopies maps each directory that a replica set aside, before it started again with an empty log, to its
	// partition.
	OldCopies map[string]kafka.TopicIDPartition `json:"OldCopies,omitempty"`
	// Empty lists the deleted topics that may be marked as empty, and of which every replica on this broker ends at offset 0.
	Empty []EmptyTopic `json:"Empty,omitempty"`
}

// TopicSizes holds the sizes, in bytes, of a topic's replicas on one broker.
type TopicSizes struct {
	ID         kafka.TopicID          `json:"ID"`
	Partitions []kafka.PartitionIndex `json:"Partitions"`
	Bytes      []int64                `json:"Bytes"`
}

// RetainedCount returns the number of removed replicas and old copies whose files the broker still has. A
// decommission waits for these to be deleted.
func (d *Disk) RetainedCount() int { return len(d.RetainedReplicas) + len(d.OldCopies) }

// Used returns the used bytes of the whole file system, including the files of other programs.
func (d *Disk) Used() int64 { return d.Total - d.Free }

// bytesAtPercent returns the given percentage of the disk's total size, in bytes.
func (d *Disk) bytesAtPercent(percent int) int64 { return d.Total / 100 * int64(percent) }

// Move is the reassignment of one partition.
type Move struct {
	Topic     *meta.Topic
	Partition meta.Partition // Partition is the partition's current state.
	// To is the target replica list, with the preferred leader first. Nil cancels the running reassignment.
	To       []kafka.BrokerID
	Cause    meta.ReassignCause
	Narrowed bool
	Bytes    int64 // Bytes is the amount of data left to copy.

	blocker *Stuck // blocker says why a running reassignment makes no progress. It is nil otherwise.
	size    int64  // size is the size of the partition in bytes.
}

// ID returns the id of the partition that is reassigned.
func (m Move) ID() kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: m.Topic.ID, Partition: m.Partition.Index}
}

// NewReplicas returns the target brokers that have to copy the partition.
func (m Move) NewReplicas() []kafka.BrokerID {
	p := m.Partition
	return slices.DeleteFunc(slices.Clone(m.To), func(id kafka.BrokerID) bool { return p.HasReplica(id) && !slices.Contains(p.Adding, id) })
}

// Obstacle is the reason why a partition that should be reassigned is stuck.
type Obstacle uint8

// These are the values of Obstacle. NoLeader and the values after it can clear up by themselves.
const (
	NoBroker Obstacle = iota + 1
	NoRack
	NoRoom
	NoLeader
	BrokerAway
	OperatorMoves
	TooFewCopies
	// DiskFull and the values after it block a reassignment that is already running.
	DiskFull
	LacksFiles
	LeaderCorrupt
	NoProgress
	TooSlow
)

// Stuck describes a partition that should be reassigned but cannot be, or whose reassignment makes no progress.
type Stuck struct {
	Topic     *meta.Topic
	Partition kafka.PartitionIndex
	Why       Obstacle
	// Broker is the broker that causes the obstacle. If no broker does, it is the broker whose replica should move.
	Broker kafka.BrokerID
}

// Plan holds all remaining reassignment work, as far as it can be determined now.
type Plan struct {
	// Moves holds the reassignments that have not started. Cancellations come first, then the rest by urgency.
	Moves []Move
	// Running holds the reassignments in progress, including those that operators started.
	Running []Move
	Stuck   []Stuck
	// WaitsFor is the broker that a balance is waiting for, or NoBroker.
	WaitsFor kafka.BrokerID
	// SpaceNeeded maps each broker that lacks the disk space for an urgent move, such as replacing a dead broker's
	// replica, to the number of bytes that it lacks.
	SpaceNeeded map[kafka.BrokerID]int64

	layout *layout
	image  *meta.Image // image is the current metadata. It is newer than the layout's image if the plan was resumed.
	next   *[]Move     // next caches the result of Next. It is nil until the first call.
}

// Make computes a reassignment plan from the metadata and the disk reports.
func Make(in Input) *Plan {
	l := newLayout(in)
	plan := &Plan{WaitsFor: kafka.NoBroker, layout: l, image: in.Image}
	for i := range l.parts {
		if p := &l.parts[i]; p.IsReassigning() {
			p.blocker = l.whyStalled(p)
			plan.Running = append(plan.Running, Move{Topic: p.topic, Partition: p.Partition, To: p.Target(), Cause: p.Move,
				Bytes: p.bytesLeft, blocker: p.blocker, size: p.size})
			l.cancelIfObsolete(p)
		}
	}
	for urgency := range urgencyNone {
		for i := range l.parts {
			if p := &l.parts[i]; p.urgency() == urgency {
				l.vacate(p, plan)
			}
		}
	}
	l.listStalled(plan)
	if in.Image.IsBalancing() {
		plan.WaitsFor = l.blockingBroker()
	}
	balances := in.Image.IsBalancing() && plan.WaitsFor == kafka.NoBroker
	l.spread(balances)
	if balances {
		l.balance()
	}
	l.planChoices()
	plan.Moves = l.moves()
	return plan
}

// IsBalanced reports whether a balance is complete: it waits for no broker, and the planner has no pending or
// running moves.
func (p *Plan) IsBalanced() bool {
	isPlanned := func(m Move) bool { return m.Cause != meta.NotPlanned }
	return p.WaitsFor == kafka.NoBroker && len(p.Moves) == 0 && !slices.ContainsFunc(p.Running, isPlanned)
}

// HasWork reports whether Make could find any reassignment to plan or to monitor. It is cheap, because it skips
// partitions that are in their normal state.
func HasWork(in Input) bool {
	l := emptyLayout(in)
	for _, h := range l.hosts {
		if h.mustVacate() && in.Image.LoadOf(h.id).Replicas > 0 {
			return true
		}
	}
	racks := l.openRacks()
	for t, p := range in.Image.Unsettled() {
		if p.IsReassigning() || p.Narrowed && t.Deleted == nil && racks.CanImprove(rackNames(l.hostsOf(p.Replicas))) {
			return true
		}
	}
	return in.Image.IsBalancing() || in.Continuous.Enabled && len(in.Continuous.Pending) > 0
}
