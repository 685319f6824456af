package cluster

import (
	"slices"
	"testing"
)

// inRacks returns one broker for each letter of `racks`, in the rack named by that letter.
func inRacks(racks string) (list []clusterBroker) {
	for i, rack := range racks {
		list = append(list, clusterBroker{ID: int32(i), Rack: string(rack)})
	}
	return list
}

func TestDeparture_NextVoters(t *testing.T) {
	for name, c := range map[string]struct {
		racks                        string
		leaving, voters, named, want []int32
		refused                      bool
	}{
		"no voter leaves":     {racks: "aaaaa", leaving: []int32{3, 4}, voters: []int32{0, 1, 2}},
		"the majority leaves": {racks: "aaaaa", leaving: []int32{3, 4}, voters: []int32{0, 3, 4}, want: []int32{0, 1, 2}},
		"five become three":   {racks: "aaaaa", leaving: []int32{4}, voters: []int32{0, 1, 2, 3, 4}, want: []int32{0, 1, 2}},
		"another rack":        {racks: "abacc", leaving: []int32{4}, voters: []int32{0, 1, 4}, want: []int32{0, 1, 3}},
		"the only voter":      {racks: "aa", leaving: []int32{1}, voters: []int32{1}, want: []int32{0}},
		"one that is named": {racks: "aaaa", leaving: []int32{3}, voters: []int32{0, 1, 2}, named: []int32{0, 1, 3},
			want: []int32{0, 1, 2}},
		"two would stay":    {racks: "aaa", leaving: []int32{2}, voters: []int32{0, 1, 2}, refused: true},
		"nobody would stay": {racks: "a", leaving: []int32{0}, voters: []int32{0}, refused: true},
	} {
		got, err := removalPlanner{leaving: c.leaving, brokers: inRacks(c.racks), voters: c.voters, named: c.named}.nextVoters()
		if !slices.Equal(got, c.want) || (err != nil) != c.refused {
			t.Errorf("%s: %v, error %v, want %v", name, got, err, c.want)
		}
	}
}
