package broker

import (
	"context"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/repair"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
)

// These types of package repair are part of the broker's API.
type (
	// ScrubAge describes how long corruption in a closed segment may have gone undetected.
	ScrubAge = repair.ScrubAge
	// UnrepairedRange is a range of corrupt records that is not repaired yet.
	UnrepairedRange = repair.Unmended
	// Decision is an operator's decision to continue a partition without its lost records.
	Decision = repair.Decision
	// ElsewhereError is the error of GoOn when other replicas may still have the records.
	ElsewhereError = repair.ElsewhereError
)

// ErrNothingMissing is the error of GoOn when no record of the partition is known to be lost.
var ErrNothingMissing = repair.ErrNothingMissing

// Corrupt returns the segments with unrepaired corruption, by file name, of the partitions that clients can use.
func (b *Broker) Corrupt() map[string]error { return b.repairer.Corrupt() }

// NoteDeletedFiles makes the broker check all its partitions for deleted files within a second.
func (b *Broker) NoteDeletedFiles() { b.repairer.NoteDeletedFiles() }

// Denied returns the files of open logs that could not be read for lack of permission.
func (b *Broker) Denied() []string { return b.repairer.Denied() }

// Suspect returns the segments that were corrupt before the last restart and have not been verified again yet.
func (b *Broker) Suspect() []datadir.ScrubSpot { return b.repairer.Suspect() }

// Unrepaired returns the corrupt ranges that are not repaired yet, in the order of partition and offset.
func (b *Broker) Unrepaired() []UnrepairedRange { return b.repairer.Unmended() }

// Scrubbed returns the number of bytes that the scrub has verified since the broker started.
func (b *Broker) Scrubbed() int64 { return b.repairer.Scrubbed() }

// ScrubAge returns the progress of the scrub. The second result is false until the logs are open.
func (b *Broker) ScrubAge() (ScrubAge, bool) { return b.repairer.ScrubAge() }

// GoOn describes the records that are missing from a partition that this broker leads. If do is true, GoOn also records the
// loss in the loss ledger and continues the partition without those records.
func (b *Broker) GoOn(ctx context.Context, id kafka.TopicIDPartition, decision Decision, do bool) (string, error) {
	return b.repairer.GoOn(ctx, id, decision, do)
}

func newRepairer(b *Broker) *repair.Repairer {
	o := &b.o
	return repair.New(repairHost{b}, repair.Options{Self: o.Self, Env: o.Env, Dir: o.Dir, Log: o.Log, Mutex: &b.mu.Mutex,
		Followers: o.Followers, Controller: o.Controller, Epoch: o.Epoch, Listener: o.Listener, Logs: o.Logs})
}

// repairHost implements repair.Host. The separate type keeps the methods that only package repair needs out of the broker's API.
type repairHost struct{ *Broker }

// PartitionsFrom implements repair.Host.
func (h repairHost) PartitionsFrom(at kafka.TopicPartition, n int) ([]*partition.Partition, kafka.TopicPartition) {
	return h.from(at, n)
}

// NextHosted implements repair.Host.
func (h repairHost) NextHosted(at kafka.TopicPartition) (name kafka.TopicPartition, p *partition.Partition, found bool) {
	for topic, t := range ordered.From(h.table.Load().byName, at.Topic) {
		first := 0
		if topic == at.Topic {
			first = int(at.Partition)
		}
		for i := first; i < len(t.partitions); i++ {
			if t.partitions[i] != nil || t.hosted[i] {
				return kafka.TopicPartition{Topic: topic, Partition: kafka.PartitionIndex(i)}, t.partitions[i], true
			}
		}
	}
	return name, nil, false
}

// LogConfig implements repair.Host.
func (repairHost) LogConfig(settings *config.Topic) log.Config { return LogConfig(settings) }

// LastImage implements repair.Host.
func (h repairHost) LastImage() *meta.Image { return h.assignedImage() }

// Reopen implements repair.Host.
func (h repairHost) Reopen(id kafka.TopicIDPartition) {
	h.mu.Lock()
	delete(h.mu.failed, id)
	delete(h.mu.damaged, id)
	h.againLocked([]kafka.TopicIDPartition{id})
	h.mu.Unlock()
	h.poke()
}

// FindLeaders implements repair.Host.
func (h repairHost) FindLeaders(ctx context.Context) { h.findLeaders(ctx) }
