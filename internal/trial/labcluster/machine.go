package labcluster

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
	// diskBytes is the capacity of a simulated disk. Only written data uses memory.
	diskBytes = 1 << 30
)

// machine is the simulated host of one broker: its clock, disk and process.
type machine struct {
	cluster *Cluster
	id      kafka.BrokerID
	secret  auth.Secret
	time    steppedClock // time is the machine's clock, which stops while the process is frozen.
	disk    *vfs.Mem
	starts  uint64
	// diskChanged is closed when the disk's condition changes, which releases hanging writes.
	diskChanged chan struct{}
	// process is nil while no broker process exists. seen.State then gives the reason.
	process *process
	seen    Broker
	// peeked identifies the state of the log from which seen.Records was read.
	peeked logEnd
}

// process is one run of a broker, from its start to its exit.
type process struct {
	gate   *gate
	cancel context.CancelFunc
	node   atomic.Pointer[node.Node] // node is nil while the broker is starting.
	failed atomic.Pointer[error]     // failed holds the error with which the broker exited by itself.
}

func newMachine(cluster *Cluster, id kafka.BrokerID, secret auth.Secret) *machine {
	m := &machine{cluster: cluster, id: id, secret: secret, time: steppedClock{clock.NewSim(cluster.began)}, disk: vfs.NewMem(uint64(id))}
	m.seen = Broker{ID: id}
	m.disk.SetCapacity(diskBytes)
	m.setDisk(Healthy)
	return m
}

// catchUp advances the machine's clock to `now`, unless the process is frozen. After a freeze the clock jumps, as
// it does for a real process after SIGCONT.
func (m *machine) catchUp(now time.Time) {
	if m.seen.State != Frozen {
		m.time.Advance(now.Sub(m.time.Now()))
	}
}

func (m *machine) start() {
	m.cluster.network.PowerOn(hostOf(m.id))
	m.starts++
	ctx, cancel := context.WithCancel(m.cluster.ctx)
	p := &process{gate: &gate{net: m.cluster.network.Host(hostOf(m.id))}, cancel: cancel}
	o := node.Options{DataDir: dataDir, Version: m.cluster.o.Version, Secret: m.secret, Log: m.cluster.output.logger(m.id, p.gate),
		Env: env.Env{Clock: m.time, FS: m.disk, Net: p.gate, Rand: env.NewSeededRand(uint64(m.id)<<32 | m.starts)}}
	m.process, m.peeked = p, logEnd{}
	m.seen.State, m.seen.Exit = Starting, ""
	m.cluster.running.Go(func() {
		err := p.run(ctx, m.id, m.cluster.o.Brokers, o)
		p.failed.Store(&err)
	})
}

// run starts the broker, and returns when the broker fails or ctx ends.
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
	_ = n.Stop(ctx) // ctx is already cancelled, so Stop only ends the broker's goroutines.
	return err
}

// settingsOf returns a lab broker's configuration: the defaults, the brokers' addresses, and the settings in
// `more`.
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
	m.seen.State = Starting // The next snapshot changes the state to Running.
	m.catchUp(m.cluster.time.Now())
	m.process.gate.open()
}

// kill simulates kill -9. The page cache survives, and peers see their connections close.
func (m *machine) kill() {
	m.end(Killed, func() {
		m.disk = m.disk.Kill()
		m.cluster.network.Kill(hostOf(m.id))
	})
}

// powerOff simulates a power failure. All data that was not fsynced is lost, and peers are not notified.
func (m *machine) powerOff() {
	m.end(Off, func() {
		m.disk = m.disk.CrashWith(vfs.CrashOptions{Seed: m.starts, Kind: vfs.CrashDrop})
		m.cluster.network.PowerOff(hostOf(m.id))
	})
	m.seen.End = min(m.seen.End, m.seen.Durable)
	m.seen.Records = slices.DeleteFunc(slices.Clone(m.seen.Records), func(c LogRecord) bool { return c.Offset >= m.seen.End })
}

// end freezes the process before `take` removes its disk and connections, so that the process cannot send anything
// while it dies.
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

// fill makes the disk completely full, or restores its capacity if `full` is false.
func (m *machine) fill(full bool) {
	m.seen.Full = full
	if full {
		m.disk.SetCapacity(1)
	} else {
		m.disk.SetCapacity(diskBytes)
	}
}
