package lifecycle

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/lifecycle/slow"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// evaluationsPerSecond is how often the controller evaluates the brokers' latency reports. It is frequent because a
// broker that is shutting down may be waiting for the result.
const judgementsPerSecond = 4

// SlowBrokerMonitor sends this broker's disk and network latency to the controller in heartbeats. On the active
// controller, it also demotes slow brokers and promotes them again.
type Delays struct {
	l        *Lifecycle
	nearest  nearest
	stopping atomic.Bool
	hanging  sync.Map // hanging maps a kafka.BrokerID to the time at which that broker last reported a hung disk.
	mu       struct {
		sync.Mutex
		judge slow.Detector
	}
}

// RoundTrip returns the round-trip time to the nearest other broker, or 0 if no broker has replied.
func (d *Delays) RoundTrip() time.Duration { return time.Duration(d.nearest.roundTrip.Load()) }

// Stopping notifies the controller that this broker is about to shut down, so that a demoted broker is allowed back
// into the ISRs.
func (d *Delays) Stopping() {
	d.stopping.Store(true)
	clock.Signal(d.l.kick)
}

// DiskHangs reports whether the broker `id` has reported a hung disk in the last few seconds. Unlike a frozen
// process, such a broker still replies to requests.
func (d *Delays) Hangs(id kafka.BrokerID) bool {
	at, said := d.hanging.Load(id)
	return said && d.l.o.Env.Clock.Since(at.(time.Time)) < 3*roundTripInterval
}

// Findings returns the brokers that are slow but not demoted. The list is empty except on the active controller.
func (d *Delays) Findings() (list []slow.Finding) {
	d.with(func(j *slow.Detector, m slow.Moment) { list = j.Findings(m) })
	return list
}

// with calls f with the slow broker detector while holding the lock. f must not block.
func (d *Delays) with(f func(*slow.Detector, slow.Moment)) {
	o := &d.l.o
	s := o.Settings()
	m := slow.Moment{Image: o.Quorum.Image(), Now: o.Env.Clock.Now(), Limit: s.SlowBroker, Fresh: Mute(s.HeartbeatInterval)}
	d.mu.Lock()
	defer d.mu.Unlock()
	f(&d.mu.judge, m)
}

// fillRequest adds this broker's disk latency, disk throughput, round-trip time and shutdown flag to a heartbeat
// request.
func (d *Delays) fillRequest(q *wire.ReportHeartbeatRequest) {
	disk := d.l.o.Disk()
	q.DiskMicros, q.LinkMicros = disk.Delay.Microseconds(), d.RoundTrip().Microseconds()
	q.DiskRate, q.Stopping = disk.Rate, d.stopping.Load()
}

// recordReport passes the latencies in a received heartbeat to the slow broker detector. It skips a broker of an
// older version, which reports no latencies, and a broker with a hung disk, which is fenced instead of demoted.
func (d *Delays) hear(q *wire.ReportHeartbeatRequest) {
	if q.WantFence {
		d.hanging.Store(kafka.BrokerID(q.BrokerID), d.l.o.Env.Clock.Now())
	}
	if q.DiskMicros < 0 || q.WantFence {
		return
	}
	d.with(func(j *slow.Detector, m slow.Moment) {
		j.Hear(kafka.BrokerID(q.BrokerID), slow.Report{Epoch: kafka.BrokerEpoch(q.BrokerEpoch), At: m.Now, Rate: q.DiskRate,
			Disk: time.Duration(q.DiskMicros) * time.Microsecond, Link: time.Duration(q.LinkMicros) * time.Microsecond,
			Going: q.Stopping || q.DiskFull})
	})
}

func (d *Delays) run(ctx context.Context) {
	for look := 0; d.l.pause(ctx, time.Second/judgementsPerSecond, nil); look++ {
		if !d.l.sessions.leads() {
			d.forget()
			d.l.pauseAsController(ctx, 0)
			d.forget() // Discard the reports that arrived while this node was not the active controller.
			continue
		}
		d.l.Detours.act(ctx)
		cutOff := d.l.Detours.cutOff()
		var next controller.Command
		d.with(func(j *slow.Detector, m slow.Moment) {
			if look%judgementsPerSecond == 0 {
				m.CutOff = cutOff
				j.Second(m)
			}
			next = j.Next(m)
		})
		if next != nil {
			d.order(ctx, next)
		}
	}
}

func (d *Delays) forget() {
	d.l.Detours.forget()
	d.with(func(j *slow.Detector, _ slow.Moment) { *j = slow.Detector{} })
}

func (d *Delays) order(ctx context.Context, command controller.Command) {
	if _, done := d.l.try(ctx, "the rank of a slow broker", command); !done {
		return
	}
	switch c := command.(type) {
	case controller.DemoteBroker:
		if c.CutOff {
			d.l.o.Log.Warn("broker demoted: most others cannot reach it", "broker", c.Broker)
			return
		}
		d.l.o.Log.Warn("broker demoted: it is slow, and writes wait for it only where it is needed", "broker", c.Broker,
			"disk", c.Delays.Disk, "round_trip", c.Delays.Link, "others", c.Delays.Others)
	case controller.PromoteBroker:
		d.l.o.Log.Info("broker counts like the others again", "broker", c.Broker)
	}
}
