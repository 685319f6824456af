package brokertest

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/flock"
	"holdfast/tests/harness/logtest"
)

const (
	// DataDir is the data directory on each simulated disk.
	DataDir = "/data"
	// Checkpointed is long enough for two checkpoints, which come every 30 s.
	Checkpointed = 65 * time.Second
)

// Broker is a member of a Cluster, with its simulated host. A change of its fields applies at its next start.
type Broker struct {
	Cluster *Cluster
	ID      kafka.BrokerID
	Host    string
	Env     *env.Test  // Env has the host's disk, clock and network. Kill and PowerCut replace it.
	Node    *node.Node // Node is nil while the broker is down.

	Settings   []config.Setting  // Settings follow those of the cluster.
	Alone      bool              // Alone leaves out the addresses of the other brokers.
	Roles      string            // Roles is process.roles, if it is not empty.
	Advertised string            // Advertised replaces the address that the broker advertises, if it is not empty.
	Level      meta.FeatureLevel // Level is the highest supported feature level. Zero means that of this build.
	Memory     int64             // Memory is the memory limit of the broker's container, if it is not zero.
	DNS        node.DNS          // DNS, if not nil, lets the broker examine host names.
	Log        *logtest.Buffer   // Log, if not nil, receives the broker's log.
}

// Address returns the address of the broker's Kafka listener.
func (b *Broker) Address() string { return b.Host + ":9092" }

// AdminAddress returns the address of the broker's admin listener.
func (b *Broker) AdminAddress() string { return b.Host + ":9644" }

// Start starts the broker with the disk as it is, and waits until it serves requests.
func (b *Broker) Start(ctx context.Context) error {
	flags := append([]config.Setting{Setting("listeners", "PLAINTEXT://"+b.Address()), Setting("admin.listen", ""),
		Setting("node.id", fmt.Sprint(b.ID))}, b.Cluster.Settings...)
	flags = append(flags, b.Settings...)
	if b.Advertised != "" {
		flags = append(flags, Setting("advertised.listeners", "PLAINTEXT://"+b.Advertised))
	}
	if b.Roles != "" {
		flags = append(flags, Setting("process.roles", b.Roles))
	}
	if b.Cluster.AdminListeners {
		flags = append(flags, Setting("admin.listen", b.AdminAddress()))
	}
	if !b.Alone {
		flags = append(flags, Setting("bootstrap", b.Cluster.Addresses()))
	}
	log := Logger().With("host", b.Host)
	if b.Log != nil {
		log = slog.New(slog.NewTextHandler(b.Log, nil))
	}
	var err error
	b.Node, err = flock.Start(ctx, config.Sources{Flags: flags, Hostname: b.Host},
		node.Options{Env: b.Env.Env, DataDir: DataDir, Secret: b.Cluster.Secret, Memory: b.Memory,
			UserSecret: b.Cluster.SecretFile, Log: log, Faults: b.Cluster.Faults, Level: b.Level, Mounts: b.Cluster.Mounts, DNS: b.DNS,
			PlainProbes: !b.Cluster.EncryptsProbes})
	return err
}

// Stop shuts the broker down cleanly, if it is running.
func (b *Broker) Stop() error {
	if b.Node == nil {
		return nil
	}
	err := flock.Stop(b.Node)
	b.Node = nil
	return err
}

// Kill simulates kill -9. The page cache survives.
func (b *Broker) Kill(seed uint64) { b.End(b.Env.Kill(seed)) }

// PowerCut is like Kill, but also discards data that was not fsynced.
func (b *Broker) PowerCut(seed uint64) { b.End(b.Env.Crash(seed)) }

// End ends the process of a broker whose disk has been cut off. `next` is the environment of its next start.
func (b *Broker) End(next *env.Test) {
	b.Cluster.World.Network.Kill(b.Host)
	flock.Abandon(b.Node)
	b.Node, b.Env = nil, next
}

// BootWith restarts a broker with a wall clock that is off by `skew`. It calls `meanwhile` while the broker is
// down.
func (b *Broker) BootWith(skew time.Duration, meanwhile func()) {
	b.Cluster.T.Helper()
	if err := b.Stop(); err != nil {
		b.Cluster.T.Fatal(err)
	}
	meanwhile()
	wall := &clock.Wall{}
	wall.Set(skew)
	b.Env.Clock = wall
	b.Cluster.StartAll()
}

// MoveTo gives a stopped broker the addresses of another host.
func (b *Broker) MoveTo(host string) {
	b.Host = host
	b.Env.Net = b.Cluster.World.Network.Host(host)
}

// Setting returns a broker setting as if it were given on the command line.
func Setting(key, value string) config.Setting {
	return config.Setting{Key: key, Value: value, Origin: "test"}
}

// Logger returns a logger that writes to stderr if HOLDFAST_TEST_LOG is set, and otherwise discards everything.
func Logger() *slog.Logger {
	if os.Getenv("HOLDFAST_TEST_LOG") != "" {
		return slog.New(slog.NewTextHandler(os.Stderr, nil))
	}
	return slog.New(slog.DiscardHandler)
}

// Settings turns alternating keys and values into broker settings.
func Settings(pairs ...string) (list []config.Setting) {
	for pair := range slices.Chunk(pairs, 2) {
		list = append(list, Setting(pair[0], pair[1]))
	}
	return list
}
