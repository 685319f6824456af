package datadir

import (
	"slices"
	"time"
)

// These limits decide whether an append is copied into the journal or fsynced in its segment: a log may
// have so many bytes queued for the journal. Above these sizes, writing the bytes twice costs more than the extra
// fsync (docs/internals/decisions/0001-journal.md).
const (
	// smallPerLog applies to batches of at most smallBatch bytes. The Java producer keeps five 16 KB batches in
	// flight and waits for each. Batches of 128 KB would lose 8 % of their throughput in the journal.
	smallBatch  = 32 << 10
	smallPerLog = 256 << 10
	// largePerLog applies to larger batches.
	largePerLog = 64 << 10
	// tinyPerLog applies when the journal is nearly full. The alternative journal entry is not much smaller, and
	// the fsync would compete with the checkpoint.
	tinyPerLog = 512
)

// A flush round is full when it has as many bytes as the disk writes during its latency, within these bounds. A log
// with at most littlePerLog bytes in the queue may still join a full round, up to littleRoom above the upper bound.
const (
	roundBytesMin = 1900 << 10 // just below a size of the round's buffer
	roundBytesMax = 3 << 20
	littlePerLog  = 8 << 10
	littleRoom    = 512 << 10
)

// queueBytesMax limits the payload of all queued flush rounds. Only tiny appends may exceed the limit, by
// roundBytesMax.
const queueBytesMax = 16 << 20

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

// router measures the load and the disk, and derives how much the journal takes. Dir.mu guards the router.
type router struct {
	// level is the fill level of a leaky bucket of appended bytes. The bucket holds two bursts, so that a heavy
	// load counts as light only after a pause of 0.1 s.
	level  int64
	filled time.Time
	rounds [roundsJudged]time.Duration // the durations of the last flush rounds, minus their transfer time
	// used and size are the used and total bytes of the journal after the last flush round.
	used, size int64
	saturation saturation
}

func (r *router) appended(bytes int64, now time.Time) {
	if passed := now.Sub(r.filled); passed > 0 {
		r.level = max(r.level-int64(min(passed, time.Second))*lightRate/int64(time.Second), 0)
	}
	r.filled = now
	r.level = min(r.level+bytes, 2*lightBurst)
}

func (r *router) flushed(bytes int64, took time.Duration) {
	copy(r.rounds[1:], r.rounds[:])
	r.rounds[0] = took - time.Duration(bytes)*time.Second/plainRate
}

// roundTime returns the current estimate of how long a small flush round takes.
func (r *router) roundTime() time.Duration { return slices.Min(r.rounds[:]) }

func (r *router) isLight() bool { return r.level <= lightBurst }

// roundBytes returns the size at which a flush round is full.
func (r *router) roundBytes() int64 {
	return min(max(int64(min(r.roundTime(), time.Second))*plainRate/int64(time.Second), roundBytesMin), roundBytesMax)
}

// isTight reports whether `queued` bytes might have to wait for a checkpoint to free journal space. Three times as
// much room is required: another round may be in progress, and some space may be wasted at the end of the file.
func (r *router) isTight(queued int64) bool {
	return r.used > r.size/8*7 || queued > (r.size-r.used)/3
}

// maxPerLog returns how many bytes of one log may be queued for the journal, given the bytes of all logs in the
// queue and the log's batch size.
func (r *router) maxPerLog(queued int64, batch int) int64 {
	switch {
	case queued > queueBytesMax+roundBytesMax:
		return 0
	case r.isTight(queued), queued > queueBytesMax:
		return tinyPerLog
	case r.isLight() && r.roundTime() > longRound && queued <= lightBurst:
		return lightBurst
	case batch <= smallBatch:
		return smallPerLog
	}
	return largePerLog
}

// isSlow reports whether the disk's latency is so high that the size and number of parallel requests hardly matter.
func (d *Dir) isSlow() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.router.roundTime() > slowRound
}
