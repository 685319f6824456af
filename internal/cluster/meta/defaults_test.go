package meta_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func defaultsSamples() map[string]meta.Record {
	values := map[string]string{"log.retention.ms": "-1", "log.cleanup.policy": ""}
	return map[string]meta.Record{
		"stated":         &meta.StatedDefaults{Broker: 3, Values: values},
		"stated-nothing": &meta.StatedDefaults{Broker: 3},
		"stored":         &meta.StoredDefaults{Values: values},
	}
}

// Deletion of records waits for the newest metadata entry that changes a setting, so every entry that can change
// the defaults must count as such a change.
func TestDefaults_CountAsSettingsAndSurviveASnapshot(t *testing.T) {
	image := meta.Empty()
	broker := func(id kafka.BrokerID, role kafka.Role) *meta.Broker {
		return &meta.Broker{ID: id, Epoch: meta.EpochOfEntry, Role: role}
	}
	for n, step := range []struct {
		record meta.Record
		moves  bool
	}{
		{&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.MinServingLevel}, false},
		{broker(3, kafka.RoleBoth), true},
		{defaultsSamples()["stated-nothing"], true},
		{defaultsSamples()["stated"], true},
		{defaultsSamples()["stored"], true},
		{broker(3, kafka.RoleBoth), false},
		{broker(4, kafka.RoleBoth), true},
		{broker(4, kafka.RoleController), true},
		{&meta.RemoveBroker{ID: 3}, true},
	} {
		next, delta, err := image.Apply(image.Offset()+1, []meta.Record{step.record})
		if err != nil {
			t.Fatal(err)
		}
		if other := meta.Difference(image, next); delta.ConfigsOfBrokers() != step.moves || other.ConfigsOfBrokers() != step.moves {
			t.Errorf("step %d: settings change: %t, by difference %t", n, delta.ConfigsOfBrokers(), other.ConfigsOfBrokers())
		}
		again, _, err := meta.Empty().Apply(next.Offset(), next.Records())
		if err != nil || again.String() != next.String() || meta.Difference(next, again).ConfigsOfBrokers() {
			t.Errorf("step %d: from a snapshot: %v, %v", n, again, err)
		}
		image = next
	}
	if image.Stated(3) != nil || image.Stored() == nil {
		t.Errorf("after the broker's removal:\n%s", image)
	}
}
