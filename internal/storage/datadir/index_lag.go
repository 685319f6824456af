package datadir

import (
	"cmp"
	"slices"
)

// indexLagMax is the number of bytes by which the index files of the busy logs may lag in total after a checkpoint.
// A start after a crash reads these bytes, which takes 1.6 s on a basic cloud volume.
const indexLagMax = 192 << 20

// indexLag counts the durable bytes of a log that its index files and its note do not cover yet. It only decides
// when those files are written, and durability never depends on it.
type indexLag struct {
	bytes  int64
	recent int64 // the part of bytes that came after the log's latest checkpoint began
	// allowed says that the current checkpoint may skip the files, however far they lag.
	allowed bool
}

func (l *indexLag) add(bytes int64) {
	l.bytes += bytes
	l.recent += bytes
}

// allowLag chooses the logs whose index files this checkpoint may skip: those that lag least, up to indexLagMax in
// total. Busy logs thus take turns. If all wrote their files at once, flush rounds would wait behind thousands of
// disk requests.
func (b batch) allowLag(d *Dir) {
	type lagging struct {
		state *logState
		bytes int64
	}
	busy := make([]lagging, 0, len(b))
	d.mu.Lock()
	for _, s := range b {
		if s.lag.recent > 0 { // otherwise the log is idle, or in page-cache mode, whose appends are not counted
			busy = append(busy, lagging{s, s.lag.bytes})
		}
		s.lag = indexLag{bytes: s.lag.bytes}
	}
	d.mu.Unlock()
	slices.SortStableFunc(busy, func(x, y lagging) int { return cmp.Compare(x.bytes, y.bytes) })
	d.mu.Lock()
	defer d.mu.Unlock()
	room := cmp.Or(d.o.indexLagMax, indexLagMax)
	for _, l := range busy {
		room -= l.bytes
		l.state.lag.allowed = room >= 0
	}
}

// recountReread sets Dir.reread to the lag of the logs that this checkpoint leaves out. A load that keeps filling
// the journal then needs no further checkpoints to bound what a start reads.
func (b batch) recountReread(d *Dir) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var others int64
	for _, s := range d.mu.logs {
		others += s.lag.bytes
	}
	for _, s := range b {
		if d.mu.logs[s.log] == s {
			others -= s.lag.bytes
		}
	}
	d.reread.Store(others)
}
