package cleaner

import (
	"context"
	"time"

	"holdfast/internal/platform/clock"
)

// A round works for turnMin at least before it gives way, and then waits as long as it has worked, but at
// most pauseMax: so it keeps half of a processor, and waits for the disk or the throttle are not doubled.
const (
	turnMin  = time.Millisecond
	pauseMax = 4 * time.Millisecond
)

// turns lets a round pause while records are written. Without pauses, requests wait for a processor.
type turns struct {
	clock    clock.Clock
	appended func() int64
	seen     int64
	began    time.Time
}

func (t *turns) giveWay(ctx context.Context) {
	worked := t.clock.Since(t.began)
	if worked < turnMin {
		return
	}
	if now := t.appended(); now != t.seen {
		t.seen = now
		clock.Wait(ctx, t.clock, min(worked, pauseMax), nil)
	}
	t.began = t.clock.Now()
}
