package coord

import (
	"context"
	"slices"

	"holdfast/internal/config"
	"holdfast/internal/storage/permit"
)

// expire deletes the offsets that are due, in every partition that is led here.
func (c *Coordinator) expire(ctx context.Context) {
	if !slices.ContainsFunc(c.Shards(), func(s *shard) bool { return s != nil }) {
		return
	}
	var confirmed permit.Confirmed
	now, err := c.o.Broker.Confirmer().Now()
	if err == nil {
		confirmed, err = c.o.Broker.Confirmer().Confirm(ctx, now)
	}
	if err != nil {
		if ctx.Err() == nil {
			c.o.Log.Warn("no offsets expire until the next check", "error", err)
		}
		return
	}
	for _, s := range c.Shards() {
		if s != nil {
			s.expire(confirmed)
		}
	}
}

// expire begins a sweep. Until the first one nothing expires, and later ticks delete no more than was due at its time.
func (s *shard) expire(confirmed permit.Confirmed) {
	at, err := confirmed.Time()
	retention := s.c.o.Broker.Settings().OffsetsRetention
	if err != nil || retention == config.Unbounded { // then not even those go that were committed with a retention of their own
		return
	}
	s.mu.Lock()
	defer s.unlock()
	if s.mu.state != active {
		return
	}
	s.mu.confirmed = at
	now := s.timeLocked()
	s.doLocked(s.mu.machine.Expire(now, retention))
}
