package repair

import "context"

// RunScrub verifies a portion of the closed segments every second and repairs the corruption that is found, until
// ctx ends.
func (b *Repairer) RunScrub(ctx context.Context) {
	s := newScrub(b)
	t := b.o.Env.Clock.NewTimer(scrubEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			s.checkFilesBeforeStop()
			s.store()
			return
		case <-t.C():
			s.tick(ctx)
			t.Reset(scrubEvery)
		case <-b.repairs.kick:
			s.mendAll(ctx)
		}
	}
}
