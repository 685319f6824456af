package groupsvc

import (
	"context"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/permit"
)

// expire deletes the expired committed offsets in every partition of __consumer_offsets that this broker leads.
// Nothing expires unless the controller confirms the time and the settings first.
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
		s.Command(func(m *groups, now kafka.Timestamp) group.Effects { return m.expire(now, confirmed) })
	}
}

// expire starts a sweep for expired offsets, using the time that the controller has confirmed. No offset expires
// before the first such call, and later ticks delete only offsets that had expired at the confirmed time.
func (m *groups) expire(now kafka.Timestamp, confirmed permit.Confirmed) group.Effects {
	at, err := confirmed.Time()
	retention := m.c.settings().OffsetsRetention
	// With unlimited retention no offset expires, not even an offset that was committed with its own retention
	// time.
	if err != nil || retention == config.Unbounded {
		return group.Effects{}
	}
	m.confirmed = at
	m.At(m.moment)
	return m.Expire(now, retention)
}
