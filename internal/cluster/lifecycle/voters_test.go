package lifecycle

import (
	"slices"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/protocol/kafka"
)

// worldOf is a cluster of members with ids from 0 and directories from 1.
func worldOf(t *testing.T, roles ...kafka.Role) *meta.Image {
	records := []meta.Record{&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.FeatureLevelMax}}
	for i, role := range roles {
		records = append(records, &meta.Broker{ID: kafka.BrokerID(i), Epoch: meta.EpochOfEntry, Incarnation: kafka.UUID{byte(i + 1)}, Starts: 1,
			Directories: []kafka.DirectoryID{{byte(i + 1)}}, Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 1}}, Role: role})
	}
	image, _, err := meta.Empty().Apply(1, records)
	if err != nil {
		t.Fatal(err)
	}
	return image
}

// TestNamedVoters: exactly those that are named, once all of them are there. A disk that was
// replaced is made good in every case.
func TestNamedVoters(t *testing.T) {
	image := worldOf(t, kafka.RoleBoth, kafka.RoleBoth, kafka.RoleBoth, kafka.RoleController, kafka.RoleBroker, kafka.RoleBoth)
	have := []quorum.Replica{{Node: 0, Directory: kafka.DirectoryID{1}}, {Node: 1, Directory: kafka.DirectoryID{2}}, {Node: 2, Directory: kafka.DirectoryID{99}}}
	for _, x := range []struct{ named, want []kafka.BrokerID }{
		{[]kafka.BrokerID{0, 1, 3}, []kafka.BrokerID{0, 1, 3}},
		{[]kafka.BrokerID{0}, []kafka.BrokerID{0}},
		{[]kafka.BrokerID{5, 3, 2, 1, 0}, []kafka.BrokerID{0, 1, 2, 3, 5}},
		{[]kafka.BrokerID{0, 1, 4}, []kafka.BrokerID{0, 1, 2}}, // it does not want to vote
		{[]kafka.BrokerID{0, 1, 9}, []kafka.BrokerID{0, 1, 2}}, // it is not there
	} {
		var ids []kafka.BrokerID
		for _, v := range namedVoters(have, image, x.named) {
			ids = append(ids, v.Node)
			if v.Directory != (kafka.DirectoryID{byte(v.Node + 1)}) {
				t.Errorf("%v: voter %v", x.named, v)
			}
		}
		if !slices.Equal(ids, x.want) {
			t.Errorf("%v: %v, want %v", x.named, ids, x.want)
		}
	}
}

// TestNextVoters_ADecommissionTakesTheVote: it goes to a member that stays, and waits for one that is only down. Where fewer
// than three stay, one of them votes alone.
func TestNextVoters_ADecommissionTakesTheVote(t *testing.T) {
	type ids = []kafka.BrokerID
	have := []quorum.Replica{{Node: 0, Directory: kafka.DirectoryID{1}}, {Node: 1, Directory: kafka.DirectoryID{2}},
		{Node: 2, Directory: kafka.DirectoryID{3}}}
	for _, x := range []struct {
		members             int
		leaving, down, want ids
	}{
		{4, ids{0}, nil, ids{1, 2, 3}},
		{4, ids{0}, ids{3}, ids{0, 1, 2}},
		{6, ids{0, 1, 3}, nil, ids{2, 4, 5}},
		{3, ids{0}, nil, ids{1}},
		{3, ids{0}, ids{1}, ids{2}},
		{3, ids{0, 1}, nil, ids{2}},
		{3, nil, ids{0}, ids{0, 1, 2}},
	} {
		image := worldOf(t, make([]kafka.Role, x.members)...)
		var records []meta.Record
		for _, id := range x.leaving {
			records = append(records, &meta.Departure{Broker: id, Stage: meta.Leaving})
		}
		for _, id := range x.down {
			b := *image.Broker(id)
			b.Fenced, records = true, append(records, &b)
		}
		image, _, err := image.Apply(2, records)
		if err != nil {
			t.Fatal(err)
		}
		var got ids
		for _, v := range NextVoters(have, image, func(kafka.BrokerID) bool { return false }) {
			got = append(got, v.Node)
		}
		if !slices.Equal(got, x.want) {
			t.Errorf("%+v: %v vote", x, got)
		}
	}
}
