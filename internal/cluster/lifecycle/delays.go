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

// judgementsPerSecond is how often the controller looks at the reports: a broker that stops waits for that.
const judgementsPerSecond = 4

// Delays carries the delays of disks and links to the controller, on heartbeats, and there demotes a broker that is slow.
type Delays struct {
	l        *Lifecycle
	nearest  nearest
	stopping atomic.Bool
	hanging  sync.Map // kafka.BrokerID to when it last said that its disk hangs
	mu       struct {
		sync.Mutex
		judge slow.Judge
	}
}

// RoundTrip is that to the nearest other broker; 0: none has answered.
func (d *Delays) RoundTrip() time.Duration { return time.Duration(d.nearest.roundTrip.Load()) }

// Stopping tells the controller that this broker will not stay, so that a demoted one is let back into the ISRs.
func (d *Delays) Stopping() {
	d.stopping.Store(true)
	clock.Signal(d.l.kick)
}

// Hangs reports whether another member has said a moment ago that its disk does. Unlike one that is frozen, it answers questions.
func (d *Delays) Hangs(id kafka.BrokerID) bool {
	at, said := d.hanging.Load(id)
	return said && d.l.o.Env.Clock.Since(at.(time.Time)) < 3*linkEvery
}

// Findings are the brokers that are slow and not demoted. Only the active controller knows of any.
func (d *Delays) Findings() (list []slow.Finding) {
	d.with(func(j *slow.Judge, m slow.Moment) { list = j.Findings(m) })
	return list
}

// with calls f, which does not wait, under the lock.
func (d *Delays) with(f func(*slow.Judge, slow.Moment)) {
	o := &d.l.o
	s := o.Settings()
	m := slow.Moment{Image: o.Quorum.Image(), Now: o.Env.Clock.Now(), Limit: s.SlowBroker, Fresh: Mute(s.HeartbeatInterval)}
	d.mu.Lock()
	defer d.mu.Unlock()
	f(&d.mu.judge, m)
}

// tell puts this broker's report into a heartbeat.
func (d *Delays) tell(q *wire.ReportHeartbeatRequest) {
	disk := d.l.o.Disk()
	q.DiskMicros, q.LinkMicros = disk.Delay.Microseconds(), d.RoundTrip().Microseconds()
	q.DiskRate, q.Stopping = disk.Rate, d.stopping.Load()
}

// hear is the controller's part. A broker of an older version tells nothing, and one that hangs is fenced instead.
func (d *Delays) hear(q *wire.ReportHeartbeatRequest) {
	if q.WantFence {
		d.hanging.Store(kafka.BrokerID(q.BrokerID), d.l.o.Env.Clock.Now())
	}
	if q.DiskMicros < 0 || q.WantFence {
		return
	}
	d.with(func(j *slow.Judge, m slow.Moment) {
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
			d.forget() // heartbeats come to others than the controller, too
			continue
		}
		d.l.Detours.act(ctx)
		cutOff := d.l.Detours.cutOff()
		var next controller.Command
		d.with(func(j *slow.Judge, m slow.Moment) {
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
	d.with(func(j *slow.Judge, _ slow.Moment) { *j = slow.Judge{} })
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
