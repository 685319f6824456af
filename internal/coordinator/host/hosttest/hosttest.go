// Package hosttest is as much of a broker as a host needs, for tests in a testing/synctest bubble.
package hosttest

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
)

// Broker is broker 1, which leads every partition of one topic in epoch 1. Broker 2 is in sync, and
// has what Commit says: until then nothing is committed.
type Broker struct {
	*env.Test
	Partitions []*partition.Partition
	t          *testing.T
	image      *meta.Image
	dir        *disk
}

// disk is a data directory that is as full as a test says.
type disk struct {
	*datadir.Dir
	used atomic.Int64 // eighths of the reserve
}

// Full implements partition.Storage.
func (d *disk) Full() bool { return d.used.Load() > 0 || d.Dir.Full() }

// Space implements partition.Storage.
func (d *disk) Space() (free, total int64) {
	free, total = d.Dir.Space()
	if used := d.used.Load(); used > 0 {
		free = d.Wanted() / 5 * 4 * (8 - used) / 8
	}
	return free, total
}

var topicID = kafka.TopicID{0xff}

// New makes a broker with a topic of so many partitions.
func New(t *testing.T, topic string, partitions int) *Broker {
	t.Helper()
	b := &Broker{Test: env.NewTest(1), t: t, image: meta.Empty()}
	dir, err := datadir.Open(datadir.Options{Env: b.Env, Dir: "/data", NodeID: kafka.NoBroker, Log: slog.New(slog.DiscardHandler)})
	b.must(err)
	b.dir = &disk{Dir: dir}
	t.Cleanup(func() { b.must(dir.Close()) })
	settings, err := config.ResolveTopic(nil, nil)
	b.must(err)
	records := []meta.Record{&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.FeatureLevelMax},
		&meta.TopicRecord{ID: topicID, Name: topic}}
	for i := range kafka.PartitionIndex(partitions) {
		id := kafka.TopicIDPartition{TopicID: topicID, Partition: i}
		l, _, err := dir.OpenLog(topic, id, log.DefaultConfig())
		b.must(err)
		p := partition.New(partition.Options{Topic: topic, ID: id, Self: 1, Log: l, Storage: b.dir, Clock: b.Clock, Config: &settings})
		b.Partitions = append(b.Partitions, p)
		b.Lead(i, 1, 2)
		both := []kafka.BrokerID{1, 2}
		records = append(records, &meta.PartitionRecord{TopicID: topicID, Index: i, Replicas: both, ISR: both,
			Directories: make([]kafka.DirectoryID, 2), Leader: 1, LeaderEpoch: 1, MinISR: 2, LowestMinISR: 2, TargetReplicas: 2})
	}
	b.Apply(records...)
	return b
}

func (b *Broker) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// Apply moves the metadata on.
func (b *Broker) Apply(records ...meta.Record) meta.Delta {
	b.t.Helper()
	image, delta, err := b.image.Apply(b.image.Offset()+1, records)
	b.must(err)
	b.image = image
	return delta
}

// Lead begins a leader epoch. With a min ISR above 2 the partition takes no writes.
func (b *Broker) Lead(index kafka.PartitionIndex, epoch kafka.LeaderEpoch, minISR int) {
	both := []kafka.BrokerID{1, 2}
	b.Partitions[index].Lead(partition.Leadership{Epoch: epoch, Replicas: both, ISR: both, MinISR: minISR,
		Candidates: []isr.Candidate{{ID: 1}, {ID: 2}}})
}

// Fill has the disk use so many eighths of its reserve. With 0 it has room again.
func (b *Broker) Fill(eighths int64) { b.dir.used.Store(eighths) }

// Commit has broker 2 report that it has the partition's whole log.
func (b *Broker) Commit(index kafka.PartitionIndex) {
	b.t.Helper()
	synctest.Wait() // or a goroutine that has just woken appends behind the flush
	b.dir.Flush()
	synctest.Wait()
	p := b.Partitions[index]
	o := p.Offsets()
	if code := p.ReplicaDurable(2, 0, o.Epoch, o.LogEnd); code != kafka.ErrNone {
		b.t.Fatal(code)
	}
	if high := p.Offsets().HighWatermark; high != o.LogEnd {
		b.t.Fatalf("the high watermark is %d, the log ends at %d", high, o.LogEnd)
	}
}

// Image is the metadata.
func (b *Broker) Image() *meta.Image { return b.image }

// Wall is the wall clock's time.
func (b *Broker) Wall() kafka.Timestamp { return kafka.Timestamp(b.Clock.Now().UnixMilli()) }

// ByID finds a partition.
func (b *Broker) ByID(_ kafka.TopicID, index kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode) {
	return b.Partitions[index], kafka.ErrNone
}

// Failed is empty: every log opens.
func (b *Broker) Failed() map[kafka.TopicIDPartition]error { return nil }
