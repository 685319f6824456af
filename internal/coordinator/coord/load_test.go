package coord

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
)

func newDir(t *testing.T, ground *env.Test) *datadir.Dir {
	t.Helper()
	d, err := datadir.Open(datadir.Options{Env: ground.Env, Dir: "/data", NodeID: kafka.NoBroker, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close() })
	return d
}

// newPartition is led here, by broker 1.
func newPartition(t *testing.T, ground *env.Test, d *datadir.Dir, n int, isr ...kafka.BrokerID) *partition.Partition {
	t.Helper()
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID{1}, Partition: kafka.PartitionIndex(n)}
	l, _, err := d.OpenLog("t", id, log.DefaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	settings, _ := config.ResolveTopic(nil, nil)
	p := partition.New(partition.Options{Topic: "t", ID: id, Self: 1, Log: l, Storage: d, Clock: ground.Clock, Config: &settings})
	p.Lead(partition.Leadership{Epoch: 1, ISR: isr, MinISR: len(isr)})
	return p
}

// TestLoad_WaitingForReplicasHoldsUpNobody: partitions whose newest records are not
// committed, because a replica is away, wait for it and not the others for them.
func TestLoad_WaitingForReplicasHoldsUpNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ground := env.NewTest(1)
		d := newDir(t, ground)
		c := New(Options{Image: meta.Empty, Clock: ground.Clock, Log: slog.New(slog.DiscardHandler)})
		open := func(n int, isr ...kafka.BrokerID) *shard {
			p := newPartition(t, ground, d, n, isr...)
			if len(isr) == 1 {
				return newShard(c, p, p.Offsets())
			}
			b := record.NewBuilder(record.Options{})
			b.Append(1, nil, nil)
			data, err := b.Build(nil)
			if err != nil {
				t.Fatal(err)
			}
			if r := p.Append(partition.AppendRequest{Records: data, Asked: -1, Wait: partition.WaitISR}); r.Code != kafka.ErrNone {
				t.Fatalf("%+v", r)
			}
			s := newShard(c, p, p.Offsets())
			s.end = p.Offsets().LogEnd
			return s
		}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, loadsAtOnce)
		for n := range loadsAtOnce {
			s := open(n, 1, 2)
			go func() {
				_, err := s.replay(ctx, group.New(group.Settings{}), 0)
				ended <- err
			}()
		}
		synctest.Wait()
		limited, stop := context.WithTimeout(ctx, time.Minute)
		defer stop()
		if _, err := open(loadsAtOnce, 1).replay(limited, group.New(group.Settings{}), 0); err != nil {
			t.Errorf("an empty partition: %v", err)
		}
		cancel()
		for range loadsAtOnce {
			if err := <-ended; err == nil {
				t.Error("replayed what is not committed")
			}
		}
	})
}
