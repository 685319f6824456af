package catalog

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
)

// Log is a leader's, at one moment.
type Log struct {
	Epoch                    kafka.LeaderEpoch
	Start, Stable, High, End kafka.Offset
	Bytes                    int64
	Told                     compaction.Told
	Excluded                 bool   // by archive.enable=false
	Fits                     bool   // see Fits
	Repair                   Repair // of a manifest in the state meta.Flawed
}

// Fits reports whether a log still has the history that a manifest has, which may be nil. lostAt is meta.ForcedRecovery.LostAt, and
// epochEnd says where a leader epoch ends in the log. After a forced recovery at 900, an archive that ends at 1,000 would never get
// the next 100 records.
func Fits(m *meta.Manifest, lostAt kafka.LeaderEpoch, epochEnd func(kafka.LeaderEpoch) kafka.Offset) bool {
	return m == nil || m.State != meta.Excluded && lostAt <= m.Epoch && epochEnd(m.Epoch) >= m.End
}

// used and reaped can lie beyond the end after a forced recovery.
func (l Log) used() kafka.Offset   { return min(l.Told.Used, l.End) }
func (l Log) reaped() kafka.Offset { return min(l.Told.Reaped, l.End) }

// Backlog is about how many bytes an upload would have.
func (l Log) Backlog(m *meta.Manifest) int64 {
	from := l.Start
	if !l.mustBeginAnew(m) {
		from = m.End
	}
	if l.Excluded || from >= l.Stable {
		return 0
	}
	return int64(float64(l.Bytes) * float64(l.Stable-from) / float64(l.End-l.Start))
}

// mustBeginAnew: with a tombstone reaped beyond its end, a manifest would keep a deleted value for ever. Where compaction has
// come to a damaged object, the log may no longer have all its records.
func (l Log) mustBeginAnew(m *meta.Manifest) bool {
	return m == nil || !l.Fits || m.State == meta.Damaged || l.Start > m.End || l.reaped() > m.End ||
		m.State == meta.Flawed && max(l.used(), l.reaped()) > l.Repair.From
}

// Want is what a point asks of a partition: all below End, and nothing below Start any more. That may have been noted
// before a forced recovery, so what the log still has stays.
type Want struct{ Start, End kafka.Offset }

// Action is what a task does to a manifest.
type Action uint8

// The actions.
const (
	Rest    Action = iota
	Exclude        // empties it
	Extend         // adds chunks, drops those below the start, and replaces those that are damaged
	Renew          // replaces all chunks
)

// Task is one upload, which ends in one version of the manifest.
type Task struct {
	Action Action
	Start  kafka.Offset // of the new manifest
	From   kafka.Offset // of its first new chunk
	// It goes on to Until, but may end after so many chunks once it has reached Floor.
	Until, Floor kafka.Offset
	Chunks       int
	Log          Log
}

const (
	// chunksAtOnce bounds what a change of the leader throws away.
	chunksAtOnce = 8
	// renewEvery is a week, in milliseconds. Else a value that compaction has erased would stay in the store for ever.
	renewEvery = 7 * 24 * 3600 * 1000
)

// Next is the task of a leader. m may be nil. isQuiet: no point is being made, which a long upload would hold up.
func Next(m *meta.Manifest, l Log, w Want, isQuiet bool, now kafka.Timestamp) Task {
	t := Task{Action: Renew, Start: l.Start, From: l.Start, Until: l.Stable, Chunks: chunksAtOnce, Log: l}
	full := int(min(l.Backlog(m)/ChunkBytes, chunksAtOnce))
	switch {
	case l.Excluded && m != nil && m.State != meta.Excluded:
		return Task{Action: Exclude, Log: l}
	case l.Excluded, l.Stable < max(l.used(), l.Start): // a new leader does not know yet what is committed
		return Task{}
	case m != nil && (!l.Fits || m.State == meta.Damaged):
		return t
	case m != nil && m.State == meta.Flawed && l.Repair.waits(now):
		return Task{}
	case m != nil && m.State == meta.Flawed:
		if l.Repair.From < l.Start { // what the log has lost cannot be replaced
			w.Start = l.Start
		}
	case m == nil && w.End > l.Start && l.Stable > l.Start:
		return t
	case m != nil && isQuiet && l.used() > m.Used && l.Stable >= m.End && (m.Bytes > 2*l.Bytes || now-m.WholeAt > renewEvery):
		t.Floor = m.End
		return t
	case m != nil && (min(w.End, l.Stable) > m.End || min(w.Start, l.Start) > m.Start):
	case full > 0:
		t.Chunks = full // the rest would make a small chunk
	default:
		return Task{}
	}
	if !l.mustBeginAnew(m) {
		t.Action, t.Start, t.From = Extend, max(m.Start, min(w.Start, l.Start)), m.End
	}
	return t
}

// Misses reports whether a read from an offset on, with what it told, may lack a tombstone for a value that the manifest has.
func (t Task) Misses(from kafka.Offset, told compaction.Told, logEnd kafka.Offset) bool {
	isOneLog := t.Action == Renew && told.Reapings == t.Log.Told.Reapings
	return min(told.Reaped, logEnd) > from && !isOneLog
}

// Least is how far a manifest of the task has to reach. That includes Used: K=v1 may have been removed for a K=v2 beyond its end,
// and it would have no K.
func (t Task) Least(told compaction.Told, logEnd kafka.Offset) kafka.Offset {
	return max(t.Floor, min(told.Used, logEnd))
}

// OnlyShrinks reports whether the task replaces a manifest that is right, and so can be put off.
func (t Task) OnlyShrinks() bool { return t.Action == Renew && t.Floor > 0 }

// Goal is how far the task has to go after so many chunks.
func (t Task) Goal(chunks int, told compaction.Told, logEnd kafka.Offset) kafka.Offset {
	goal := t.Least(told, logEnd)
	if chunks < t.Chunks {
		goal = max(goal, t.Until)
	}
	return goal
}

// Manifest is the record that follows m, without its object, offsets and bytes.
func (t Task) Manifest(id kafka.TopicIDPartition, version int64, m *meta.Manifest, now kafka.Timestamp) meta.Manifest {
	next := meta.Manifest{ID: id, Version: version, State: meta.Following, Epoch: t.Log.Epoch,
		Whole: version, WholeAt: now, Used: t.Log.used()}
	if m != nil {
		next.Break, next.Flaws = m.Break, m.Flaws
	}
	switch {
	case t.Action == Exclude:
		next.State = meta.Excluded
	case t.Action == Extend:
		next.Whole, next.WholeAt, next.Used = m.Whole, m.WholeAt, m.Used
	case !t.Log.Fits:
		next.Break = version
	}
	return next
}
