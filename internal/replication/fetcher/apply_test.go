package fetcher

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// A follower learns of a new log start during a long checkpoint, and is then elected.
func TestApply_AnElectionDoesNotWaitForACheckpoint(t *testing.T) {
	inBubble(t, 1, func(r *rig) {
		p := r.follower.partitions[0]
		r.follow(0)
		r.produce(0, "x").acked(time.Second)
		r.follower.ground.Disk.SetLatency(clock.Real{}, func(vfs.Op, string, int) time.Duration { return 10 * time.Second })
		checkpointed := make(chan error)
		go func() {
			_, err := p.Log().Checkpoint()
			checkpointed <- err
		}()
		synctest.Wait()
		r.follower.ground.Disk.SetLatency(clock.Real{}, nil)
		if _, code := r.leader.partitions[0].DeleteRecords(1); code != kafka.ErrNone {
			t.Fatal(code)
		}
		<-time.After(2 * time.Second)

		elected := time.Now()
		r.fetcher.Forget(p)
		p.Lead(partition.Leadership{Epoch: 2, PartitionEpoch: 9, ISR: []kafka.BrokerID{follows}, MinISR: 1})
		if waited := time.Since(elected); waited > 0 {
			t.Errorf("the new leader waited %v for the checkpoint", waited)
		}
		if err := <-checkpointed; err != nil {
			t.Error(err)
		}
	})
}
