package cluster_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
)

func TestInternalTopics_GrowWhileCommitsContinue(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 1, Settings: []string{"default.replication.factor", "1",
			"offsets.topic.num.partitions", "1", "transaction.state.log.num.partitions", "1"}})
		c, producer := f.Client(), f.Client(kgo.TransactionalID("x"))
		f.CreateTopic(c, "t", 1, 3)
		commit := func(offset int64) {
			f.CommitOffset(c, "g", "t", offset)
			f.Must(producer.BeginTransaction())
			f.Must(brokertest.ProduceOne(producer, "t", "v"))
			f.Must(producer.EndTransaction(t.Context(), kgo.TryCommit))
		}
		commit(0)
		internal := []string{kafka.OffsetsTopic, kafka.TransactionsTopic}
		for _, topic := range internal { // Release 0.4.0 gave them one replica.
			f.Reassign(kadm.NewClient(c), topic, 1)
			f.AwaitISR(c, topic, 0, 1)
		}
		const last = 150
		for offset := int64(1); offset <= last; offset++ {
			<-time.After(100 * time.Millisecond)
			began := time.Now()
			commit(offset)
			if took := time.Since(began); took > time.Second {
				t.Errorf("commit %d took %s", offset, took)
			}
		}
		for _, topic := range internal {
			if replicas := f.Replicas(kadm.NewClient(c), topic); len(replicas) != 3 {
				t.Fatalf("%s is on %v", topic, replicas)
			}
		}
		f.Brokers[0].Kill(1)
		f.AwaitISR(c, kafka.OffsetsTopic, 0, 2) // Otherwise franz-go would cache the dead coordinator, and keep asking it.
		if got := f.Committed("g", "t"); got != last {
			t.Errorf("without the first replica, the offset is %d, want %d", got, last)
		}
		commit(last + 1)
	})
}
