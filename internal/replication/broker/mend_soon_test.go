package broker_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// No replica has had intact data for a long time, and then an operator records the loss on the leader. The other
// replicas must copy the resulting gap within seconds and stop reporting corruption.
func TestMend_SoonAfterAnotherReplicaIsWhole(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := settled(r)
		was := content(t, r.partition(id))
		var whole atomic.Bool
		r.followers.answer(func(_ kafka.BrokerID, _ kafka.TopicIDPartition, at kafka.Offset, _ int) ([]byte, error) {
			if !whole.Load() {
				return nil, kafka.ErrKafkaStorageError
			}
			for _, b := range was {
				if h, _ := record.ParseHeader(b); h.End() > at {
					return b, nil
				}
			}
			return nil, nil
		})
		if err := r.ground.Disk.FlipBit(r.file(0), 500<<10); err != nil {
			t.Fatal(err)
		}
		<-time.After(10*time.Minute + 20*time.Second)
		synctest.Wait()
		if len(r.Corrupt()) != 1 {
			t.Fatalf("corrupt %v", r.Corrupt())
		}
		whole.Store(true)
		<-time.After(7 * time.Second)
		synctest.Wait()
		if len(r.Corrupt()) != 0 {
			t.Errorf("corrupt %v, though another replica is whole", r.Corrupt())
		}
	})
}
