package topics

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// More replicas go to other racks first, then to who has the fewest; fewer are those
// that are in sync, and the leader stays.
func TestSpread_Resize(t *testing.T) {
	rack := func(id int32, name string) kadm.BrokerDetail { return kadm.BrokerDetail{NodeID: id, Rack: &name} }
	brokers := kadm.BrokerDetails{rack(1, "a"), rack(2, "a"), rack(3, "b"), rack(4, "b")}
	p := kadm.PartitionDetail{Leader: 1, Replicas: []int32{1}, ISR: []int32{1}}
	busy := kadm.TopicDetails{"t": {Partitions: kadm.PartitionDetails{0: p, 1: {Replicas: []int32{3, 9}}}}}
	for n, want := range map[int][]int32{1: {1}, 2: {1, 4}, 3: {1, 4, 2}, 4: {1, 4, 2, 3}} {
		if got := newSpread(brokers, busy, going()).resize(p, n); !slices.Equal(got, want) {
			t.Errorf("%d replicas: %v, want %v", n, got, want)
		}
	}
	p = kadm.PartitionDetail{Leader: 3, Replicas: []int32{1, 2, 3}, ISR: []int32{3, 2}}
	for n, want := range map[int][]int32{2: {2, 3}, 1: {3}} {
		if got := newSpread(brokers, busy, going()).resize(p, n); !slices.Equal(got, want) {
			t.Errorf("%d replicas: %v, want %v", n, got, want)
		}
	}
}

func TestSpread_ADrainedBrokerComesLast(t *testing.T) {
	s := newSpread(kadm.BrokerDetails{{NodeID: 1}, {NodeID: 2}, {NodeID: 3}}, nil, going(2))
	if got := s.resize(kadm.PartitionDetail{Replicas: []int32{1}}, 3); !slices.Equal(got, []int32{1, 3, 2}) {
		t.Errorf("the replicas are %v", got)
	}
}

func going(ids ...int32) func() map[int32]bool {
	set := map[int32]bool{}
	for _, id := range ids {
		set[id] = true
	}
	return func() map[int32]bool { return set }
}
