package risk_test

import (
	"testing"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/protocol/kafka"
)

func TestSlowestReplacement(t *testing.T) {
	const size, rate = 10e12, 32 << 20
	for name, test := range map[string]struct {
		racks   []string
		seconds int64
	}{
		"one new broker copies everything":   {[]string{"", "", ""}, 298_023},
		"three other brokers share the work": {[]string{"", "", "", "", "", ""}, 99_341},
		"the replicas stay in their rack":    {[]string{"a", "b", "c", "a", "b", "c"}, 298_023},
	} {
		c := risk.Cluster{Topics: []risk.Topic{{Name: "t"}}}
		for i, rack := range test.racks {
			c.Members = append(c.Members, risk.Member{ID: kafka.BrokerID(i + 1), Rack: rack})
		}
		sizes := map[kafka.TopicPartition]int64{}
		for i := range kafka.PartitionIndex(100) {
			c.Topics[0].Partitions = append(c.Topics[0].Partitions, risk.Partition{Index: i, Replicas: []kafka.BrokerID{1, 2, 3}})
			sizes[kafka.TopicPartition{Topic: "t", Partition: i}] = size / 100
		}
		want := risk.Replacement{Broker: 1, Bytes: size, Rate: rate, Seconds: test.seconds, NeedsNewBroker: len(test.racks) == 3}
		if got := risk.SlowestReplacement(c, sizes, rate); got == nil || *got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
		if got := risk.SlowestReplacement(c, nil, rate); got != nil {
			t.Errorf("%s, without records: %+v", name, got)
		}
	}
}
