package repair

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
)

// Host is the view that a Repairer has of its broker. All methods are safe for concurrent use.
//
// LastImage, Failed, Reopen and FindLeaders lock Options.Mutex, so the caller must not hold that mutex.
// The other methods take no lock.
type Host interface {
	// ByID returns an open partition, even if its topic is deleted and kept for an undelete. Otherwise ByID returns nil and
	// an error code, which is ErrKafkaStorageError if the replica is assigned to this broker and its log is not open.
	ByID(id kafka.TopicID, index kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode)
	// ServedByID is like ByID, but returns only partitions that clients can use.
	ServedByID(id kafka.TopicID, index kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode)
	// PartitionsFrom returns up to n open partitions in the order of topic name and index, starting at the given partition.
	// The result next is where the following call starts, or the zero value after the last partition.
	PartitionsFrom(at kafka.TopicPartition, n int) (list []*partition.Partition, next kafka.TopicPartition)
	// NextHosted returns the first partition at or after the given one that has a replica on this broker.
	// The result p is nil if the log of that replica is not open.
	NextHosted(at kafka.TopicPartition) (name kafka.TopicPartition, p *partition.Partition, found bool)
	// Settings returns the broker's current settings, including the dynamic ones.
	Settings() *config.Broker
	// LogConfig returns the configuration with which the broker opens the logs of a topic that has the given settings.
	LogConfig(settings *config.Topic) log.Config

	// LastImage returns the newest metadata image by which the broker gives its partitions their roles, or nil before the first one.
	LastImage() *meta.Image
	// Failed returns the partitions whose logs did not open, each with its error.
	Failed() map[kafka.TopicIDPartition]error
	// Reopen clears the recorded failure of a log that was salvaged, and schedules another attempt to open the log.
	Reopen(id kafka.TopicIDPartition)
	// FindLeaders checks, for each replica that must be copied again from the start, whether the leader can serve its log.
	// The scrub calls FindLeaders once per tick. The call waits for the network.
	FindLeaders(ctx context.Context)
}

// Replicas reads from the replicas on other brokers. Both methods wait for the network. *fetcher.Fetcher is the implementation.
type Replicas interface {
	// Copy returns committed batches from the replica on a broker, starting at an offset, and that replica's compaction state.
	Copy(ctx context.Context, from kafka.BrokerID, id kafka.TopicIDPartition, at kafka.Offset, maxBytes int) ([]byte, compaction.PeerState,
		error)
	// LacksUpTo returns the first offset at or after the given one for which the replica on a broker may have a record.
	LacksUpTo(ctx context.Context, from kafka.BrokerID, id kafka.TopicIDPartition, at kafka.Offset) (kafka.Offset, error)
}

// Controller submits commands to the active controller. *quorum.Quorum is the implementation.
type Controller interface {
	Submit(ctx context.Context, command controller.Command) (controller.Reply, error)
}

// Options are the dependencies of a Repairer. Except for Mutex, the broker passes on its own options of the same names.
type Options struct {
	Self kafka.BrokerID
	Env  env.Env
	Dir  *datadir.Dir
	Log  *slog.Logger
	// Mutex is the broker's mutex, which also guards the state of the Repairer.
	Mutex sync.Locker
	// Followers reads intact copies of corrupt records from other brokers.
	Followers Replicas

	// Controller commits entries to the loss ledger. Only GoOn uses this field and the following ones.
	Controller Controller
	// Epoch returns the broker epoch with which this broker is registered.
	Epoch func() kafka.BrokerEpoch
	// Listener is notified of the offsets that were recorded as lost. Listener may be nil.
	Listener partition.Listener
	// Logs returns the offset ranges that the live replicas of a partition hold. Logs is nil if there are no other brokers.
	Logs func(ctx context.Context, id kafka.TopicIDPartition) []controller.StartedLog
}

// Repairer finds and repairs corrupt records in the logs of one broker. A Repairer is safe for concurrent use.
type Repairer struct {
	o    Options
	host Host

	mu struct {
		sync.Locker // the broker's mutex, from Options.Mutex
		// suspect lists the segments that were corrupt before the last restart and have not been verified again
		// yet.
		suspect []datadir.ScrubSpot
		// corrupt holds the segment blocks in which the scrub or a read has found corruption.
		corrupt map[corruptBlock]*corruption
		// denied holds the names of the files that could not be read for lack of permission.
		denied map[string]bool
		// unreadable is the time at which a failed read was last logged.
		unreadable time.Time
	}
	scrubbed atomic.Int64 // bytes verified since the broker started
	// savedProgress is the scrub progress that the previous process stored. lastTotals is this process's latest
	// count of the bytes to scrub.
	savedProgress datadir.ScrubProgress
	lastTotals    atomic.Pointer[scrubTotals]

	fileMissing atomic.Bool // fileMissing is set when a file of the data directory was found missing.
	// repairs.kick wakes RunScrub when a reader is waiting for corrupt records to be repaired.
	repairs struct{ kick chan struct{} }
}

// New returns a Repairer that continues the scrub where the previous process stopped. New calls no method of host.
func New(host Host, o Options) *Repairer {
	b := &Repairer{o: o, host: host}
	b.repairs.kick = make(chan struct{}, 1)
	b.savedProgress = b.loadProgress()
	b.mu.Locker = o.Mutex
	b.mu.denied = make(map[string]bool)
	b.mu.suspect = slices.Clone(b.savedProgress.Corrupt)
	b.mu.corrupt = make(map[corruptBlock]*corruption)
	return b
}

// partitions returns all open partitions in the order of topic name and index.
func (b *Repairer) partitions() []*partition.Partition {
	list, _ := b.host.PartitionsFrom(kafka.TopicPartition{}, math.MaxInt)
	return list
}

func compareIDs(x, y kafka.TopicIDPartition) int {
	return cmp.Or(bytes.Compare(x.TopicID[:], y.TopicID[:]), cmp.Compare(x.Partition, y.Partition))
}
