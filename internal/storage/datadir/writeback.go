package datadir

import "holdfast/internal/platform/clock"

// writebackEvery is how much of a log goes through the journal before the disk is
// told to begin with it in the segment. Left to the next checkpoint, tens of
// megabytes went at once, and every journal write on that disk stood behind them:
// with three brokers on one disk and 10,000 records of 1 KiB a second the p99 of an
// acknowledgement was 100 ms, and is 25 ms with this.
const writebackEvery = 256 << 10

// sendLocked counts bytes of a log that went through the journal.
func (d *Dir) sendLocked(s *logState, bytes int64) {
	if s.unsent += bytes; s.unsent < writebackEvery || s.listed || d.o.Stepped {
		return
	}
	s.listed = true
	d.mu.unsent = append(d.mu.unsent, s)
	clock.Signal(d.send)
}

// runWriteback is the goroutine that tells the disk to begin. It may wait for the
// disk, which flush rounds must not do for the sake of a hint.
func (d *Dir) runWriteback() {
	for {
		select {
		case <-d.ctx.Done():
			return
		case <-d.send:
		}
		d.mu.Lock()
		states := d.mu.unsent
		d.mu.unsent = nil
		for _, s := range states {
			s.unsent, s.listed = 0, false
		}
		d.mu.Unlock()
		for _, s := range states {
			s.log.StartWriteback()
		}
	}
}
