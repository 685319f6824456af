package deletedsvc

import (
	"context"
	"time"

	"holdfast/internal/platform/clock"
)

// reportEvery is how soon a broker acts on a request that another broker has recorded.
const reportEvery = 5 * time.Second

// Run reports to the controller until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	for ctx.Err() == nil {
		w.report(ctx)
		clock.Wait(ctx, w.o.Clock, clock.ToNext(w.o.Clock, reportEvery), w.asked)
	}
}
