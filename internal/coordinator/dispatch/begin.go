package dispatch

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/queue"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// arrivals are those of terms that have ended before their queues began. A controller that comes back begins a new leader epoch.
type arrivals struct {
	of    map[partitionKey]*queue.Arrival
	until kafka.Timestamp // they are forgotten together
}

// arrivalsLinger is how long arrivals wait for the next term, in milliseconds.
const arrivalsLinger = 60_000

func (a *arrivals) keep(now kafka.Timestamp, key partitionKey, x *queue.Arrival) {
	if now > a.until {
		a.of = map[partitionKey]*queue.Arrival{}
	}
	if len(a.of) < partitionsMax {
		a.of[key], a.until = x, now+arrivalsLinger
	}
}

// take returns nil if there is none.
func (a *arrivals) take(now kafka.Timestamp, key partitionKey) *queue.Arrival {
	if now > a.until {
		a.of = nil
	}
	x := a.of[key]
	delete(a.of, key)
	return x
}

// arrive notes the end of the log for a queue that has no state yet. It is stored first, for a leader that may follow.
func (t *term) arrive() {
	d := t.of.d
	if t.arrival == nil {
		o := t.part.Offsets()
		t.arrival = &queue.Arrival{Wall: d.o.Wall(), High: o.HighWatermark, Stable: o.LastStable}
		if o.HighWatermark < o.EpochStart { // a new leader does not know yet that all of its log is committed
			t.arrival.High, t.arrival.Stable = o.EpochStart, o.EpochStart
		}
	}
	if d.o.Image().FeatureLevel() < meta.LevelPauses {
		t.beginQueue()
		return
	}
	t.lease.Arrive(*t.arrival)
	t.store = chore{}
}

// arrived takes the arrival that is stored.
func (t *term) arrived(now kafka.Timestamp, stored []byte) {
	a, err := queue.DecodeArrival(stored)
	if err != nil {
		t.store.failed(now, kafka.ErrCorruptMessage, err.Error())
		return
	}
	t.arrival = &a
	t.beginQueue()
}

// beginQueue has a first offset proposed.
func (t *term) beginQueue() {
	d := t.of.d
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
func (t *term) beginning(s *config.ShareGroup, named bool, arrived queue.Arrival) (kafka.Offset, error) {
	times := []kafka.Timestamp{kafka.TimestampLatest}
	switch {
	case named || s.Reset.Earliest:
		times[0] = kafka.TimestampEarliest
	case s.Reset.Back > 0: // the end first: a record may come between the two
		times = append(times, max(0, arrived.Wall-millis(s.Reset.Back)))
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
		return min(start, arrived.Stable), nil
	}
	return min(start, arrived.High), nil
}
