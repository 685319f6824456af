package groupsvc

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/purgatory"
)

// OffsetsTopic is the internal topic of consumer groups.
const OffsetsTopic = kafka.OffsetsTopic

// The words of package coordruntime.
type (
	// Ticket is one call.
	Ticket = coordruntime.Ticket
	// Outcome is what became of a call.
	Outcome = coordruntime.Outcome

	shard = coordruntime.Shard[*groups, group.Removed]
)

// Refused is a ticket that is complete from the start.
func Refused(w *purgatory.Waiter, code kafka.ErrorCode) *Ticket { return coordruntime.Refused(w, code) }

// PartitionOf is the partition of the internal topic, of so many, that a group lives in.
func PartitionOf(group string, count int) kafka.PartitionIndex {
	return coordruntime.PartitionOf(group, count)
}

// Options are what a coordinator is made of. All fields but Submit, Accepted, AsksLeaders and OffsetsGone are set.
type Options struct {
	Broker *broker.Broker
	Image  func() *meta.Image
	// Submit has the controller of the cluster decide on a command, wherever it is
	// (Quorum.Submit). Nil: the metadata here is never behind.
	Submit func(context.Context, controller.Command) (controller.Reply, error)
	// Accepted is the number of the newest connection of a client.
	Accepted func() uint64
	Clock    clock.Clock
	Rand     interface{ Read(p []byte) }
	Log      *slog.Logger
	Faults   Faults
	// Memory is the most that the process may use, in bytes; 0: as much as there is.
	Memory int64
	// AsksLeaders: somebody takes TruncationChecks to the leaders, and calls ApplyTruncations. Otherwise no offset is ever in doubt.
	AsksLeaders bool
	// OffsetsGone hears of the offsets whose tombstones were appended, and of those that are due. It never waits.
	OffsetsGone func([]group.Removed)
}

// Coordinator holds the groups of the partitions that are led here. It is safe
// for concurrent use.
type Coordinator struct {
	o        Options
	host     *coordruntime.Host[*groups, group.Removed]
	settings func() *config.Broker
	wall     func() kafka.Timestamp
	assigner *assigner
	unbegun  chan struct{}
	group    sync.WaitGroup
	// members and offsets are what all machines hold, in bytes; warned is when the
	// log last said that it is too much, in milliseconds.
	members, offsets, warned atomic.Int64
	stop                     context.CancelFunc
	missed                   atomic.Int64 // see MissedCount
	cuts                     truncationCache
	events                   eventLog
	lastSeries               lastSeries
}

// New makes a coordinator without groups. Start begins its work.
func New(o Options) *Coordinator {
	return newOn(o, o.Broker, o.Broker.Settings, o.Broker.Confirmer().Stamp)
}

// newOn is New with the parts of a broker that calls need.
func newOn(o Options, partitions coordruntime.Partitions, settings func() *config.Broker, wall func() kafka.Timestamp) *Coordinator {
	c := &Coordinator{o: o, settings: settings, wall: wall, assigner: newAssigner(), unbegun: make(chan struct{}, 1)}
	c.host = coordruntime.New(coordruntime.Options[*groups, group.Removed]{
		Topic: OffsetsTopic, Noun: "consumer groups", Broker: partitions, Image: o.Image, Submit: o.Submit,
		Wall: wall, Clock: o.Clock, Log: o.Log, Faults: o.Faults.Faults,
		New: c.newGroups, Act: c.act, Used: (*groups).used, Dropped: (*groups).dropped, TopicsGone: (*groups).forgetTopics,
	})
	return c
}

// Reconciled tells that the partitions here may have changed. It never waits.
func (c *Coordinator) Reconciled() { c.host.Reconciled() }

// Changed tells that the metadata has moved to image. It never waits.
func (c *Coordinator) Changed(delta meta.Delta, image *meta.Image) {
	c.host.Changed(delta, image)
	c.assigner.changed(delta, image)
	if len(delta.TopicIDs()) > 0 {
		c.signalSharesToLoad()
	}
}

// shardOf finds the shard of a group; nil when it is not coordinated here.
func (c *Coordinator) shardOf(group string) *shard { return c.host.ShardOf(group) }

func (c *Coordinator) sleep(ctx context.Context, d time.Duration) error {
	if !clock.Wait(ctx, c.o.Clock, d, nil) {
		return ctx.Err()
	}
	return nil
}
