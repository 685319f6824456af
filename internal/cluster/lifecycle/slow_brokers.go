package lifecycle

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/lifecycle/slowbroker"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// evaluationsPerSecond is how often the controller evaluates the brokers' latency reports. It is frequent because a
// broker that is shutting down may be waiting for the result.
const evaluationsPerSecond = 4

// SlowBrokerMonitor sends this broker's disk and network latency to the controller in heartbeats. On the active
// controller, it also demotes slow brokers and promotes them again.
type SlowBrokerMonitor struct {
	l        *Lifecycle
	nearest  roundTripMeter
	stopping atomic.Bool
	hanging  sync.Map // hanging maps a kafka.BrokerID to the time at which that broker last reported a hung disk.
	mu       struct {
		sync.Mutex
		judge slowbroker.Detector
	}
}

// RoundTrip returns the round-trip time to the nearest other broker, or 0 if no broker has replied.
func (d *SlowBrokerMonitor) RoundTrip() time.Duration {
	return time.Duration(d.nearest.roundTrip.Load())
}

// Stopping notifies the controller that this broker is about to shut down, so that a demoted broker is allowed back
// into the ISRs.
func (d *SlowBrokerMonitor) Stopping() {
	d.stopping.Store(true)
	clock.Signal(d.l.kick)
}

// DiskHangs reports whether the broker `id` has reported a hung disk in the last few seconds. Unlike a frozen
// process, such a broker still replies to requests.
func (d *SlowBrokerMonitor) DiskHangs(id kafka.BrokerID) bool {
	at, reported := d.hanging.Load(id)
	return reported && d.l.o.Env.Clock.Since(at.(time.Time)) < 3*roundTripInterval
}

// Findings returns the brokers that are slow but not demoted. The list is empty except on the active controller.
func (d *SlowBrokerMonitor) Findings() (list []slowbroker.Finding) {
	d.with(func(j *slowbroker.Detector, m slowbroker.Input) { list = j.Findings(m) })
	return list
}

// with calls f with the slow broker detector while holding the lock. f must not block.
func (d *SlowBrokerMonitor) with(f func(*slowbroker.Detector, slowbroker.Input)) {
	o := &d.l.o
	s := o.Settings()
	m := slowbroker.Input{Image: o.Quorum.Image(), Now: o.Env.Clock.Now(), Limit: s.SlowBroker, MaxReportAge: Mute(s.HeartbeatInterval)}
	d.mu.Lock()
	defer d.mu.Unlock()
	f(&d.mu.judge, m)
}

// fillRequest adds this broker's disk latency, disk throughput, round-trip time and shutdown flag to a heartbeat
// request.
func (d *SlowBrokerMonitor) fillRequest(q *wire.ReportHeartbeatRequest) {
	disk := d.l.o.Disk()
	q.DiskMicros, q.LinkMicros = disk.Delay.Microseconds(), d.RoundTrip().Microseconds()
	q.DiskRate, q.Stopping = disk.Rate, d.stopping.Load()
}

// recordReport passes the latencies in a received heartbeat to the slow broker detector. It skips a heartbeat
// without latencies, and a broker with a hung disk, which is fenced instead of demoted.
func (d *SlowBrokerMonitor) recordReport(q *wire.ReportHeartbeatRequest) {
	if q.WantFence {
		d.hanging.Store(kafka.BrokerID(q.BrokerID), d.l.o.Env.Clock.Now())
	}
	if q.DiskMicros < 0 || q.WantFence {
		return
	}
	d.with(func(j *slowbroker.Detector, m slowbroker.Input) {
		j.AddReport(kafka.BrokerID(q.BrokerID), slowbroker.Report{Epoch: kafka.BrokerEpoch(q.BrokerEpoch), At: m.Now, Rate: q.DiskRate,
			Disk: time.Duration(q.DiskMicros) * time.Microsecond, Link: time.Duration(q.LinkMicros) * time.Microsecond,
			Leaving: q.Stopping || q.DiskFull})
	})
}

func (d *SlowBrokerMonitor) run(ctx context.Context) {
	for round := 0; d.l.pause(ctx, time.Second/evaluationsPerSecond, nil); round++ {
		if !d.l.sessions.leads() {
			d.reset()
			d.l.pauseAsController(ctx, 0)
			d.reset() // Discard the reports that arrived while this node was not the active controller.
			continue
		}
		d.l.Detours.act(ctx)
		cutOff := d.l.Detours.cutOff()
		var next controller.Command
		d.with(func(j *slowbroker.Detector, m slowbroker.Input) {
			if round%evaluationsPerSecond == 0 {
				m.CutOff = cutOff
				j.Tick(m)
			}
			next = j.Next(m)
		})
		if next != nil {
			d.submit(ctx, next)
		}
	}
}

func (d *SlowBrokerMonitor) reset() {
	d.l.Detours.reset()
	d.with(func(j *slowbroker.Detector, _ slowbroker.Input) { *j = slowbroker.Detector{} })
}

func (d *SlowBrokerMonitor) submit(ctx context.Context, command controller.Command) {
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
		d.l.o.Log.Info("broker is no longer demoted", "broker", c.Broker)
	}
}
