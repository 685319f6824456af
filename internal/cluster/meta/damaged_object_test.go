package meta_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func soundSamples() map[string]meta.Record {
	m, p := archiveSamples()["manifest"].(*meta.Manifest), archiveSamples()["point"].(*meta.Point)
	m.ID.Partition, m.State, m.DamageCount, p.Read = 0, meta.PartlyDamaged, 300, 1234567890130
	key := meta.DamageKey{ID: m.ID, Name: "2000000000009-00000000000a.chunk"}
	r := archiveSamples()["restore"].(*meta.Restore)
	r.NoGroups = true
	return map[string]meta.Record{"restore": r, "manifest": m, "point": p, "remove-flaw": &meta.RemoveDamage{DamageKey: key},
		"walk": &meta.Walk{Of: meta.Scrub, Stage: meta.ReadsChanges, Began: 1234567890131, Proven: 1234567890132, Ended: 1234567890133,
			Point: p.ID, Next: kafka.TopicIDPartition{TopicID: topicID(4), Partition: 7}, Open: []meta.WalkCursor{{ID: m.ID, Offset: 500}},
			Bytes: 1 << 33, Total: 1 << 34},
		"flaw": &meta.DamagedObject{DamageKey: key, Topic: "orders", Size: 1 << 24, Sum: 1<<32 - 2, From: 400, To: 900,
			Blocks: 16, Cause: "missing",
			Text: "it is gone", Found: 1234567890134, Version: m.Version, In: p.ID, Trace: meta.OpenEnded, First: 250, Until: 301},
	}
}

func TestFlaws_WaitForTheirLevelAndOutliveASnapshot(t *testing.T) {
	s := soundSamples()
	golden(t, "sound", s)
	below, id := archived(t)
	below, _ = mustApply(t, below, 2, &meta.FeatureLevelRecord{Level: meta.LevelSound - 1})
	for name, r := range s {
		if _, _, err := below.Apply(3, []meta.Record{r}); err == nil {
			t.Errorf("%s does not wait for its level", name)
		}
	}
	i, _ := mustApply(t, below, 3, &meta.FeatureLevelRecord{Level: meta.LevelSound}, s["manifest"], s["point"], s["walk"], s["flaw"])
	back, _ := mustApply(t, meta.Empty(), i.Offset(), i.Records()...)
	if back.String() != i.String() || len(back.DamagedObjectsOf(id)) != 1 || back.Walk(meta.Scrub).Total == 0 {
		t.Errorf("got\n%s\nwant\n%s", back, i)
	}
	claimed := *i.Archive()
	claimed.Generation++
	if after, _ := mustApply(t, i, 4, &claimed); len(after.DamagedObjectsOf(id)) != 1 {
		t.Error("a claim forgets the flaw")
	}
	other := *i.Archive()
	other.ID = "00000000000000a3"
	for _, r := range []meta.Record{s["remove-flaw"], &other} {
		if after, _ := mustApply(t, i, 4, r); len(after.DamagedObjectsOf(id)) > 0 {
			t.Errorf("the flaw outlives %v", r.Kind())
		}
	}
}

func TestSoundness(t *testing.T) {
	damage := func(name string, generation int64, trace meta.Trace, first, until int64) meta.Record {
		return &meta.DamagedObject{DamageKey: meta.DamageKey{Name: name}, In: meta.PointID{Generation: generation}, Trace: trace,
			First: first, Until: until}
	}
	// want has a letter for each restore point 1 to 8: s verified, d damaged, ? unknown
	for want, damages := range map[string][]meta.Record{
		"ssssssss": {damage("a", 1, meta.Untraced, 2, 3)},
		"?d??????": {damage("a", 2, meta.Untraced, 2, 3)},
		"ssdd????": {damage("a", 2, meta.OpenEnded, 3, 5)},
		"sddddsds": {damage("a", 2, meta.Bounded, 7, 8), damage("b", 2, meta.Bounded, 2, 6), damage("c", 2, meta.Bounded, 3, 4)},
		"???sssss": {damage(meta.DamageOverflow.Name, 2, meta.Bounded, 0, 4)},
	} {
		i, _ := archived(t)
		i, _ = mustApply(t, i, 2, append([]meta.Record{&meta.FeatureLevelRecord{Level: meta.LevelSound}}, damages...)...)
		got, s := []byte("????????"), i.Verification()
		for n := range got {
			p := &meta.Point{ID: meta.PointID{Generation: 2, Number: int64(n + 1)}}
			if s.IsVerified(p) {
				t.Errorf("point %d is sound unread", n+1)
			}
			if p.Read = 1; s.IsVerified(p) {
				got[n] = 's'
			} else if s.IsDamaged(p) {
				got[n] = 'd'
			}
		}
		if string(got) != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestDamagedObject_ALossWaitsForItsLevel(t *testing.T) {
	f := soundSamples()["flaw"].(*meta.DamagedObject)
	for _, f.GivenUp = range []meta.Attribution{{}, {At: 7, By: "User:ann", Reason: "gone"}} {
		f.Loss = 300
		back, err := meta.DecodeRecords(meta.AppendRecords(nil, []meta.Record{f}))
		if err != nil || *back[0].(*meta.DamagedObject) != *f {
			t.Errorf("got %+v, %v", back, err)
		}
	}
	i, _ := archived(t)
	i, _ = mustApply(t, i, 2, &meta.FeatureLevelRecord{Level: meta.LevelTiering - 1})
	if _, _, err := i.Apply(3, []meta.Record{f}); err == nil {
		t.Error("the record does not wait for its level")
	}
}
