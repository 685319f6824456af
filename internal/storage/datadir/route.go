package datadir

import (
	"slices"
	"time"
)

// What goes through the journal and what is synced straight to its segment. A
// log with more than directPerLog bytes in one round, and everything in a round
// of more than directPerRound bytes, is synced: above these sizes the bytes cost
// more than the extra sync (docs/internals/decisions/0001-journal.md).
const (
	directPerLog   = 64 << 10
	directPerRound = 1 << 20
)

// Batches of up to smallBatch bytes may take smallPerLog bytes of a round. Java's producer has five batches of 16 KB
// under way, and waits for each: one write of the journal is sooner done than a sync of the segment and that write.
// Batches of 128 KB would lose 8 % of their rate.
const (
	smallBatch  = 32 << 10
	smallPerLog = 256 << 10
)

// A log with less than littlePerLog bytes in a round costs more to sync than its bytes do in the
// journal, however many such logs there are: they stay in rounds of up to littlePerRound bytes.
// With less than tinyPerLog it stays also where the ring is nearly full: the entry that would
// take its place is not much smaller, and the sync would compete with the checkpoint.
const (
	littlePerLog   = 8 << 10
	littlePerRound = 3 << 20
	tinyPerLog     = 512
)

// A load is light while it stays below lightRate, in bytes a second, but for bursts of lightBurst. Written twice, that is
// half of a plain cloud volume.
const (
	lightRate  = 32_000_000
	lightBurst = 3 << 20
)

// A round is one request, and a record in the bulk lane waits for some 18 in a row. Where a round takes more than
// longRound, a light load is better written twice, whatever the size of its appends.
const longRound = 10 * time.Millisecond

// A sound disk has long rounds, too: large ones, and some behind a checkpoint. It is judged by the shortest of so many,
// each less what its bytes take at plainRate a second.
const (
	roundsJudged = 6
	plainRate    = 2 * lightRate
)

// With wideLane logs in the bulk lane, a heavy load waits for the disk's bandwidth and not for its latency. Whatever took
// the journal would then use that twice.
const wideLane = 16

// router chooses between the journal and the bulk lane. Dir.mu guards it.
type router struct {
	// level is that of a leaky bucket of appended bytes. It holds two bursts, so that a heavy load does not count as light
	// in each of its pauses, but only after 0.1 s.
	level  int64
	filled time.Time
	width  int                         // logs in the bulk lane of late
	rounds [roundsJudged]time.Duration // the last ones, without the time of their bytes
	// used and size are those of the ring after the last round.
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

// laneHad notes the logs in the bulk lane when a group is taken. One narrow group does not end a wide load.
func (r *router) laneHad(logs int) { r.width = max(logs, r.width*3/4) }

// roundTime is what a small round takes now.
func (r *router) roundTime() time.Duration { return slices.Min(r.rounds[:]) }

func (r *router) isLight() bool { return r.level <= lightBurst }

// isTight reports whether a round of so many bytes might have to wait for a checkpoint. Another one may be under way,
// and a third may be lost at the end of the file.
func (r *router) isTight(round int64) bool { return r.used > r.size/8*7 || round > (r.size-r.used)/3 }

// takesAll reports whether a round of so many bytes takes appends of any size.
func (r *router) takesAll(round int64) bool {
	return r.isLight() && r.roundTime() > longRound && round <= littlePerRound && !r.isTight(round)
}

// mostPerLog is how many bytes of one log go into a round of the journal that has so many, in batches of that size.
func (r *router) mostPerLog(round int64, batch int) int64 {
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

// isSlow reports whether the time of the disk's requests counts, and hardly their size or number.
func (d *Dir) isSlow() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.router.roundTime() > slowRound
}
