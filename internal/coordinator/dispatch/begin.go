package dispatch

import (
	"math"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// arrival is the moment at which a leader first hears that a queue has no state. "latest" and a time back count from it, or the
// jobs that come while the settings are being confirmed would be skipped.
type arrival struct {
	wall         kafka.Timestamp
	high, stable kafka.Offset
}

// arrivals are those of terms that have ended before their queues began. A controller that comes back begins a new leader epoch.
type arrivals struct {
	of    map[partitionKey]*arrival
	until kafka.Timestamp // they are forgotten together
}

// arrivalsLinger is how long arrivals wait for the next term, in milliseconds.
const arrivalsLinger = 60_000

func (a *arrivals) keep(now kafka.Timestamp, key partitionKey, x *arrival) {
	if now > a.until {
		a.of = map[partitionKey]*arrival{}
	}
	if len(a.of) < partitionsMax {
		a.of[key], a.until = x, now+arrivalsLinger
	}
}

// take returns nil if there is none.
func (a *arrivals) take(now kafka.Timestamp, key partitionKey) *arrival {
	if now > a.until {
		a.of = nil
	}
	x := a.of[key]
	delete(a.of, key)
	return x
}

// beginQueue has a first offset proposed for a queue that has no state yet.
func (t *term) beginQueue() {
	d := t.of.d
	if t.arrival == nil {
		o := t.part.Offsets()
		t.arrival = &arrival{wall: d.o.Wall(), high: o.HighWatermark, stable: o.LastStable}
		if o.HighWatermark < o.EpochStart { // a new leader does not know the end yet
			t.arrival.high, t.arrival.stable = math.MaxInt64, math.MaxInt64
		}
	}
	t.whenConfirmed(&t.store, func(kafka.Timestamp) {
		d.outbox.proposals = append(d.outbox.proposals, t)
		d.poke()
	})
}

// proposal finds where the queue begins.
func (t *term) proposal() *Errand {
	settings, named, arrived := *t.settings(), t.part.Config().Groups.Has(t.of.group.name), *t.arrival
	return &Errand{Prepare: func() wire.Request {
		start, err := t.beginning(&settings, named, arrived)
		t.afterReading(func(now kafka.Timestamp) {
			if err != nil {
				t.store.failed(now, kafka.ErrOffsetNotAvailable, "its first offset cannot be looked up: "+err.Error())
				return
			}
			t.lease.Propose(start)
			t.store.busy = false
		})
		return nil
	}}
}

// beginning is the log start for a group that retention waits for: with "latest" it would release records that it has not read.
func (t *term) beginning(s *config.ShareGroup, named bool, arrived arrival) (kafka.Offset, error) {
	times := []kafka.Timestamp{kafka.TimestampLatest}
	switch {
	case named || s.Reset.Earliest:
		times[0] = kafka.TimestampEarliest
	case s.Reset.Back > 0: // the end first: a record may come between the two
		times = append(times, max(0, arrived.wall-millis(s.Reset.Back)))
	}
	start := kafka.NoOffset
	for _, ts := range times {
		at, found, err := t.part.LookUp(ts, t.lease.Epoch(), s.ReadCommitted)
		if err != nil {
			return 0, err
		}
		if found {
			start = at.Offset
		}
	}
	if s.ReadCommitted {
		return min(start, arrived.stable), nil
	}
	return min(start, arrived.high), nil
}
