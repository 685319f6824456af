package diskstallsvc

import (
	"log/slog"
	"sync"
	"time"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/diskstall"
)

const (
	// Late is the probe delay at which the disk counts as hung, unless other writes are completing.
	Late = diskstall.Limit
	// probeInterval is the time from the start of one probe write to the start of the next.
	probeInterval = time.Second
	// rateTicks is the number of sampling ticks over which the disk's throughput is averaged.
	rateTicks = 12
)

// Options holds the dependencies of a Probe. All fields are required.
type Options struct {
	Env env.Env
	Dir *datadir.Dir
	Log *slog.Logger
	// Wanted reports whether the cluster has other brokers. A single broker does not probe, so that its disk can
	// stay idle. The function must not block.
	Wanted func() bool
}

// Reading is the measured state of a disk.
type Reading struct {
	// Delay is the duration of the last probe write, or the age of the running probe write if that is longer.
	Delay time.Duration
	// Rate is the disk's throughput of reads and writes in bytes per second.
	Rate int64
	// Hangs is how long the disk has been hung, or 0 if it is not hung.
	Hangs time.Duration
	// Stalls is the number of recent stalls; see diskstall.Stalls.
	Stalls int
	// Err is the error of the last probe write, or nil.
	Err error
}

// Probe monitors the disk of one data directory for latency and hangs.
type Probe struct {
	o      Options
	device func() vfs.Traffic
	// Only the sampling goroutine uses the next three fields.
	watch  diskstall.Detector
	stalls diskstall.Stalls
	past   []tickCounters // the counters of the last rateTicks ticks, oldest first

	mu struct {
		sync.Mutex
		lane    diskstall.WriteQueue
		took    time.Duration
		err     error
		reading Reading
		hung    chan struct{}
	}
}

// tickCounters holds the I/O counters of the data directory and of its device at one sampling tick.
type tickCounters struct {
	own    datadir.Activity
	device vfs.Traffic
}

// New returns a Probe, which stays idle until Run is called.
func New(o Options) *Probe {
	p := &Probe{o: o, device: vfs.Meter(o.Env.FS, o.Dir.Path())}
	p.mu.hung = make(chan struct{})
	return p
}

// Reading returns the disk's state as of the last sampling tick. It never waits for the disk.
func (p *Probe) Reading() Reading {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.reading
}

// Hung returns a channel that is closed as soon as the disk hangs. While the disk is hung, the returned channel is
// already closed.
func (p *Probe) Hung() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.hung
}

// measure performs one probe write, records the result, and returns its duration.
func (p *Probe) measure(f *file) time.Duration {
	p.mu.Lock()
	p.mu.lane.Busy = true
	p.mu.Unlock()
	began := p.o.Env.Clock.Now()
	err := f.write()
	took := p.o.Env.Clock.Since(began)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.lane = diskstall.WriteQueue{Count: p.mu.lane.Count + 1}
	p.mu.took, p.mu.err = took, err
	return took
}

// sample computes the Reading for the current tick, and returns both the previous and the new Reading.
func (p *Probe) sample() (was, is Reading) {
	now := tickCounters{p.o.Dir.Activity(), p.device()}
	p.past = append(p.past[max(0, len(p.past)-rateTicks):], now)
	first, wanted := p.past[0], p.o.Wanted()
	p.mu.Lock()
	defer p.mu.Unlock()
	probed := wanted && p.mu.err == nil
	p.watch.Observe(diskstall.Sample{Probed: probed, Probe: p.mu.lane, Round: now.own.Round, Bulk: now.own.Bulk,
		Progress: now.own.Syncs, Written: now.device.Written})
	took := p.mu.took
	if !probed {
		took = (now.own.InRounds - first.own.InRounds) / time.Duration(max(1, now.own.Round.Count-first.own.Round.Count))
	}
	moved := max(now.own.Bytes-first.own.Bytes, now.device.Sum()-first.device.Sum())
	was = p.mu.reading
	is = Reading{Delay: max(took, p.watch.Age(probed)), Rate: moved / int64(rateTicks*diskstall.Tick/time.Second),
		Hangs: p.watch.Hangs(), Stalls: p.stalls.Observe(now.own.Stalls), Err: p.mu.err}
	p.mu.reading = is
	switch {
	case was.Hangs == 0 && is.Hangs > 0:
		close(p.mu.hung)
	case was.Hangs > 0 && is.Hangs == 0:
		p.mu.hung = make(chan struct{})
	}
	return was, is
}
