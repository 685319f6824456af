package testbed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
)

const (
	dataDir = "/data"
	// diskBytes is the size of a disk. Only what is written takes memory.
	diskBytes = 1 << 30
)

// machine is what one broker runs on.
type machine struct {
	bed    *Testbed
	id     kafka.BrokerID
	secret auth.Secret
	time   steppedClock // stands while the process is frozen
	disk   *vfs.Mem
	starts uint64
	// answers is closed when the condition of the disk changes.
	answers chan struct{}
	// process is nil when there is none; seen.State says why.
	process *process
	seen    Broker
	// peeked is where the log ended when seen.Records were read.
	peeked logEnd
}

// process is one life of a broker.
type process struct {
	gate   *gate
	cancel context.CancelFunc
	node   atomic.Pointer[node.Node] // nil while it starts
	failed atomic.Pointer[error]     // why it has ended by itself
}

func newMachine(bed *Testbed, id kafka.BrokerID, secret auth.Secret) *machine {
	m := &machine{bed: bed, id: id, secret: secret, time: steppedClock{clock.NewSim(bed.began)}, disk: vfs.NewMem(uint64(id))}
	m.seen = Broker{ID: id}
	m.disk.SetCapacity(diskBytes)
	m.setDisk(Sound)
	return m
}

// catchUp moves the machine's clock. After a freeze it jumps, as a process finds it after SIGCONT.
func (m *machine) catchUp(now time.Time) {
	if m.seen.State != Frozen {
		m.time.Advance(now.Sub(m.time.Now()))
	}
}

func (m *machine) start() {
	m.bed.network.PowerOn(hostOf(m.id))
	m.starts++
	ctx, cancel := context.WithCancel(m.bed.ctx)
	p := &process{gate: &gate{net: m.bed.network.Host(hostOf(m.id))}, cancel: cancel}
	o := node.Options{DataDir: dataDir, Version: m.bed.o.Version, Secret: m.secret, Log: m.bed.output.logger(m.id, p.gate),
		Env: env.Env{Clock: m.time, FS: m.disk, Net: p.gate, Rand: env.NewSeededRand(uint64(m.id)<<32 | m.starts)}}
	m.process, m.peeked = p, logEnd{}
	m.seen.State, m.seen.Exit = Starting, ""
	m.bed.running.Go(func() {
		err := p.run(ctx, m.id, m.bed.o.Brokers, o)
		p.failed.Store(&err)
	})
}

// run returns when the broker cannot go on, or ctx has ended.
func (p *process) run(ctx context.Context, id kafka.BrokerID, settings map[string]string, o node.Options) (err error) {
	if o.Config, err = settingsOf(id, settings); err != nil {
		return err
	}
	n, err := node.Start(ctx, o)
	if err != nil {
		return err
	}
	p.node.Store(n)
	select {
	case <-n.Done():
	case <-ctx.Done():
	}
	err = errors.Join(n.Err(), ctx.Err())
	p.cancel()
	_ = n.Stop(ctx) // only its goroutines are left to end
	return err
}

// settingsOf are the defaults, where the brokers are, and some more.
func settingsOf(id kafka.BrokerID, more map[string]string) (*config.Broker, error) {
	var all []string
	for other := kafka.BrokerID(1); other <= Brokers; other++ {
		all = append(all, addressOf(other))
	}
	flags := []config.Setting{
		{Key: "node.id", Value: fmt.Sprint(id), Origin: "lab"},
		{Key: "listeners", Value: "PLAINTEXT://" + addressOf(id), Origin: "lab"},
		{Key: "bootstrap", Value: strings.Join(all, ","), Origin: "lab"},
		{Key: "admin.listen", Origin: "lab"},
	}
	for key, value := range more {
		flags = append(flags, config.Setting{Key: key, Value: value, Origin: "lab"})
	}
	c, _, err := config.Load(config.Sources{Hostname: hostOf(id), Flags: flags})
	return c, err
}

func (m *machine) freeze() {
	m.process.gate.shut()
	m.seen.State = Frozen
}

func (m *machine) thaw() {
	m.seen.State = Starting // until the next look
	m.catchUp(m.bed.time.Now())
	m.process.gate.open()
}

// kill is kill -9: the page cache stays, and the other ends of connections are told.
func (m *machine) kill() {
	m.end(Killed, func() {
		m.disk = m.disk.Kill()
		m.bed.network.Kill(hostOf(m.id))
	})
}

// powerOff takes all that was not synced, and tells nobody.
func (m *machine) powerOff() {
	m.end(Off, func() {
		m.disk = m.disk.CrashWith(vfs.CrashOptions{Seed: m.starts, Kind: vfs.CrashDrop})
		m.bed.network.PowerOff(hostOf(m.id))
	})
	m.seen.End = min(m.seen.End, m.seen.Durable)
	m.seen.Records = slices.DeleteFunc(slices.Clone(m.seen.Records), func(c Cell) bool { return c.Offset >= m.seen.End })
}

// end stops the process before it takes its disk and its connections, so that it has no last word.
func (m *machine) end(state State, take func()) {
	if p := m.process; p != nil {
		p.gate.shut()
		defer p.cancel()
		defer p.gate.end()
	}
	take()
	m.process = nil
	m.seen.State, m.seen.Role, m.seen.Waiting = state, NoRole, 0
}

// fill leaves no byte free, or frees the disk again.
func (m *machine) fill(full bool) {
	m.seen.Full = full
	if full {
		m.disk.SetCapacity(1)
	} else {
		m.disk.SetCapacity(diskBytes)
	}
}
