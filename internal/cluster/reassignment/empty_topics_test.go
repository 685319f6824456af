package reassignment_test

import (
	"slices"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
)

// deleteNew creates a topic on the brokers 1 and 2, deletes it at the given time, and returns it.
func (c *cluster) deleteNew(at kafka.Timestamp) *meta.Topic {
	c.place(2, 0, 1, 2)
	id := c.image.Served().Topics()[0].ID
	c.do(controller.DeleteTopics{Topics: []controller.TopicRef{{ID: id}}, At: at})
	return c.image.TopicByID(id)
}

func TestEmptyTopics_NeedEveryReplica(t *testing.T) {
	c := newCluster(1)
	c.add(ample, "", "", "")
	topic := c.deleteNew(1)
	first := idOf(topic.Partitions[0])
	type disks = map[kafka.BrokerID]*reassignment.Disk
	for doubt, change := range map[string]func(disks){
		"":                      func(disks) {},
		"a silent broker":       func(d disks) { delete(d, 2) },
		"records, or too old":   func(d disks) { d[2].Empty = nil },
		"another broker's word": func(d disks) { d[2], d[3] = d[3], d[2] },
		"an outdated report":    func(d disks) { d[2].Empty[0].EpochSum-- },
		"a retained replica":    func(d disks) { d[3].RetainedReplicas = []kafka.TopicIDPartition{first} },
		"an old copy":           func(d disks) { d[1].OldCopies = map[string]kafka.TopicIDPartition{"old": first} },
	} {
		in := c.input()
		for _, id := range topic.Partitions[0].Replicas {
			in.Disks[id].Empty = []reassignment.EmptyTopic{{ID: topic.ID, EpochSum: topic.EpochSum()}}
		}
		change(in.Disks)
		if got, want := len(reassignment.EmptyTopics(in)) == 1, doubt == ""; got != want {
			t.Errorf("with the doubt %q, empty = %t, want %t", doubt, got, want)
		}
	}
}

func TestEmptyTopics_FreeOpenFilesFirst(t *testing.T) {
	c := newCluster(1)
	c.add(ample, "", "")
	c.deleteNew(1)
	empty := c.deleteNew(2)
	c.do(controller.MarkEmptyTopics{Topics: []controller.EmptyTopic{{ID: empty.ID, EpochSum: empty.EpochSum()}}})
	in := c.input()
	in.Disks[1].LacksFiles = true
	if got := reassignment.PurgeForSpace(in, nil, 0).Topics; len(got) != 1 || got[0].ID != empty.ID {
		t.Errorf("purged %v, want only %s", got, empty.Name)
	}
}

func TestEmptyTopics_FreeDiskSpaceFirst(t *testing.T) {
	const mib = 1 << 20
	c := newCluster(1)
	c.add(ample, "", "")
	written, empty := c.deleteNew(1), c.deleteNew(2)
	c.do(controller.MarkEmptyTopics{Topics: []controller.EmptyTopic{{ID: empty.ID, EpochSum: empty.EpochSum()}}})
	for _, tc := range []struct {
		name  string
		short int64
		want  []kafka.TopicID
	}{
		{"the empty topic may be enough", 8192, []kafka.TopicID{empty.ID}},
		{"it cannot be enough", 5 * mib, []kafka.TopicID{empty.ID, written.ID}},
		{"both may be too little", 10*mib + 8192, []kafka.TopicID{empty.ID}},
		{"both are too little", 20 * mib, nil},
	} {
		for _, cause := range []string{"a full disk", "a rebuild"} {
			in, needed := c.input(), map[kafka.BrokerID]int64{}
			d := in.Disks[1]
			d.Topics = []reassignment.TopicSizes{{ID: written.ID, Bytes: []int64{10 * mib, 0}}, {ID: empty.ID, Bytes: []int64{0, 0}}}
			if cause == "a rebuild" {
				needed[1] = tc.short
			} else {
				d.Full, d.Wanted = true, d.Free+tc.short
			}
			var got []kafka.TopicID
			for _, topic := range reassignment.PurgeForSpace(in, needed, 0).Topics {
				got = append(got, topic.ID)
			}
			if !slices.Equal(got, tc.want) {
				t.Errorf("for %s, if %s: purged %v, want %v", cause, tc.name, got, tc.want)
			}
		}
	}
}
