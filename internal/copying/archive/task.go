package archive

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
)

// LogState is a snapshot of a leader's log, from which an upload is planned.
type LogState struct {
	Epoch                    kafka.LeaderEpoch
	Start, Stable, High, End kafka.Offset
	Bytes                    int64
	Compaction               compaction.PeerState
	Excluded                 bool   // Excluded is true if the topic has archive.enable=false.
	Matches                  bool   // Matches is true if the log has not diverged from the manifest; see MatchesLog.
	Repair                   Repair // Repair is set if the manifest may list damaged chunks or pages.

	// HasMaxLag is true if the topic has a max.compaction.lag.ms.
	HasMaxLag bool
	// Progress is zero while the feature level does not allow a manifest to record it.
	Progress compaction.Progress

	// Start is the log start offset that clients see, and LocalStart is the start of the log on the disk.
	LocalStart kafka.Offset
	// Tiered is true if the partition has a meta.Tier record. The manifest may have the only copy of the offsets
	// [Start, Evictable).
	Tiered    bool
	Evictable kafka.Offset
	// IsDated is true if Now and Leader are set, so that manifest entries get ages. Now is the cluster's time, and
	// Leader is the uploading broker.
	IsDated bool
	Now     kafka.Timestamp
	Leader  kafka.BrokerID
}

// MatchesLog reports whether the log has not diverged from the manifest `m`, which may be nil. `lostAt` is the
// first leader epoch after the last forced recovery that may have lost records, and `epochEnd` returns the end
// offset of a leader epoch in the log. Without this check, after a forced recovery at offset 900, an archive that
// ends at 1,000 would never get the next 100 records.
func MatchesLog(m *meta.Manifest, lostAt kafka.LeaderEpoch, epochEnd func(kafka.LeaderEpoch) kafka.Offset) bool {
	return m == nil || m.State != meta.Excluded && lostAt <= m.Epoch && epochEnd(m.Epoch) >= m.End
}

// used returns the offset below which records may have caused compaction to remove older values, and reaped returns
// the offset below which compaction may have removed tombstones. Both are capped at the log end offset, which they
// can exceed after a forced recovery.
func (l LogState) used() kafka.Offset   { return min(l.Compaction.SupersedeEnd, l.End) }
func (l LogState) reaped() kafka.Offset { return min(l.Compaction.Reaped, l.End) }

// Backlog estimates how many bytes of the log are not yet in the manifest `m`, up to the last stable offset.
func (l LogState) Backlog(m *meta.Manifest) int64 {
	from := l.Start
	if !l.needsFullUpload(m) {
		from = m.End
	} else if l.mayHaveEvicted() {
		from = l.Evictable
	}
	if l.Excluded || from >= l.Stable {
		return 0
	}
	local := max(l.Start, l.LocalStart)
	return int64(float64(l.Bytes) * float64(l.Stable-from) / float64(max(l.End-local, l.Stable-from)))
}

// needsFullUpload reports whether the manifest `m` cannot be extended, so that the log must be uploaded from its
// start. For example, if compaction has removed a tombstone beyond the manifest's end, the manifest would keep the
// deleted value forever. And if compaction has reached the offsets of a damaged object, the log may lack some of
// that object's records.
func (l LogState) needsFullUpload(m *meta.Manifest) bool {
	return m == nil || !l.Matches || m.State == meta.Damaged || l.Start > m.End || l.reaped() > m.End || l.lacksAges(m) ||
		m.State == meta.PartlyDamaged && max(l.used(), l.reaped()) > l.Repair.From
}

// UploadTarget is what a restore point needs of a partition's manifest: all records below End, and no records below
// Start. Start may predate a forced recovery, so records that the log still has are kept regardless.
type UploadTarget struct {
	Start kafka.Offset `json:"Start"`
	End   kafka.Offset `json:"End"`
}

// Action is what an upload task does to a partition's manifest.
type Action uint8

// The actions of an upload task. NoAction means that nothing has to be uploaded.
const (
	NoAction Action = iota
	Exclude         // Exclude empties the manifest.
	Extend          // Extend adds chunks, drops chunks below the start offset, and replaces damaged chunks.
	Replace         // Replace uploads the whole log again.
)

// Task describes one upload of a partition, which produces one new version of the manifest.
type Task struct {
	Action Action
	Start  kafka.Offset // Start is the new manifest's start offset.
	From   kafka.Offset // From is the first offset to upload.
	// The upload continues to the offset Until. It may stop earlier, after Chunks chunks, provided that it has
	// reached the offset Floor.
	Until, Floor kafka.Offset
	Chunks       int
	Log          LogState
}

const (
	// chunksAtOnce is the usual maximum number of chunks in one upload. It limits the work that is lost when the
	// leader changes.
	chunksAtOnce = 8
	// tieredChunksAtOnce replaces chunksAtOnce for a tiered partition, whose uploads must keep up with its producers. The
	// pause between two uploads would otherwise limit the rate.
	tieredChunksAtOnce = 32
	// replaceEvery is one week in milliseconds. A compacted partition is uploaded again in full after this time,
	// because a value that compaction has removed would otherwise stay in the store forever.
	replaceEvery = 7 * 24 * 3600 * 1000
	// replaceLaggingEvery is one day. It replaces replaceEvery for a topic with max.compaction.lag.ms.
	replaceLaggingEvery = 24 * 3600 * 1000
)

// shouldShrink reports whether the log is due for a whole upload that drops compacted records from the manifest `m`.
// Every condition is false after that upload until the log is compacted further, so uploads do not loop.
func (l LogState) shouldShrink(m *meta.Manifest, now kafka.Timestamp) bool {
	hasValues := m.Cleaned < min(l.Progress.Cleaned, l.used())
	hasTombstones := m.Reaped < l.Progress.Reaped
	switch age := now - m.WholeAt; {
	case hasValues && m.Cleaned < m.WantedCleaned, hasTombstones && m.Reaped < m.WantedReaped:
		return true
	case !hasValues && !hasTombstones && l.used() <= m.Used:
		return false
	default:
		return m.Bytes > 2*l.Bytes || age > replaceEvery || l.HasMaxLag && age > replaceLaggingEvery
	}
}

// NextTask decides what a leader uploads next, given the partition's manifest `m` (which may be nil), its log `l`
// and the target `w`. `isQuiet` is true if no restore point is being created, so that a long upload would not delay
// one.
func NextTask(m *meta.Manifest, l LogState, w UploadTarget, isQuiet bool, now kafka.Timestamp) Task {
	t := nextTask(m, l, w, isQuiet, now)
	if t.Action == NoAction || !l.mayHaveEvicted() {
		return t
	}
	return t.keepingEvicted(m)
}

func nextTask(m *meta.Manifest, l LogState, w UploadTarget, isQuiet bool, now kafka.Timestamp) Task {
	t := Task{Action: Replace, Start: l.Start, From: l.Start, Until: l.Stable, Chunks: chunksAtOnce, Log: l}
	if l.Tiered {
		t.Chunks = tieredChunksAtOnce
	}
	full := int(min(l.Backlog(m)/ChunkBytes, int64(t.Chunks)))
	switch {
	case l.Excluded && m != nil && m.State != meta.Excluded:
		return Task{Action: Exclude, Log: l}
	// The partition is excluded, or a new leader does not know yet what is committed.
	case l.Excluded, l.Stable < max(l.used(), l.Start):
		return Task{}
	case m != nil && (!l.Matches || m.State == meta.Damaged || l.lacksAges(m)):
		return t
	case m != nil && m.State == meta.PartlyDamaged && l.Repair.waits(now):
		return Task{}
	case m != nil && m.State == meta.PartlyDamaged:
		// The damaged records were deleted from the log and cannot be replaced, so advance the manifest's start.
		if l.Repair.From < l.Start {
			w.Start = l.Start
		}
	case m == nil && w.End > l.Start && l.Stable > l.Start:
		return t
	case m != nil && isQuiet && !l.mayHaveEvicted() && l.Stable >= m.End && l.shouldShrink(m, now):
		t.Floor = m.End
		return t
	case m != nil && (min(w.End, l.Stable) > m.End || min(w.Start, l.Start) > m.Start):
	case full > 0:
		t.Chunks = full // Upload only full chunks, to avoid small objects.
	default:
		return Task{}
	}
	if !l.needsFullUpload(m) {
		t.Action, t.Start, t.From = Extend, max(m.Start, min(w.Start, l.Start)), m.End
	}
	return t
}

// MayMissTombstone reports whether a read from the offset `from` may lack a tombstone for a value that is already
// in the manifest. `state` is the compaction state that was returned with the read.
func (t Task) MayMissTombstone(from kafka.Offset, state compaction.PeerState, logEnd kafka.Offset) bool {
	isOneLog := t.Action == Replace && state.ReapCount == t.Log.Compaction.ReapCount
	return min(state.Reaped, logEnd) > from && !isOneLog
}

// MinEnd returns the lowest end offset at which the task's manifest is valid. The manifest must include every
// record that has caused compaction to remove an older value: K=v1 may have been removed in favour of a later K=v2,
// and a manifest that ended between them would lack the key K.
func (t Task) MinEnd(state compaction.PeerState, logEnd kafka.Offset) kafka.Offset {
	return max(t.Floor, min(state.SupersedeEnd, logEnd))
}

// OnlyShrinks reports whether the task replaces a valid manifest only to drop compacted records, so that the task
// can be postponed.
func (t Task) OnlyShrinks() bool { return t.Action == Replace && t.Floor > 0 }

// TargetEnd returns the offset that the upload has to reach, given that it has already produced `chunks` chunks.
func (t Task) TargetEnd(chunks int, state compaction.PeerState, logEnd kafka.Offset) kafka.Offset {
	goal := t.MinEnd(state, logEnd)
	if chunks < t.Chunks {
		goal = max(goal, t.Until)
	}
	return goal
}

// Manifest prepares the metadata record for the next version of a partition's manifest (the list of the partition's
// archived data). `m` is the current record, or nil if there is none. The fields that depend on the uploaded data, such
// as the offsets, size and checksum, are left for the upload to fill in.
func (t Task) Manifest(id kafka.TopicIDPartition, version int64, m *meta.Manifest, now kafka.Timestamp) meta.Manifest {
	next := meta.Manifest{ID: id, Version: version, State: meta.Following, Epoch: t.Log.Epoch,
		Whole: version, WholeAt: now, Used: t.Log.used(), Cleaned: t.Log.Progress.Cleaned, Reaped: t.Log.Progress.Reaped}
	if m != nil {
		next.Break, next.DamageCount = m.Break, m.DamageCount
	}
	switch {
	case t.Action == Exclude:
		next.State = meta.Excluded
		return next
	case t.Action == Extend:
		next.Whole, next.WholeAt, next.Used = m.Whole, m.WholeAt, m.Used
		next.Cleaned, next.Reaped = m.Cleaned, m.Reaped
		if t.From < m.End || m.State != meta.Following { // Old chunks are replaced, perhaps from a less compacted log.
			next.Cleaned, next.Reaped = min(m.Cleaned, t.Log.Progress.Cleaned), min(m.Reaped, t.Log.Progress.Reaped)
		}
	}
	if !t.Log.Matches {
		next.Break = version
	}
	if t.Action == Extend {
		if next.Kept = m.Kept; next.Break == version || m.Version/meta.VersionsPerGeneration != version/meta.VersionsPerGeneration {
			next.Kept = t.From
		}
	}
	return next
}
