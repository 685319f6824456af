package coord

import (
	"context"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/permit"
)

// expire deletes the offsets that are due, in every partition that is led here.
func (c *Coordinator) expire(ctx context.Context) {
	if len(c.host.Shards()) == 0 {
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
	for _, s := range c.host.Shards() {
		s.Tell(func(m *groups, now kafka.Timestamp) group.Effects { return m.expire(now, confirmed) })
	}
}

// expire begins a sweep. Until the first one nothing expires, and later ticks delete no more than was due at its time.
func (m *groups) expire(now kafka.Timestamp, confirmed permit.Confirmed) group.Effects {
	at, err := confirmed.Time()
	retention := m.c.settings().OffsetsRetention
	if err != nil || retention == config.Unbounded { // then not even those go that were committed with a retention of their own
		return group.Effects{}
	}
	m.confirmed = at
	m.At(m.moment)
	return m.Expire(now, retention)
}
