package compactionsvc_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/walltime"
	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/compactionsvc"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
)

// stoppedClock implements compactionsvc.Confirmer with a fixed time.
type stoppedClock struct {
	now kafka.Timestamp
	err error
}

func (c *stoppedClock) Now() (kafka.Timestamp, error) { return c.now, c.err }
func (c *stoppedClock) Stamp() kafka.Timestamp        { return c.now }

func (c *stoppedClock) Confirm(_ context.Context, at kafka.Timestamp) (permit.Confirmed, error) {
	return permit.Confirm(at, 0, 0)
}

// watched returns a cleaner and its partitions, each with one record of timestamp 1. The open-file limit is 1,024,
// and the data directory takes no automatic checkpoints.
func watched(t *testing.T, partitions, threads int, clock *stoppedClock) (c *compactionsvc.Cleaner, list []*partition.Partition) {
	ground, quiet := env.NewTest(1).Env, slog.New(slog.DiscardHandler)
	ground.FS = vfs.FewFiles{FS: ground.FS, Most: 1024}
	d, err := datadir.Open(datadir.Options{Env: ground, Dir: "/data", NodeID: 1, JournalBytes: 512 << 10, Log: quiet, Stepped: true})
	must(t, err)
	topic, err := config.ResolveTopic(nil, map[string]string{"cleanup.policy": "compact"})
	must(t, err)
	c = compactionsvc.New(compactionsvc.Options{Env: ground, Log: quiet, Disk: d,
		Settings:  func() config.Cleaner { return config.Cleaner{Threads: threads, Backoff: 15 * time.Second} },
		Confirmer: func() compactionsvc.Confirmer { return clock }})
	for i := range partitions {
		id := kafka.TopicIDPartition{TopicID: kafka.TopicID{1}, Partition: kafka.PartitionIndex(i)}
		l, _, err := d.OpenLog("t", id, log.DefaultConfig())
		must(t, err)
		b := record.NewBuilder(record.Options{})
		b.Append(1, []byte("k"), nil)
		data, err := b.Build(nil)
		must(t, err)
		h, err := record.ParseHeader(data)
		must(t, err)
		_, err = l.Append(data, []record.Header{h}, 1)
		must(t, err)
		p := partition.New(partition.Options{Topic: "t", ID: id, Self: 1, Log: l, Storage: d, Clock: ground.Clock, Config: &topic,
			HighWatermark: 1})
		p.Lead(partition.Leadership{Epoch: 1, ISR: []kafka.BrokerID{1}, MinISR: 1})
		c.Watch(p)
		list = append(list, p)
	}
	return c, list
}

const month = kafka.Timestamp(30 * 24 * 3600 * 1000)

func TestRun_SegmentsThatAreDueTogetherRollAsFilesAreClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, list := watched(t, 40, 0, &stoppedClock{now: month}) // No cleaner threads, because a round would close a file.
		go c.Run(t.Context())
		<-time.After(time.Minute)
		for _, want := range []int{16, 32, 40} {
			<-time.After(time.Second)
			synctest.Wait()
			var rolled []*log.Log
			for _, p := range list {
				if len(p.Log().Closed()) > 0 {
					rolled = append(rolled, p.Log())
				}
			}
			if len(rolled) != want {
				t.Fatalf("%d segments have rolled, want %d", len(rolled), want)
			}
			for _, l := range rolled {
				_, err := l.BeginCleaning() // seals the rolled segments
				must(t, err)
			}
		}
	})
}

func TestReport_NoTombstoneRipensByAnUncheckedClock(t *testing.T) {
	clock := &stoppedClock{now: month, err: walltime.ErrNoMedian}
	c, list := watched(t, 1, 1, clock)
	p := list[0]
	must(t, p.Log().ChangeLedger(func(x compaction.Ledger) compaction.Ledger {
		return x.AfterRound(compaction.Summary{At: 1}, 1, 0, compaction.TombstoneRange{From: 0, End: 1})
	}))
	for _, want := range []kafka.Offset{0, 1} {
		report, _ := c.Report(p)
		marks, err := p.Cleanable(time.Hour)
		must(t, err)
		if marks.Everywhere != want || strings.Contains(report.State, "clocks") != (clock.err != nil) {
			t.Errorf("with the error %v tombstones may go below %d, want %d: %s", clock.err, marks.Everywhere, want, report.State)
		}
		clock.err = nil
	}
}
