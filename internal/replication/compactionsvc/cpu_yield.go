package compactionsvc

import (
	"context"
	"time"

	"holdfast/internal/platform/clock"
)

// A compaction round works for at least workSliceMin, and then pauses for as long as it worked, but at most
// pauseMax. The round thus keeps half a CPU, and time spent waiting for the disk or the throttle is not doubled.
const (
	workSliceMin = time.Millisecond
	pauseMax     = 4 * time.Millisecond
)

// cpuYielder pauses a compaction round regularly while records are being appended. Without the pauses, client
// requests would wait for a CPU.
type cpuYielder struct {
	clock    clock.Clock
	appended func() int64
	seen     int64
	began    time.Time
}

func (t *cpuYielder) yield(ctx context.Context) {
	worked := t.clock.Since(t.began)
	if worked < workSliceMin {
		return
	}
	if now := t.appended(); now != t.seen {
		t.seen = now
		clock.Wait(ctx, t.clock, min(worked, pauseMax), nil)
	}
	t.began = t.clock.Now()
}
