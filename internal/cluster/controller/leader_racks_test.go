package controller_test

import (
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// wantLeaders checks how many of the topic's partitions each broker leads.
func (w *world) wantLeaders(name string, want map[kafka.BrokerID]int) {
	w.t.Helper()
	got := map[kafka.BrokerID]int{}
	for _, p := range w.image.TopicByName(name).Partitions {
		got[p.Leader]++
	}
	for id, n := range want {
		if got[id] != n {
			w.t.Fatalf("the leaders of %s are %v, want %v", name, got, want)
		}
	}
}

func TestLeaderRacks_NewPartitionsAreLedThere(t *testing.T) {
	w := worldOfRacks(t, "abcabc")
	w.mustDo(create(topic("near", 6, 2, config.LeaderRacksKey, "b"), topic("typo", 6, 2, config.LeaderRacksKey, "z")))
	w.mustDo(controller.CreatePartitions{Topics: []controller.MorePartitions{{Topic: "near", Count: 8}}})
	w.wantLeaders("near", map[kafka.BrokerID]int{2: 4, 5: 4})
	w.wantLeaders("typo", map[kafka.BrokerID]int{1: 1, 2: 1, 3: 1, 4: 1, 5: 1, 6: 1})
}

func TestLeaderRacks_AChangeMovesLeadersAndPreferredElectionsAgree(t *testing.T) {
	w := worldOfRacks(t, "abc")
	w.mustDo(create(topic("t", 6, 3)))
	both := change(meta.TopicResource("t"), controller.ConfigSet, config.LeaderRacksKey, "b, c")
	both.Resources[0].Changes = append(both.Resources[0].Changes,
		controller.ConfigChange{Key: "min.insync.replicas", Op: controller.ConfigSet, Value: new("1")})
	w.mustDo(both)
	w.mustDo(controller.ElectLeaders{Kind: controller.ElectPreferred})
	w.wantLeaders("t", map[kafka.BrokerID]int{2: 3, 3: 3})
	if p := w.first("t"); p.MinISR != 1 {
		t.Errorf("the other setting was not applied: %s", p)
	}
	w.fence(2)
	w.wantLeaders("t", map[kafka.BrokerID]int{3: 6})
	w.fence(3)
	w.wantLeaders("t", map[kafka.BrokerID]int{1: 6})
}

func TestLeaderRacks_NeverElectAReplicaThatIsNotInSync(t *testing.T) {
	w := worldOfRacks(t, "abc")
	w.mustDo(create(topic("t", 1, 3)))
	w.mustISR("t", 1, 2)
	w.mustDo(change(meta.TopicResource("t"), controller.ConfigSet, config.LeaderRacksKey, "c"))
	if p := w.first("t"); p.Replicas[0] != 3 || p.Leader != 1 {
		t.Fatalf("want broker 3 preferred and broker 1 leading: %s", p)
	}
	w.fence(1)
	w.wantLeaders("t", map[kafka.BrokerID]int{2: 1})
}
