package survivor_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/rescue/survivor"
	"holdfast/internal/protocol/kafka"
)

func TestNeedless_CountsTheDirectoriesThatVote(t *testing.T) {
	on := func(directory byte) survivor.Answer {
		return survivor.Answer{State: survivor.Leaderless, Vote: kafka.DirectoryID{directory}}
	}
	waiting := survivor.Answer{State: survivor.Waiting, Vote: kafka.DirectoryID{3}}
	for what, c := range map[string]struct {
		answers []survivor.Answer
		voters  int
		refused bool
	}{
		"two of three":             {[]survivor.Answer{on(1), on(2)}, 3, true},
		"two of four":              {[]survivor.Answer{on(1), on(2)}, 4, false},
		"one, and two new disks":   {[]survivor.Answer{on(1), on(0), on(0)}, 3, false},
		"one at two addresses":     {[]survivor.Answer{on(1), on(1)}, 3, false},
		"one, and an older copy":   {[]survivor.Answer{on(1), waiting}, 3, false},
		"one of an unknown number": {[]survivor.Answer{on(1)}, 0, true},
		"none of an unknown one":   {[]survivor.Answer{{}, on(0)}, 0, false},
	} {
		if err := survivor.CheckClusterDown(c.answers, c.voters); (err != nil) != c.refused {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestDecide_NamesTheTopicsOfUsersFirst(t *testing.T) {
	image := cluster(t, 2, meta.PartitionRecord{Replicas: ids(1, 2), ISR: ids(1, 2)})
	behind := *image.TopicByName("orders").Partitions[0].PartitionRecord
	behind.TopicID, behind.ISR, behind.Leader = kafka.TopicID{8}, ids(2), 2
	image, _, err := image.Apply(image.Offset()+1, []meta.Record{&meta.FeatureLevelRecord{Level: meta.LevelDeletion},
		&meta.TopicRecord{ID: behind.TopicID, Name: "__consumer_offsets"}, &behind})
	if err != nil {
		t.Fatal(err)
	}
	plan, next := decide(t, image, survivor.Options{})
	if ranges := next.Losses()[0].Ranges; plan.Partitions[0].Topic != "orders" || ranges[0].Topic != "orders" {
		t.Errorf("planned %v, recorded %v", plan.Partitions, ranges)
	}
}
