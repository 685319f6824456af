package brokertest

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
	"holdfast/tests/harness/flock"
)

// Options configures a simulated cluster.
type Options struct {
	Brokers int    // Brokers is the number of brokers.
	Seed    uint64 // Seed determines the random numbers of the brokers, their disks and the network.
	// Settings alternates the keys and values of settings for every broker.
	Settings []string
	// AdminListeners gives each broker an admin listener, for Broker.Get, Broker.Status and the metrics.
	AdminListeners bool
	// Directory names a data directory in tests/brokers/testdata, such as "level13", for the first broker.
	Directory string
}

// Cluster is a set of brokers in one synctest bubble, each on its own simulated host. A change of its fields applies
// to the brokers that start afterwards.
type Cluster struct {
	T              *testing.T
	World          *env.Test // World has the network that connects all hosts.
	Brokers        []*Broker
	Secret         auth.Secret
	SecretFile     string // SecretFile is read if Secret is the zero value.
	Settings       []config.Setting
	Mounts         vfs.FS // Mounts is a shared file system for archives. If it is nil, each broker uses its own disk.
	AdminListeners bool
	Faults         string // Faults names planted faults, in a build with the tag "faults".
	EncryptsProbes bool   // EncryptsProbes makes link probes use TLS, as in production, which slows long tests down.
}

// Start starts a cluster, which is stopped when the test ends.
func Start(t *testing.T, o Options) *Cluster {
	t.Helper()
	f := New(t, o)
	f.StartAll()
	return f
}

// New is like Start, but leaves the brokers down, so that the test can prepare them before it calls StartAll.
func New(t *testing.T, o Options) *Cluster {
	t.Helper()
	f := &Cluster{T: t, World: env.NewTest(o.Seed), Settings: Settings(o.Settings...), AdminListeners: o.AdminListeners}
	f.Secret = auth.NewSecret(f.World.Rand)
	for i := range o.Brokers {
		host := fmt.Sprintf("broker%d", i+1)
		f.Brokers = append(f.Brokers, &Broker{Cluster: f, ID: kafka.BrokerID(i + 1), Host: host,
			Env: f.World.Host(host, o.Seed+uint64(i)+10)})
	}
	if o.Directory != "" {
		f.Unpack(path.Join("testdata", o.Directory, o.Directory+".tar.gz"))
	}
	t.Cleanup(f.StopAll)
	return f
}

// Addresses returns the brokers' Kafka addresses, separated by commas.
func (f *Cluster) Addresses() string {
	var list []string
	for _, b := range f.Brokers {
		list = append(list, b.Address())
	}
	return strings.Join(list, ",")
}

// StartAll starts every broker that is down, concurrently, and waits until they serve requests.
func (f *Cluster) StartAll() {
	f.T.Helper()
	errs := make(chan error)
	n := 0
	for _, b := range f.Brokers {
		if b.Node == nil {
			n++
			go func() { errs <- b.Start(context.Background()) }()
		}
	}
	for range n {
		if err := <-errs; err != nil {
			f.T.Fatalf("start: %v", err)
		}
	}
}

// Unpack gives the first broker a sample data directory, and allows all brokers to migrate it.
func (f *Cluster) Unpack(archive string) {
	f.T.Helper()
	Unpack(f.T, f.Brokers[0].Env.Disk, archive)
	f.Settings = append(f.Settings, Setting(config.MigrateKey, "true"))
}

// StopAll shuts all brokers down cleanly.
func (f *Cluster) StopAll() {
	errs := make(chan error)
	for _, b := range f.Brokers {
		go func() { errs <- b.Stop() }()
	}
	for range f.Brokers {
		if err := <-errs; err != nil {
			f.T.Logf("stop: %v", err)
		}
	}
}

// OtherHosts returns the host names of all brokers except one.
func (f *Cluster) OtherHosts(but *Broker) (hosts []string) {
	for _, b := range f.Brokers {
		if b != but {
			hosts = append(hosts, b.Host)
		}
	}
	return hosts
}

// Client returns a new franz-go client, which is closed when the test ends. Its records go to the partition that they
// name.
func (f *Cluster) Client(opts ...kgo.Opt) *kgo.Client {
	f.T.Helper()
	Settle()
	all := slices.Concat(f.Seeds(strings.Split(f.Addresses(), ",")), []kgo.Opt{
		kgo.WithHooks(SettleHook{}),
		kgo.DisableClientMetrics(),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
		kgo.MetadataMinAge(20 * time.Millisecond),
		kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
	}, opts)
	return newClient(f.T, all...)
}

// Seeds returns client options for reaching the brokers at these addresses, even if some of them are down.
func (f *Cluster) Seeds(addresses []string) []kgo.Opt {
	return flock.Seeds(f.World.Network.Host("client"), addresses)
}

// Must fails the test if err is not nil.
func (f *Cluster) Must(err error) {
	f.T.Helper()
	if err != nil {
		f.T.Fatal(err)
	}
}
