package probe

import (
	"log/slog"
	"sync"
	"time"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/probe/stall"
)

const (
	// Late is a delay at which the disk hangs, unless other writes end.
	Late = stall.Limit
	// every is the time from the beginning of one probe to the next.
	every = time.Second
	// rateTicks is over how many ticks bytes per second are averaged.
	rateTicks = 12
)

// Options are what a Probe is made of. All fields are set.
type Options struct {
	Env env.Env
	Dir *datadir.Dir
	Log *slog.Logger
	// Wanted reports whether there are other brokers. One that is alone lets its disk rest. It never waits.
	Wanted func() bool
}

// Reading is how a disk is.
type Reading struct {
	// Delay is the time of the last probe, or the age of the present one if that is more.
	Delay time.Duration
	// Rate is how many bytes the disk reads and writes in a second.
	Rate int64
	// Hangs is for how long it has hung; 0: it does not.
	Hangs time.Duration
	// Err is why the last probe has failed.
	Err error
}

// Probe watches the disk of one data directory.
type Probe struct {
	o      Options
	device func() vfs.Traffic
	// The sampler's own.
	watch stall.Watch
	past  []moment // the last rateTicks, the oldest first

	mu struct {
		sync.Mutex
		lane    stall.Lane
		took    time.Duration
		err     error
		reading Reading
		hung    chan struct{}
	}
}

// moment is what had been counted at a tick.
type moment struct {
	own    datadir.Activity
	device vfs.Traffic
}

// New makes a Probe that does nothing yet.
func New(o Options) *Probe {
	p := &Probe{o: o, device: vfs.Meter(o.Env.FS, o.Dir.Path())}
	p.mu.hung = make(chan struct{})
	return p
}

// Reading is that of the last tick. It never waits.
func (p *Probe) Reading() Reading {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.reading
}

// Hung is closed as soon as the disk hangs, and is closed already while it does.
func (p *Probe) Hung() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.hung
}

// measure times one write.
func (p *Probe) measure(f *file) time.Duration {
	p.mu.Lock()
	p.mu.lane.Busy = true
	p.mu.Unlock()
	began := p.o.Env.Clock.Now()
	err := f.write()
	took := p.o.Env.Clock.Since(began)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.lane = stall.Lane{Count: p.mu.lane.Count + 1}
	p.mu.took, p.mu.err = took, err
	return took
}

// sample makes the reading of a tick, and returns it with the one before.
func (p *Probe) sample() (was, is Reading) {
	now := moment{p.o.Dir.Activity(), p.device()}
	p.past = append(p.past[max(0, len(p.past)-rateTicks):], now)
	first, wanted := p.past[0], p.o.Wanted()
	p.mu.Lock()
	defer p.mu.Unlock()
	probed := wanted && p.mu.err == nil
	p.watch.Observe(stall.Sample{Probed: probed, Probe: p.mu.lane, Round: now.own.Round, Bulk: now.own.Bulk,
		Progress: now.own.Syncs, Written: now.device.Written})
	took := p.mu.took
	if !probed {
		took = (now.own.InRounds - first.own.InRounds) / time.Duration(max(1, now.own.Round.Count-first.own.Round.Count))
	}
	moved := max(now.own.Bytes-first.own.Bytes, now.device.Sum()-first.device.Sum())
	was = p.mu.reading
	is = Reading{Delay: max(took, p.watch.Age(probed)), Rate: moved / int64(rateTicks*stall.Tick/time.Second),
		Hangs: p.watch.Hangs(), Err: p.mu.err}
	p.mu.reading = is
	switch {
	case was.Hangs == 0 && is.Hangs > 0:
		close(p.mu.hung)
	case was.Hangs > 0 && is.Hangs == 0:
		p.mu.hung = make(chan struct{})
	}
	return was, is
}
