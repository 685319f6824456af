package archive_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
)

const week = 7 * 24 * 3600 * 1000

// leader holds all inputs of NextTask. By default the manifest has offsets [10, 100), and the log has [20, 210)
// with LSO 200.
type leader struct {
	m       *meta.Manifest
	l       archive.LogState
	w       archive.UploadTarget
	isQuiet bool
	now     kafka.Timestamp
}

func newLeader() *leader {
	return &leader{m: &meta.Manifest{Version: 5, State: meta.Following, Start: 10, End: 100, Bytes: 1000, Epoch: 3},
		l: archive.LogState{Epoch: 3, Start: 20, Stable: 200, High: 205, End: 210, Bytes: 1000, Matches: true}}
}

func TestNext(t *testing.T) {
	type outcome struct {
		action             archive.Action
		start, from, floor kafka.Offset
	}
	rest, extend, renew := outcome{}, outcome{archive.Extend, 10, 100, 0}, outcome{archive.Replace, 20, 20, 0}
	shrink := outcome{archive.Replace, 20, 20, 100}
	for _, c := range []struct {
		name   string
		change func(*leader)
		want   outcome
	}{
		{"nobody asks", func(*leader) {}, rest},
		{"a point asks", func(x *leader) { x.w.End = 205 }, extend},
		{"a point asks for what is there", func(x *leader) { x.w = archive.UploadTarget{Start: 10, End: 100} }, rest},
		{"a transaction is open", func(x *leader) { x.w.End, x.l.Stable = 205, 100 }, rest},
		{"a chunk is full", func(x *leader) { x.l.Bytes = 2 * archive.ChunkBytes }, extend},
		{"a point has noted the start", func(x *leader) { x.w.Start = 15 }, outcome{archive.Extend, 15, 100, 0}},
		{"a start from before a forced recovery", func(x *leader) { x.w.Start = 1000 }, outcome{archive.Extend, 20, 100, 0}},
		{"such a start, again", func(x *leader) { x.w.Start, x.m.Start = 1000, 20 }, rest},
		{"no manifest, and nobody asks", func(x *leader) { x.m = nil }, rest},
		{"no manifest", func(x *leader) { x.m, x.w.End = nil, 205 }, renew},
		{"no manifest, and no records", func(x *leader) { x.m, x.w.End, x.l.Stable = nil, 205, 20 }, rest},
		{"another history", func(x *leader) { x.l.Matches = false }, renew},
		{"damaged", func(x *leader) { x.m.State = meta.Damaged }, renew},
		{"the log starts at its end", func(x *leader) { x.l.Start, x.w.End = 100, 205 }, extend},
		{"the log starts beyond its end", func(x *leader) { x.l.Start, x.w.End = 101, 205 }, outcome{archive.Replace, 101, 101, 0}},
		{"reaped up to its end", func(x *leader) { x.l.Compaction, x.w.End = compaction.PeerState{SupersedeEnd: 150, Reaped: 100}, 205 },
			extend},
		{"reaped beyond its end", func(x *leader) { x.l.Compaction, x.w.End = compaction.PeerState{SupersedeEnd: 150, Reaped: 101}, 205 },
			renew},
		{"cleaned beyond what a new leader knows", func(x *leader) { x.l.Compaction.SupersedeEnd, x.w.End = 201, 205 }, rest},
		{"cleaned beyond the end of a recovered log", func(x *leader) {
			x.l.Compaction.SupersedeEnd, x.l.Stable, x.w.End = 211,
				210, 210
		}, extend},
		{"twice the size", func(x *leader) { x.l.Compaction.SupersedeEnd, x.m.Bytes, x.isQuiet = 50, 2001, true }, shrink},
		{"twice the size, during a point", func(x *leader) { x.l.Compaction.SupersedeEnd, x.m.Bytes = 50, 2001 }, rest},
		{"twice the size, by retention", func(x *leader) { x.m.Bytes, x.isQuiet = 2001, true }, rest},
		{"cleaned, after a week", func(x *leader) { x.l.Compaction.SupersedeEnd, x.now, x.isQuiet = 50, week+1, true }, shrink},
		{"not cleaned since", func(x *leader) { x.l.Compaction.SupersedeEnd, x.m.Used, x.now, x.isQuiet = 50, 50, week+1, true }, rest},
		{"excluded", func(x *leader) { x.l.Excluded = true }, outcome{action: archive.Exclude}},
		{"excluded before", func(x *leader) { x.l.Excluded, x.l.Matches, x.m.State, x.w.End = true, false, meta.Excluded, 205 }, rest},
		{"excluded from the start", func(x *leader) { x.l.Excluded, x.m, x.w.End = true, nil, 205 }, rest},
	} {
		x := newLeader()
		c.change(x)
		task := archive.NextTask(x.m, x.l, x.w, x.isQuiet, x.now)
		if got := (outcome{task.Action, task.Start, task.From, task.Floor}); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
		if task.Action >= archive.Extend && (task.Until != x.l.Stable || task.Chunks < 1) {
			t.Errorf("%s: %d chunks up to %d", c.name, task.Chunks, task.Until)
		}
	}
}

func TestFits(t *testing.T) {
	m := newLeader().m
	for _, c := range []struct {
		name     string
		m        *meta.Manifest
		lostAt   kafka.LeaderEpoch
		epochEnd kafka.Offset
		want     bool
	}{
		{"no manifest", nil, 9, 0, true},
		{"the same history", m, 0, 100, true},
		{"offered after the recovery", m, 3, 100, true},
		{"recovered since", m, 4, 100, false},
		{"its epoch ends early", m, 0, 99, false},
		{"included again", &meta.Manifest{State: meta.Excluded}, 0, 100, false},
	} {
		if got := archive.MatchesLog(c.m, c.lostAt, func(kafka.LeaderEpoch) kafka.Offset { return c.epochEnd }); got != c.want {
			t.Errorf("%s: %t", c.name, got)
		}
	}
}

func TestTask_UnderTheCleaner(t *testing.T) {
	x := newLeader()
	extend := archive.Task{Action: archive.Extend, Until: 200, Chunks: 2, Log: x.l}
	renew := archive.Task{Action: archive.Replace, Until: 200, Floor: 100, Chunks: 2, Log: x.l}
	reaped, again := compaction.PeerState{SupersedeEnd: 150, Reaped: 120},
		compaction.PeerState{SupersedeEnd: 150, Reaped: 120, ReapCount: 1}
	if !extend.MayMissTombstone(119, reaped, 210) || extend.MayMissTombstone(120, reaped, 210) ||
		extend.MayMissTombstone(110, reaped, 110) {
		t.Error("new chunks miss a tombstone just where one was reaped within the log, and beyond the read")
	}
	if renew.MayMissTombstone(20, reaped, 210) || !renew.MayMissTombstone(20, again, 210) {
		t.Error("a whole log misses a tombstone just where one was reaped while it was read")
	}
	got := [...]kafka.Offset{extend.TargetEnd(1, reaped, 210), extend.TargetEnd(2, reaped, 210), extend.TargetEnd(2, reaped, 140),
		renew.TargetEnd(2, compaction.PeerState{}, 210)}
	if want := [...]kafka.Offset{200, 150, 140, 100}; got != want {
		t.Errorf("goals %v, want %v", got, want)
	}
}

func TestTask_Manifest(t *testing.T) {
	old := &meta.Manifest{Version: 5, Break: 2, Whole: 3, WholeAt: 500, Used: 40}
	l := archive.LogState{Epoch: 4, End: 210, Compaction: compaction.PeerState{SupersedeEnd: 60}, Matches: true}
	whole := meta.Manifest{Version: 6, State: meta.Following, Epoch: 4, Break: 2, Whole: 6, WholeAt: 900, Used: 60}
	extended, broken := whole, whole
	extended.Whole, extended.WholeAt, extended.Used, broken.Break = 3, 500, 40, 6
	unfit := l
	unfit.Matches = false
	for task, want := range map[archive.Task]meta.Manifest{{Action: archive.Replace, Log: l}: whole,
		{Action: archive.Extend, Log: l}:      extended,
		{Action: archive.Replace, Log: unfit}: broken} {
		if got := task.Manifest(kafka.TopicIDPartition{}, 6, old, 900); got != want {
			t.Errorf("%+v: got %+v, want %+v", task, got, want)
		}
	}
}
