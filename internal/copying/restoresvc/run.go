package restoresvc

import (
	"context"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
)

// The controller checks every pollInterval whether a restore is complete. Each check visits all partitions being
// restored, so the interval is at least pollPerPartition times their number.
const (
	pollInterval     = 250 * time.Millisecond
	pollPerPartition = time.Millisecond
)

// Run finishes completed restores whenever this process is the active controller. It returns when ctx ends.
func (s *Service) Run(ctx context.Context) {
	for rest := time.Second; clock.Wait(ctx, s.o.Clock, clock.ToNext(s.o.Clock, rest), nil); {
		partitions := 0
		endings, stalled := map[int64]*restoreWatcher{}, map[int64]*objects.Error{}
		for _, r := range s.o.Quorum.Image().Restores() {
			if !r.IsRunning() || s.o.Quorum.Describe().Leader != s.o.Self {
				continue
			}
			if endings[r.Number] = s.watchers[r.Number]; endings[r.Number] == nil {
				endings[r.Number] = &restoreWatcher{s: s}
			}
			if err := endings[r.Number].poll(ctx, r); err != nil {
				stalled[r.Number] = objects.ErrorOf(err)
			}
			for _, t := range topicsOf(s.o.Quorum.Image(), r) {
				partitions += len(t.Partitions)
			}
		}
		s.mu.Lock()
		s.watchers, s.stalled = endings, stalled
		s.mu.Unlock()
		if rest = time.Second; len(endings) > 0 && len(stalled) == 0 {
			rest = max(pollInterval, time.Duration(partitions)*pollPerPartition)
		}
	}
}
