package meta_test

import (
	"reflect"
	"slices"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func archiveSamples() map[string]meta.Record {
	point := meta.PointID{Generation: 2, Number: 300, Random: 1<<48 - 1}
	return map[string]meta.Record{
		"archive": &meta.Archive{ID: "00000000000000a1", Generation: 2, Claim: 1<<48 - 2, Since: 1234567890123, Ownership: meta.Conflicted,
			NextPoint: 301, Horizon: 200},
		"manifest": &meta.Manifest{ID: kafka.TopicIDPartition{TopicID: topicID(3), Partition: 300},
			Version: 2*meta.VersionsPerGeneration + 9,
			Random:  1<<48 - 3, Size: 4000, Sum: 1<<32 - 1, State: meta.Damaged, Start: 100, End: 123456789000, Bytes: 1 << 40, Epoch: 5,
			Break: 2*meta.VersionsPerGeneration + 3, Whole: 2*meta.VersionsPerGeneration + 4, WholeAt: 1234567890124, Used: 200},
		"point":        &meta.Point{ID: point, Began: 1234567890125, Stored: 1234567890126, Lacking: 7},
		"remove-point": &meta.RemovePoint{Number: 300},
		"retired":      &meta.Retired{ID: topicID(9), Since: 302},
		"restore": &meta.Restore{Number: 4, Origin: meta.Origin{Store: "old", Archive: "00000000000000a2", Point: point},
			Phase: meta.EndedEarly,
			All:   true, Began: 1234567890127, Ended: 1234567890128, Topics: 5, Groups: 6, NoteCount: 30, Notes: []string{"one", "two"}},
	}
}

// archived returns a metadata image with a manifest, a restore point, a retired topic and a restore.
func archived(t *testing.T) (*meta.Image, kafka.TopicIDPartition) {
	s := archiveSamples()
	m := s["manifest"].(*meta.Manifest)
	m.ID = kafka.TopicIDPartition{TopicID: topicID(3)}
	i, _ := mustApply(t, baseImage(t), 1, &meta.FeatureLevelRecord{Level: meta.LevelArchive},
		&meta.TopicRecord{ID: topicID(3), Name: "orders"}, newPartition(topicID(3), 0),
		s["archive"], m, s["point"], s["retired"], s["restore"])
	return i, m.ID
}

func TestArchive_WaitsForItsLevel(t *testing.T) {
	golden(t, "archive", archiveSamples())
	below, _ := mustApply(t, baseImage(t), 1, &meta.FeatureLevelRecord{Level: meta.LevelArchive - 1})
	at, _ := mustApply(t, below, 2, &meta.FeatureLevelRecord{Level: meta.LevelArchive})
	for name, r := range archiveSamples() {
		if _, _, err := below.Apply(2, []meta.Record{r}); err == nil {
			t.Errorf("%s does not wait for its level", name)
		}
		if _, _, err := at.Apply(3, []meta.Record{r}); (err == nil) != (name == "archive" || name == "restore") {
			t.Errorf("%s without an archive: %v", name, err)
		}
	}
}

func TestArchive_InASnapshot(t *testing.T) {
	i, id := archived(t)
	records, err := meta.DecodeRecords(meta.AppendRecords(nil, i.Records()))
	if err != nil {
		t.Fatal(err)
	}
	back, _ := mustApply(t, meta.Empty(), i.Offset(), records...)
	all := func(i *meta.Image) []any {
		return []any{i.Archive(), i.Manifest(id), i.Points(), slices.Collect(i.Retired()), i.Restores()}
	}
	if !reflect.DeepEqual(all(back), all(i)) || back.String() != i.String() || back.Manifest(id) == nil || !back.IsRetired(topicID(9)) {
		t.Errorf("got\n%s\nwant\n%s", back, i)
	}
}

func TestArchive_WhatEndsItsRecords(t *testing.T) {
	i, id := archived(t)
	same, claimed, other := *i.Archive(), *i.Archive(), *i.Archive()
	same.Horizon, claimed.Generation, other.ID = 300, 3, "00000000000000a3"
	type left struct{ manifest, point, retired bool }
	for _, c := range []struct {
		records []meta.Record
		want    left
	}{
		{[]meta.Record{&same}, left{true, true, true}},
		{[]meta.Record{&claimed}, left{}},
		{[]meta.Record{i.Manifest(id), &other}, left{}},
		{[]meta.Record{&claimed, i.Manifest(id)}, left{manifest: true}},
		{[]meta.Record{i.Manifest(id), &meta.RemoveTopic{ID: id.TopicID}}, left{false, true, true}},
		{[]meta.Record{&meta.RemovePoint{Number: 300}}, left{true, false, true}},
		{[]meta.Record{&meta.Retired{ID: topicID(9)}}, left{true, true, false}},
	} {
		next, _ := mustApply(t, i, 2, c.records...)
		if got := (left{next.Manifest(id) != nil, next.Point(300) != nil, next.IsRetired(topicID(9))}); got != c.want {
			t.Errorf("after %+v: %+v, want %+v", c.records[len(c.records)-1], got, c.want)
		}
	}
	if i.Manifest(id) == nil || i.Point(300) == nil {
		t.Error("an image has changed")
	}
	if _, _, err := i.Apply(2, []meta.Record{archiveSamples()["manifest"]}); err == nil {
		t.Error("a manifest of no partition is taken")
	}
}

func TestRestore_OnlyTheLastEndedOnesAreKept(t *testing.T) {
	i, _ := mustApply(t, baseImage(t), 1, &meta.FeatureLevelRecord{Level: meta.LevelArchive},
		&meta.Restore{Number: 1, Phase: meta.Restoring})
	for n := range int64(meta.RestoresKept + 3) {
		i, _ = mustApply(t, i, i.Offset()+1, &meta.Restore{Number: n + 2, Phase: meta.Restored})
	}
	if all := i.Restores(); len(all) != meta.RestoresKept+1 || i.RestoreOf("restore.1") != all[0] || all[1].Number != 5 {
		t.Errorf("got\n%s", i)
	}
}

func TestManifest_KeepsHowFarItIsCompacted(t *testing.T) {
	m := archiveSamples()["manifest"].(*meta.Manifest)
	m.Cleaned, m.Reaped, m.Lowered, m.WantedCleaned, m.WantedReaped = 300, 150, m.Break, 400, 250
	golden(t, "compacted", map[string]meta.Record{"manifest": m})
}
