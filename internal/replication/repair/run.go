package repair

import "context"

// RunScrub is the goroutine that reads closed segments, a little every second.
func (b *Repairer) RunScrub(ctx context.Context) {
	s := newScrub(b)
	t := b.o.Env.Clock.NewTimer(scrubEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			s.store()
			return
		case <-t.C():
			s.tick(ctx)
			t.Reset(scrubEvery)
		case <-b.mend.kick:
			s.mendAll(ctx)
		}
	}
}
