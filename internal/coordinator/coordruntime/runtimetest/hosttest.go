// Package runtimetest provides a fake broker with just enough behaviour to run a coordruntime.Host. Tests use it
// inside a testing/synctest bubble.
package runtimetest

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

// Broker is a fake broker with id 1, which leads every partition of one topic in leader epoch 1. A simulated broker
// 2 is in the ISR and replicates only when the test calls Commit, so no record is committed before then.
type Broker struct {
	*env.Test
	Partitions []*partition.Partition
	t          *testing.T
	image      *meta.Image
	dir        *disk
}

// disk wraps a data directory so that a test can simulate a full disk.
type disk struct {
	*datadir.Dir
	used atomic.Int64 // how many eighths of the reserved disk space are used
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

// New returns a fake broker that leads all partitions of a new topic with the given name and partition count.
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

// Apply applies metadata records to the broker's image, and returns the resulting delta.
func (b *Broker) Apply(records ...meta.Record) meta.Delta {
	b.t.Helper()
	image, delta, err := b.image.Apply(b.image.Offset()+1, records)
	b.must(err)
	b.image = image
	return delta
}

// Lead starts a new leader epoch for a partition. The ISR has two brokers, so a minISR above 2 makes the partition
// reject writes.
func (b *Broker) Lead(index kafka.PartitionIndex, epoch kafka.LeaderEpoch, minISR int) {
	both := []kafka.BrokerID{1, 2}
	b.Partitions[index].Lead(partition.Leadership{Epoch: epoch, Replicas: both, ISR: both, MinISR: minISR,
		Candidates: []isr.Candidate{{ID: 1}, {ID: 2}}})
}

// Fill simulates a full disk on which the given number of eighths of the reserved space is used. Fill(0) frees the
// disk again.
func (b *Broker) Fill(eighths int64) { b.dir.used.Store(eighths) }

// Commit flushes the log and has broker 2 report that it has replicated the whole partition, which advances the
// high watermark to the log end.
func (b *Broker) Commit(index kafka.PartitionIndex) {
	b.t.Helper()
	synctest.Wait() // Wait first, or a goroutine that has just woken up could append after the flush.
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

// Image returns the current metadata image.
func (b *Broker) Image() *meta.Image { return b.image }

// Wall returns the wall-clock time of the test clock.
func (b *Broker) Wall() kafka.Timestamp { return kafka.Timestamp(b.Clock.Now().UnixMilli()) }

// ByID returns the partition with the given index. The topic id is ignored.
func (b *Broker) ByID(_ kafka.TopicID, index kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode) {
	return b.Partitions[index], kafka.ErrNone
}

// Failed returns nil, because every log of the fake broker opens successfully.
func (b *Broker) Failed() map[kafka.TopicIDPartition]error { return nil }
