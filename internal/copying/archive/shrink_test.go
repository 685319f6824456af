package archive_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/storage/compaction"
)

func TestNext_DropsCompactedRecordsOnce(t *testing.T) {
	const day = week / 7
	for _, c := range []struct {
		name   string
		change func(*leader)
		want   archive.Action
	}{
		{"nobody asks", func(x *leader) { x.now = day + 1 }, archive.NoAction},
		{"asked for values", func(x *leader) { x.m.WantedCleaned = 50 }, archive.Replace},
		{"asked for tombstones", func(x *leader) { x.m.Cleaned, x.m.WantedReaped = 50, 30 }, archive.Replace},
		{"asked during a point", func(x *leader) { x.m.WantedCleaned, x.isQuiet = 50, false }, archive.NoAction},
		{"asked before the last upload", func(x *leader) { x.m.Cleaned, x.m.WantedCleaned = 40, 40 }, archive.NoAction},
		{"asked for more than this leader has", func(x *leader) { x.m.WantedCleaned = 80 }, archive.Replace},
		{"asked of a leader that has only inherited", func(x *leader) {
			x.m.WantedCleaned, x.m.WantedReaped, x.l.Progress = 50, 30, compaction.Progress{}
		}, archive.NoAction},
		{"a maximum lag, within a day", func(x *leader) { x.l.HasMaxLag, x.now = true, day }, archive.NoAction},
		{"a maximum lag, after a day", func(x *leader) { x.l.HasMaxLag, x.now = true, day+1 }, archive.Replace},
		{"only tombstones, after a week", func(x *leader) { x.m.Cleaned, x.m.Used, x.now = 50, 50, week+1 }, archive.Replace},
	} {
		x := newLeader()
		x.l.Compaction = compaction.PeerState{SupersedeEnd: 50, Reaped: 30}
		x.l.Progress, x.isQuiet = compaction.Progress{Cleaned: 50, Reaped: 30}, true
		c.change(x)
		task := archive.NextTask(x.m, x.l, x.w, x.isQuiet, x.now)
		if task.Action != c.want {
			t.Errorf("%s: action = %d, want %d", c.name, task.Action, c.want)
		}
		if task.Action == archive.NoAction {
			continue
		}
		next := task.Manifest(x.m.ID, 6, x.m, x.now)
		next.Start, next.End, next.WantedCleaned, next.WantedReaped = x.l.Start, x.l.Stable, x.m.WantedCleaned, x.m.WantedReaped
		if again := archive.NextTask(&next, x.l, x.w, true, x.now+2*week); again.Action != archive.NoAction {
			t.Errorf("%s: task after the upload = %+v, want none", c.name, again)
		}
	}
}

func TestTask_ExtendKeepsTheProgressUnlessItRepairs(t *testing.T) {
	task := archive.Task{Action: archive.Extend, From: 100, Log: archive.LogState{Progress: compaction.Progress{Cleaned: 20, Reaped: 40}}}
	for state, want := range map[meta.ManifestState]compaction.Progress{
		meta.Following: {Cleaned: 50, Reaped: 30}, meta.PartlyDamaged: {Cleaned: 20, Reaped: 30}} {
		old := &meta.Manifest{State: state, End: 100, Cleaned: 50, Reaped: 30}
		if got := task.Manifest(old.ID, 6, old, 0); got.Cleaned != want.Cleaned || got.Reaped != want.Reaped {
			t.Errorf("manifest after state %d = %+v, want %+v", state, got, want)
		}
	}
}
