package doctor

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/protocol/kafka"
)

func TestGather_OtherBrokersMayWriteWithFewerReplicasThanTheMinISR(t *testing.T) {
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer fake.Close()
	cl, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for _, c := range []struct {
		foreign  bool
		replicas []kafka.BrokerID
		minISR   int
	}{{true, []kafka.BrokerID{0}, 1}, {true, []kafka.BrokerID{0, 1}, 2}, {false, []kafka.BrokerID{0}, 2}} {
		p := healthcheck.Partition{TopicPartition: kafka.TopicPartition{Topic: "t"}, Replicas: c.replicas, ISR: c.replicas[:1], MinISR: 2}
		got := Gather(t.Context(), cl, &healthcheck.Cluster{Foreign: c.foreign, Partitions: []healthcheck.Partition{p}},
			kadm.Metadata{}).Topics[0]
		isUnknown := strings.Contains(strings.Join(got.Unknown, "\n"), "min.insync.replicas")
		if got.Partitions[0].MinISR != c.minISR || isUnknown != (c.minISR < p.MinISR) {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}
