package fetcher

import (
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// A follower must redirect consumers to the leader for a partition whose fetches fail, even though the rest of the
// fetch session succeeds. The same holds once the follower has left the ISR.
func TestTouch_EachPartitionByItself(t *testing.T) {
	inBubble(t, 2, func(r *rig) {
		follow := func(i int, inSync bool) {
			r.follower.partitions[i].Follow(partition.Following{Epoch: r.epoch, Leader: leads, InSync: inSync})
			r.fetcher.Follow(r.follower.partitions[i], leads)
		}
		want := func(after time.Duration, backTo ...kafka.BrokerID) {
			r.t.Helper()
			<-time.After(after)
			for i, p := range r.follower.partitions {
				if got := p.RedirectTarget(); got != backTo[i] {
					r.t.Errorf("partition %d sends consumers to %d, want %d", i, got, backTo[i])
				}
			}
		}
		r.door.set(func() { r.door.refuse = map[kafka.PartitionIndex]kafka.ErrorCode{1: kafka.ErrKafkaStorageError} })
		follow(0, true)
		follow(1, true)
		want(4*time.Second, kafka.NoBroker, kafka.NoBroker)
		want(4*time.Second, kafka.NoBroker, leads)
		r.door.set(func() { r.door.refuse = nil })
		want(2*time.Second, kafka.NoBroker, kafka.NoBroker)
		want(time.Minute, kafka.NoBroker, kafka.NoBroker)
		follow(0, false)
		want(0, leads, kafka.NoBroker)
	})
}
