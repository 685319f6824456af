package broker_test

import (
	"runtime"
	"testing"
	"testing/synctest"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Applying a change to one partition must not allocate more if the topic has many other partitions. Allocation
// measures the work, because the broker builds a table of all partitions that it examines.
func TestMoved_CostsWhatChanged(t *testing.T) {
	cost := func(partitions int) (bytes uint64) {
		inBubble(t, func(r *rig) {
			topic := controller.NewTopic{Name: "t", Partitions: controller.Default, ReplicationFactor: controller.Default}
			for i := range partitions {
				on := controller.Assignment{Partition: kafka.PartitionIndex(i), Brokers: []kafka.BrokerID{2, 1, 3}}
				topic.Assignments = append(topic.Assignments, on)
			}
			made := r.must(controller.CreateTopics{Topics: []controller.NewTopic{topic}})
			id := kafka.TopicIDPartition{TopicID: made.Topics[0].ID, Partition: 7}
			var tell func()
			r.controller.subscribe(func(delta meta.Delta, image *meta.Image) { tell = func() { r.Changed(delta, image) } })
			broker := r.Broker
			r.Broker = nil // so that alterISR does not wait for the broker
			r.alterISR(id, 2, 3)
			r.Broker = broker
			synctest.Wait()
			told := r.followers.count()
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			tell()
			r.applied(r.controller.Image().Offset())
			runtime.ReadMemStats(&after)
			bytes = after.TotalAlloc - before.TotalAlloc
			if told = r.followers.count() - told; told != 1 {
				t.Errorf("%d of %d partitions were given their roles", told, partitions)
			}
		})
		return bytes
	}
	few, many := cost(10), cost(2000)
	// The runtime and other goroutines can only add allocations, so take the minimum of a few runs.
	for try := 0; many > few+8<<10 && try < 4; try++ {
		many = min(many, cost(2000))
	}
	if many > few+8<<10 {
		t.Errorf("%d bytes with 2,000 partitions, %d with 10", many, few)
	}
}
