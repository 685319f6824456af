package archivestore_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// tieredLog is a partition whose record at offset N has the timestamp datedFrom+N, and gets a chunk of its own.
type tieredLog struct {
	*partitionHistory
	state archive.LogState
}

const datedFrom = 1_000_000_000

func newTieredLog(t *testing.T) *tieredLog {
	l := &tieredLog{partitionHistory: newPartitionHistory(t, 1)}
	l.m, l.state = nil, archive.LogState{Start: l.log.End(), Matches: true, Tiered: true, IsDated: true, Now: datedFrom, Leader: 7}
	return l
}

// extend appends `count` records, and uploads the log.
func (l *tieredLog) extend(count int) {
	for range count {
		b := record.NewBuilder(record.Options{BaseOffset: l.log.End()})
		b.Append(datedFrom+kafka.Timestamp(l.log.End()), nil, nil)
		batch, err := b.Build(nil)
		must(l.t, err)
		h, err := record.ParseHeader(batch)
		must(l.t, err)
		_, err = l.log.Append(batch, []record.Header{h}, datedFrom)
		must(l.t, err)
	}
	l.state.Stable, l.state.End = l.log.End(), l.log.End()
	task := archive.NextTask(l.m, l.state, archive.UploadTarget{Start: l.state.Start, End: l.state.End}, false, datedFrom)
	task.Chunks = 10_000
	u := archivestore.Upload{Archive: l.Archive, Replica: plainReplica{l.log}, Task: task, Previous: l.m, ChunkBytes: 1, PageChunks: 4,
		Next: task.Manifest(l.id, (&meta.Archive{Generation: 2}).NextVersion(l.m), l.m, datedFrom),
		Rand: env.NewSeededRand(l.dice.Uint64()), Buffers: archivestore.NewBuffers(1)}
	m, err := u.Run(ctx)
	must(l.t, err)
	l.m = &m
}

func TestUpload_DatesEveryEntry(t *testing.T) {
	l := newTieredLog(t)
	for step := range 30 {
		l.state.Start += kafka.Offset(step % 3)
		if l.extend(3); l.m.OldestAge != datedFrom+kafka.Timestamp(l.state.Start) || l.m.Chunks == 0 {
			t.Fatalf("step %d: the manifest is %+v", step, l.m)
		}
	}
	for _, e := range l.listed(archive.ObjectOf(l.m)) {
		if newest := datedFrom + kafka.Timestamp(e.To-1); e.To > 0 && (e.Age != newest || e.MaxTimestamp != newest) {
			t.Errorf("the entry is %+v", e)
		}
	}
}

func TestUpload_DatesImplausibleTimestampsByTheirAppend(t *testing.T) {
	for _, now := range []kafka.Timestamp{datedFrom / 2, datedFrom * 2} {
		l := newTieredLog(t)
		l.state.Now = now
		if l.extend(1); l.m.OldestAge != now {
			t.Errorf("records that were appended at %d have the age %d", now, l.m.OldestAge)
		}
	}
}

func TestUpload_KeepsTheObjectsOfEvictedRecords(t *testing.T) {
	for evicted := range kafka.Offset(10) {
		l := newTieredLog(t)
		l.extend(10)
		before := l.listed(archive.ObjectOf(l.m))
		l.state.Evictable, l.state.Matches = l.state.Start+evicted+1, false
		must(t, l.log.SetStart(l.state.Evictable))
		if l.extend(2); l.m.Start != l.state.Start || l.m.End != l.log.End() || l.m.OldestAge != datedFrom+kafka.Timestamp(l.m.Start) {
			t.Fatalf("the manifest is %+v", l.m)
		}
		for name, e := range l.listed(archive.ObjectOf(l.m)) {
			if _, isOld := before[name]; e.Blocks > 0 && isOld != (e.To <= l.state.Evictable) {
				t.Errorf("with the offsets below %d evicted, the manifest has %+v", l.state.Evictable, e)
			}
		}
	}
}

func TestUpload_ARepairedPageCanStillBeCutAtEvictable(t *testing.T) {
	l := newTieredLog(t)
	l.extend(4)
	l.state.Evictable, l.m.State = l.state.Start+2, meta.PartlyDamaged
	u := archivestore.Upload{Archive: l.Archive, Replica: plainReplica{l.log}, Previous: l.m, Rand: env.NewSeededRand(1),
		Buffers: archivestore.NewBuffers(1)}
	for name, e := range l.listed(archive.ObjectOf(l.m)) {
		if e.Blocks == 0 && e.To > 0 {
			u.DamagedNames = append(u.DamagedNames, name)
		}
	}
	l.state.Repair.From = l.state.Start
	u.Task = archive.NextTask(l.m, l.state, archive.UploadTarget{}, false, datedFrom)
	u.Next = u.Task.Manifest(l.id, l.m.Version+1, l.m, datedFrom)
	m, err := u.Run(ctx)
	if err != nil || len(u.DamagedNames) != 1 {
		t.Fatalf("the repair of %v: %v", u.DamagedNames, err)
	}
	l.m, l.state.Matches = &m, false
	if l.extend(1); l.m.Start != l.state.Start || l.m.End != l.log.End() {
		t.Errorf("the manifest is %+v", l.m)
	}
}

func TestUpload_RequestsDoNotGrowWithTheHistory(t *testing.T) {
	readsAfter := func(history int) (reads int) {
		l := newTieredLog(t)
		l.extend(history)
		l.state.Start++
		baseline := archive.ObjectOf(l.m)
		l.state.Evictable = l.m.End
		clear(l.store.reads)
		l.extend(4)
		task := archivecall.ReadTask{ID: l.id, Manifest: archive.ObjectOf(l.m), Baseline: baseline,
			Tier: archivecall.TierRead{Raises: true, Evictable: l.state.Evictable}}
		if result := l.ReadBack(ctx, []archivecall.ReadTask{task}, 0, func() bool { return true })[0]; !result.Done {
			t.Fatalf("the read-back has ended with %+v", result)
		}
		for _, n := range l.store.reads {
			reads += n
		}
		return reads
	}
	if short, long := readsAfter(40), readsAfter(400); short != long {
		t.Errorf("an upload and its read-back need %d reads after 40 chunks, and %d after 400", short, long)
	}
}
