package lifecycle_test

import (
	"context"
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
)

// TestLeave_WhoIsAnsweredIsNotCutOff: a broker leads what nobody else can, and waits for
// longer than a session until somebody can. It goes on leading: it hears the controller.
func TestLeave_WhoIsAnsweredIsNotCutOff(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newTeam(t, 1, 2, 3)
		defer m.close()
		v := view{m, 3}
		_, err := v.Submit(t.Context(), controller.CreateTopics{Topics: []controller.NewTopic{{Name: "t", Partitions: controller.Default, ReplicationFactor: controller.Default,
			Assignments: []controller.Assignment{{Brokers: []kafka.BrokerID{3, 1}}}}}})
		if err != nil || v.Image().TopicByName("t") == nil {
			t.Fatalf("no topic: %v", err)
		}
		topic := v.Image().TopicByName("t")
		p := topic.Partitions[0]
		if _, err := v.Submit(t.Context(), controller.AlterISR{Broker: 3, Epoch: m.broker(3).Epoch, Changes: []controller.ISRChange{{TopicID: topic.ID, LeaderEpoch: p.LeaderEpoch,
			PartitionEpoch: p.PartitionEpoch, ISR: []controller.Member{{ID: 3, Epoch: m.broker(3).Epoch}}}}}); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
		defer cancel()
		time.AfterFunc(7*time.Second, func() {
			if m.whoIsCutOff()[3] {
				t.Error("it takes itself for cut off, and the controller answers it")
			}
		})
		if err := m.lives[3].Leave(ctx); err == nil {
			t.Error("it left, and nobody leads its partition")
		}
	})
}
