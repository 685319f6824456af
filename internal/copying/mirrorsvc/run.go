package mirrorsvc

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
)

// unlinkedPause is the pause of the Run loop while there is no link. It can be long, because creating a link
// changes the metadata, which wakes the loop.
const unlinkedPause = time.Minute

// Run copies the mirrors of all links until ctx ends.
func (s *Service) Run(ctx context.Context) {
	var group sync.WaitGroup
	defer s.closeSources()
	defer group.Wait()
	for pause := time.Duration(0); clock.Wait(ctx, s.o.Clock, pause, s.changed); {
		image := s.o.Quorum.Image()
		pause = unlinkedPause
		for _, c := range s.follow(ctx, &group, image) {
			c.follow(image)
			pause = maintenanceEvery
		}
	}
}

// follow starts and stops goroutines so that each link has a copier and, on the active controller, a
// linkController. It returns the copiers.
func (s *Service) follow(ctx context.Context, group *sync.WaitGroup, image *meta.Image) (copiers []*copier) {
	var links []string
	for l := range image.Links() {
		links = append(links, l.Name)
	}
	keeps := len(links) > 0 && s.o.Quorum.Describe().Leader == s.o.Self
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, c := range s.copiers {
		if image.Link(name) == nil {
			c.stop()
			delete(s.copiers, name)
		}
	}
	for name, k := range s.controllers {
		if image.Link(name) == nil || !keeps {
			k.stop()
			delete(s.controllers, name)
		}
	}
	for _, name := range links {
		if s.copiers[name] == nil {
			s.copiers[name] = s.startCopier(ctx, group, name)
		}
		// A restore needs no linkController, because its restore point never changes.
		if copiers = append(copiers, s.copiers[name]); !keeps || meta.IsRestoreLink(name) {
			continue
		}
		if s.controllers[name] == nil {
			s.controllers[name] = s.startLinkController(ctx, group, name)
		}
		s.controllers[name].updatePattern(image.Link(name))
		s.controllers[name].notePromotions(image)
	}
	return copiers
}

func (s *Service) startCopier(ctx context.Context, group *sync.WaitGroup, name string) *copier {
	c := newCopier(s, name)
	ctx, c.stop = context.WithCancel(ctx)
	c.start = func(l *sourceFetcher) { group.Go(func() { l.run(ctx) }) }
	group.Go(func() {
		for clock.Wait(ctx, s.o.Clock, c.route(ctx), c.wakeRouter) {
		}
	})
	group.Go(func() {
		for clock.Wait(ctx, s.o.Clock, c.maintenanceInterval(), nil) {
			c.meter.note(s.o.Clock.Now())
			c.confirmPolicies()
			c.reportDiverged(ctx)
			c.trim(ctx)
		}
	})
	return c
}

func (s *Service) startLinkController(ctx context.Context, group *sync.WaitGroup, name string) *linkController {
	k := newLinkController(s, name)
	ctx, k.stop = context.WithCancel(ctx)
	group.Go(func() {
		for clock.Wait(ctx, s.o.Clock, k.poll(ctx), k.changed) {
		}
	})
	group.Go(func() {
		for clock.Wait(ctx, s.o.Clock, k.schemas.work(ctx), k.schemas.wanted) {
		}
	})
	return k
}

// startTailSearch looks for the replica's last record in the store. The search also ends when the broker stops reading
// the store.
func (r *replica) startTailSearch(c clock.Clock) *tailSearch {
	s := &tailSearch{of: r.tail, done: make(chan struct{})}
	go func() {
		defer close(s.done)
		ctx, cancel := clock.Within(context.Background(), c, tailSearchTimeout)
		defer cancel()
		s.last, s.batch, s.err = lastEvicted(ctx, r.p)
	}()
	return s
}
