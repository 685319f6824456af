package restorer

import (
	"context"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
)

// lookEvery is how often the controller asks whether a restore is through.
const lookEvery = 250 * time.Millisecond

// Run ends the restores that are through, while this is the active controller, until ctx ends.
func (s *Service) Run(ctx context.Context) {
	for rest := time.Second; clock.Wait(ctx, s.o.Clock, rest, nil); {
		began := s.o.Clock.Now()
		endings, stalled := map[int64]*ending{}, map[int64]*objects.Error{}
		for _, r := range s.o.Quorum.Image().Restores() {
			if !r.IsRunning() || s.o.Quorum.Describe().Leader != s.o.Self {
				continue
			}
			if endings[r.Number] = s.endings[r.Number]; endings[r.Number] == nil {
				endings[r.Number] = &ending{s: s}
			}
			if err := endings[r.Number].look(ctx, r); err != nil {
				stalled[r.Number] = objects.ErrorOf(err)
			}
		}
		s.mu.Lock()
		s.endings, s.stalled = endings, stalled
		s.mu.Unlock()
		if rest = time.Second; len(endings) > 0 && len(stalled) == 0 {
			rest = lookEvery + 10*s.o.Clock.Since(began) // a look at 10,000 partitions is work
		}
	}
}
