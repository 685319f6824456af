package datadir

import (
	"slices"
	"time"
)

// These limits decide whether appends are copied into the journal or fsynced directly in their segment. As a rule,
// a log is fsynced directly if it has more than directPerLog bytes in one flush round, or if the round has more
// than directPerRound bytes; router.maxPerLog has the exceptions. Above these sizes, writing the bytes twice costs
// more than the extra fsync (docs/internals/decisions/0001-journal.md).
const (
	directPerLog   = 64 << 10
	directPerRound = 1 << 20
)

// A log whose batches have at most smallBatch bytes may put up to smallPerLog bytes into one journal write. The
// Java producer keeps five 16 KB batches in flight and waits for each, and one journal write is faster than a
// segment fsync plus a journal write. Batches of 128 KB would lose 8 % of their throughput this way.
const (
	smallBatch  = 32 << 10
	smallPerLog = 256 << 10
)

// For a log with less than littlePerLog bytes in a flush round, an fsync costs more than writing the bytes to the
// journal, however many such logs there are. Such logs use the journal in rounds of up to littlePerRound bytes. A
// log with less than tinyPerLog bytes uses the journal even when the journal is nearly full: the alternative
// journal entry is not much smaller, and the fsync would compete with the checkpoint.
const (
	littlePerLog   = 8 << 10
	littlePerRound = 3 << 20
	tinyPerLog     = 512
)

// The write load counts as light while it stays below lightRate bytes per second, apart from bursts of up to
// lightBurst bytes. Writing such a load twice takes half the bandwidth of a basic cloud volume.
const (
	lightRate  = 32_000_000
	lightBurst = 3 << 20
)

// longRound is the flush round duration above which a light load goes entirely through the journal, whatever the
// size of its appends. A flush round is one disk request, whereas a record that is fsynced in its segment waits for
// about 18 requests in sequence.
const longRound = 10 * time.Millisecond

// Disk latency is estimated from the shortest of the last roundsJudged flush rounds, after subtracting each round's
// transfer time at plainRate bytes per second. The minimum is used because even a healthy disk has slow rounds,
// such as large rounds or rounds that wait for a checkpoint.
const (
	roundsJudged = 6
	plainRate    = 2 * lightRate
)

// wideLane is the number of directly fsynced logs at which a heavy load is limited by disk bandwidth rather than
// latency. Appends that went through the journal would then use that bandwidth twice.
const wideLane = 16

// router decides whether an append is copied into the journal or takes the bulk lane, where the segment itself is
// fsynced. Dir.mu guards the router.
type router struct {
	// level is the fill level of a leaky bucket of appended bytes. The bucket holds two bursts, so that a heavy
	// load counts as light only after a pause of 0.1 s.
	level  int64
	filled time.Time
	width  int                         // the recent number of logs in the bulk lane (direct fsync)
	rounds [roundsJudged]time.Duration // the durations of the last flush rounds, minus their transfer time
	// used and size are the used and total bytes of the journal after the last flush round.
	used, size int64
}

func (r *router) appended(bytes int64, now time.Time) {
	if passed := now.Sub(r.filled); passed > 0 {
		r.level = max(r.level-int64(min(passed, time.Second))*lightRate/int64(time.Second), 0)
	}
	r.filled = now
	r.level = min(r.level+bytes, 2*lightBurst)
	if r.isLight() {
		r.width = 0
	}
}

func (r *router) flushed(bytes int64, took time.Duration) {
	copy(r.rounds[1:], r.rounds[:])
	r.rounds[0] = took - time.Duration(bytes)*time.Second/plainRate
}

// noteLaneWidth records how many logs are in the group that is about to be fsynced directly. The estimate decays
// gradually, so that one small group does not reset it.
func (r *router) noteLaneWidth(logs int) { r.width = max(logs, r.width*3/4) }

// roundTime returns the current estimate of how long a small flush round takes.
func (r *router) roundTime() time.Duration { return slices.Min(r.rounds[:]) }

func (r *router) isLight() bool { return r.level <= lightBurst }

// isTight reports whether a flush round of `round` bytes might have to wait for a checkpoint to free journal space.
// Room for three rounds is required: another round may be in progress, and the space of a third may be wasted at
// the end of the file.
func (r *router) isTight(round int64) bool { return r.used > r.size/8*7 || round > (r.size-r.used)/3 }

// takesAll reports whether appends of any size should go through the journal in a flush round of `round` bytes.
// This is the case for a light load on a slow disk.
func (r *router) takesAll(round int64) bool {
	return r.isLight() && r.roundTime() > longRound && round <= littlePerRound && !r.isTight(round)
}

// maxPerLog returns how many bytes of one log may be copied into a journal round that has `round` bytes, given the
// log's batch size.
func (r *router) maxPerLog(round int64, batch int) int64 {
	switch {
	case round > littlePerRound:
		return 0
	case r.takesAll(round):
		return littlePerRound
	case r.isTight(round):
		return tinyPerLog
	case round > directPerRound, r.width >= wideLane:
		return littlePerLog
	case batch <= smallBatch:
		return smallPerLog
	}
	return directPerLog
}

// isSlow reports whether the disk's latency is so high that the size and number of parallel requests hardly matter.
func (d *Dir) isSlow() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.router.roundTime() > slowRound
}
