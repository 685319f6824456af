package trail

import (
	"log/slog"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/security/audit"
)

const (
	// waitingMax bounds the lines that wait for the disk, in bytes: those that tell of changes,
	// and as much again of others. So strangers take no room from administrators.
	waitingMax = 1 << 20
	// offAfter is for how long the log goes on when security was turned off, so that it
	// says who did that.
	offAfter = time.Minute
)

// Options are what a Trail is made of. All fields are set.
type Options struct {
	Env  env.Env
	File string
	// Bytes bounds the file with its older parts.
	Bytes int64
	// Full reports whether the disk has no space that the audit log may take.
	Full func() bool
	Log  *slog.Logger
}

// Trail is an audit log in a file. It is off until it is switched on, and safe for
// concurrent use.
type Trail struct {
	o    Options
	file file
	wake chan struct{} // there is something to write
	mu   struct {
		sync.Mutex
		on      bool
		until   time.Time // of a log that is off: when it ends
		digest  audit.Digest
		waiting []byte // whole lines
		changes int    // how many bytes of them tell of changes
		gap     int64  // events that were lost since the log said so
		stats   Stats
	}
}

// Stats say how the log is doing.
type Stats struct {
	Written int64 // lines
	Lost    int64 // events that no line tells of
	Trouble error // why the last write failed; nil: it did not
}

// New returns a log that Run writes.
func New(o Options) *Trail {
	return &Trail{o: o, file: file{fs: o.Env.FS, name: o.File, partMax: o.Bytes / parts}, wake: make(chan struct{}, 1)}
}

// Stats returns the counters.
func (t *Trail) Stats() Stats {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.stats
}

// Switch says whether there is anything to watch over. Switched off, the log ends a little
// later.
func (t *Trail) Switch(on bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.on && !on {
		t.mu.until = t.o.Env.Clock.Now().Add(offAfter)
	}
	t.mu.on = on
}

// Refused implements audit.Log.
func (t *Trail) Refused(r audit.Refusal) {
	t.take(false, func(dst []byte, now time.Time) []byte { return t.mu.digest.Refused(dst, now, r) })
}

// LoginFailed implements audit.Log.
func (t *Trail) LoginFailed(f audit.FailedLogin) {
	t.take(false, func(dst []byte, now time.Time) []byte { return t.mu.digest.LoginFailed(dst, now, f) })
}

// Changed implements audit.Log.
func (t *Trail) Changed(c audit.Change) {
	t.take(true, func(dst []byte, now time.Time) []byte { return t.mu.digest.Changed(dst, now, c) })
}

// take adds the line that an event becomes, if it becomes one.
func (t *Trail) take(change bool, appendLine func(dst []byte, now time.Time) []byte) {
	now := t.o.Env.Clock.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.mu.on && !now.Before(t.mu.until) {
		return
	}
	waiting := appendLine(t.mu.waiting, now)
	size := len(waiting) - len(t.mu.waiting)
	taken := len(t.mu.waiting) - t.mu.changes
	if change {
		taken = t.mu.changes
	}
	if size > 0 && taken+size > waitingMax {
		t.mu.gap++
		t.mu.stats.Lost++
		return
	}
	t.mu.waiting = waiting
	if change {
		t.mu.changes += size
	}
	clock.Signal(t.wake)
}
