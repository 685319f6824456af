package meta_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// growthSamples returns sample records for meta.LevelMoves, meta.LevelUndelete and meta.LevelLoad.
func growthSamples() map[string]meta.Record {
	p := *samplesV3()["partition"].(*meta.PartitionRecord)
	p.Move, p.Narrowed = meta.ReassignSpread, true
	hidden := meta.WithID("orders", topicID(3))
	return map[string]meta.Record{
		"partition":            &p,
		"partition-change-all": &meta.PartitionChange{Fields: meta.SetMove<<1 - 1, PartitionRecord: p},
		"partition-change-moved": &meta.PartitionChange{Fields: meta.SetMove,
			PartitionRecord: meta.PartitionRecord{TopicID: topicID(3), PartitionEpoch: 9}},
		"departure":        &meta.Departure{Broker: 300, Stage: meta.Leaving, Retired: []kafka.DirectoryID{{4}, {5}}},
		"balancing":        &meta.Balancing{On: true},
		"topic":            &meta.TopicRecord{ID: topicID(3), Name: "orders", OldProducers: 123456789000, Directory: hidden},
		"balance-spending": &meta.BalanceSpending{Hours: []meta.SpentHour{{Hour: 500_000, Bytes: 1 << 40}, {Hour: 500_003, Bytes: 7}}},
		"topic-deleted": &meta.TopicLifecycle{ID: topicID(3), Name: hidden,
			Lifecycle: meta.Lifecycle{Deleted: &meta.Deletion{At: 1234567890123, Until: 1234567899999, By: "User:ann", Reused: true}}},
		"topic-restored": &meta.TopicLifecycle{ID: topicID(3), Name: "orders",
			Lifecycle: meta.Lifecycle{HeldUntil: 1234567890123, Restored: true}},
	}
}

func deletion(n int, name string) *meta.TopicLifecycle {
	return &meta.TopicLifecycle{ID: topicID(n), Name: meta.WithID(name, topicID(n)),
		Lifecycle: meta.Lifecycle{Deleted: &meta.Deletion{At: 5, Until: 9}}}
}

// checkDeletedTopics compares the image's indexes of soft-deleted topics with a scan of all topics.
func checkDeletedTopics(t *rapid.T, image *meta.Image) {
	var volume meta.TopicTotals
	held, deleted := slices.Collect(image.Held()), image.DeletedTopics()
	for _, x := range image.Topics() {
		is := x.Deleted != nil
		if is {
			volume.Topics++
			for _, p := range x.Partitions {
				volume.Partitions, volume.Replicas = volume.Partitions+1, volume.Replicas+len(p.Replicas)
			}
		}
		if slices.Contains(held, x) != x.IsHeld() || slices.Contains(deleted, x) != is || (image.Served().TopicByID(x.ID) == nil) != is ||
			slices.Contains(slices.Collect(image.DeletedAs(x.PlainName())), x) != is {
			t.Fatalf("%s is in the wrong lists of\n%s", x.Name, image)
		}
		if !strings.HasPrefix(x.Dir(), "t") || x.Dir() != x.Name && !image.IsDirectoryTaken(strings.ToUpper(x.Dir())) {
			t.Fatalf("the directories of %s are not where they were made, or count as free:\n%s", x.Name, image)
		}
	}
	byTime := func(a, b *meta.Topic) int { return int(a.Deleted.At - b.Deleted.At) }
	if image.DeletedTotals() != volume || len(deleted) != volume.Topics || !slices.IsSortedFunc(deleted, byTime) {
		t.Fatalf("deleted are %+v, the image says %+v and lists %d", volume, image.DeletedTotals(), len(deleted))
	}
}

func TestDeletedAs_FindsOnlyTheNameWithoutAllocating(t *testing.T) {
	records, names := []meta.Record{&meta.FeatureLevelRecord{Level: meta.LevelUndelete}}, []string{"a", "ab", "a-b", "b"}
	for n, name := range names {
		records = append(records, &meta.TopicRecord{ID: topicID(n + 1), Name: name}, newPartition(topicID(n+1), 0))
	}
	image, _ := mustApply(t, baseImage(t), 1, records...)
	image, _ = mustApply(t, image, 2, deletion(1, "a"), deletion(2, "ab"))
	for name, want := range map[string]int{"": 0, "a": 1, "ab": 1, "a-b": 0, "b": 0, strings.Repeat("a", 200): 0} {
		found := 0
		allocations := testing.AllocsPerRun(10, func() {
			found = 0
			for range image.DeletedAs(name) {
				found++
			}
		})
		if found != want || allocations > 0 {
			t.Errorf("DeletedAs(%q) finds %d topics with %v allocations, want %d and none", name, found, allocations, want)
		}
	}
}

func TestGrowth_RecordsWaitForTheirLevels(t *testing.T) {
	marked := &meta.PartitionChange{Fields: meta.SetMove}
	marked.TopicID, marked.PartitionEpoch = topicID(1), 1
	narrowed := newPartition(topicID(1), 1)
	narrowed.Narrowed = true
	for level, entries := range map[meta.FeatureLevel][][]meta.Record{
		meta.LevelMoves: {{marked}, {narrowed}, {&meta.Departure{Broker: 1, Stage: meta.Draining}}, {&meta.Balancing{On: true}}},
		meta.LevelLoad:  {{&meta.BalanceSpending{}}},
		meta.LevelUndelete: {{deletion(1, "a")},
			{&meta.TopicRecord{ID: topicID(2), Name: "b", Directory: "elsewhere"}, newPartition(topicID(2), 0)}},
	} {
		below, _ := mustApply(t, baseImage(t), 1, &meta.FeatureLevelRecord{Level: level - 1}, &meta.TopicRecord{ID: topicID(1), Name: "a"},
			newPartition(topicID(1), 0))
		at, _ := mustApply(t, below, 2, &meta.FeatureLevelRecord{Level: level})
		for _, entry := range entries {
			if _, _, err := below.Apply(3, entry); err == nil || !strings.Contains(err.Error(), "feature level") {
				t.Errorf("%s below level %d: %v", entry[0].Kind(), level, err)
			}
			mustApply(t, at, 3, entry...)
		}
	}
}

func TestGrowth_Refusals(t *testing.T) {
	i, _ := mustApply(t, baseImage(t), 1, &meta.FeatureLevelRecord{Level: meta.LevelUndelete},
		&meta.TopicRecord{ID: topicID(1), Name: "a"}, newPartition(topicID(1), 0),
		&meta.TopicRecord{ID: topicID(2), Name: "b"}, newPartition(topicID(2), 0))
	for name, r := range map[string]meta.Record{
		"fate of no topic":       deletion(3, "c"),
		"deleted under its name": &meta.TopicLifecycle{ID: topicID(1), Name: "a", Lifecycle: deletion(1, "a").Lifecycle},
		"hidden and not deleted": &meta.TopicLifecycle{ID: topicID(1), Name: deletion(1, "a").Name},
		"the name of another":    &meta.TopicLifecycle{ID: topicID(1), Name: "b"},
		"no name":                &meta.TopicLifecycle{ID: topicID(1)},
		"drain of no broker":     &meta.Departure{Broker: 9, Stage: meta.Draining},
	} {
		_, _, err := i.Apply(2, []meta.Record{r})
		if _, damage := errors.AsType[*meta.CorruptionError](err); !damage {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A decommission mark survives a broker restart but not unregistration. The next broker with that ID is not
// drained, and the old directory stays rejected.
func TestDeparture_OutlivesStartsAndNotTheBroker(t *testing.T) {
	i, _ := mustApply(t, baseImage(t), 1, &meta.FeatureLevelRecord{Level: meta.LevelMoves})
	i, delta := mustApply(t, i, 2, &meta.Departure{Broker: 2, Stage: meta.Leaving, Retired: []kafka.DirectoryID{{7}}})
	if i, _ = mustApply(t, i, 3, newBroker(2, 2)); delta.IsEmpty() || i.DepartureOf(2).Stage != meta.Leaving {
		t.Errorf("after a start:\n%s", i)
	}
	i, _ = mustApply(t, i, 4, &meta.RemoveBroker{ID: 2})
	if d := i.DepartureOf(2); d.Stage != meta.Staying || len(d.Retired) != 1 {
		t.Errorf("after its removal: %s", &d)
	}
}
