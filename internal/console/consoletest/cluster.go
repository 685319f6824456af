// Package consoletest runs brokers with web consoles inside a test process, and sends them requests as a browser
// would. It can also inject disk and network faults. Only tests use it.
package consoletest

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/console"
	"holdfast/internal/node"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/serving/admin"
)

// Password is the password of every test user.
const Password = "a password for tests"

// testTimeout limits every wait in a test. It is long enough for a busy machine.
const testTimeout = 2 * time.Minute

// Options configures the cluster that Start creates.
type Options struct {
	Brokers int      // Brokers is the number of brokers; 0 means 1.
	Secure  bool     // Secure requires clients to authenticate and enforces ACLs. The user "admin" is a super user.
	NoACLs  bool     // NoACLs, together with Secure, requires authentication but does not enforce ACLs.
	Set     []string // Set lists extra settings for every broker, as KEY=VALUE.
	// Level is the highest feature level that the brokers support. Zero means the highest level of this build.
	Level meta.FeatureLevel
	// Large makes the cluster count as too large to query all partitions at once, as soon as it has more than one
	// partition.
	Large bool
	// Host, if not nil, wraps the interface through which each console calls its broker.
	Host func(admin.Host) admin.Host
}

// Cluster is a set of in-process test brokers. Their broker ids start at 1, but the methods take an index that
// starts at 0.
type Cluster struct {
	// Client and Admin are Kafka clients with all permissions.
	Client *kgo.Client
	Admin  *kadm.Client
	// Addresses lists the Kafka listener address of each broker.
	Addresses []string

	t        testing.TB
	dir      string
	nodes    []*node.Node
	disks    []disk
	networks []network
	consoles []*console.Console
}

// Start starts a cluster whose consoles serve the given page sets. The cluster is stopped when the test ends.
func Start(t testing.TB, o Options, pageSets ...console.PageSet) *Cluster {
	t.Helper()
	c := &Cluster{t: t, dir: t.TempDir(), nodes: make([]*node.Node, max(1, o.Brokers))}
	c.disks = make([]disk, len(c.nodes))
	c.networks = make([]network, len(c.nodes))
	c.consoles = make([]*console.Console, len(c.nodes))
	c.must(os.WriteFile(filepath.Join(c.dir, "secret"), []byte(strings.Repeat("5a", 32)), 0o600))
	c.Addresses = c.freeAddresses()
	t.Cleanup(func() {
		for i := range c.nodes {
			c.Stop(i)
		}
	})
	var all sync.WaitGroup
	failed := make([]error, len(c.nodes))
	for i := range c.nodes {
		all.Go(func() { c.nodes[i], failed[i] = c.start(i, o, pageSets) })
	}
	all.Wait()
	for i, err := range failed {
		c.must(err)
		c.Addresses[i] = c.nodes[i].Listeners()[0].Advertised.String()
	}
	opts := []kgo.Opt{kgo.SeedBrokers(c.Addresses...), kgo.MetadataMinAge(10 * time.Millisecond), kgo.DisableClientMetrics()}
	if o.Secure {
		opts = append(opts, kgo.SASL(plain.Auth{User: "admin", Pass: Password}.AsMechanism()))
	}
	var err error
	c.Client, err = kgo.NewClient(opts...)
	c.must(err)
	t.Cleanup(c.Client.Close)
	c.Admin = kadm.NewClient(c.Client)
	c.Await("all brokers are live", func() bool {
		m, err := c.Admin.Metadata(t.Context()) // BrokerMetadata would keep returning its first, cached result.
		return err == nil && len(m.Brokers) == len(c.nodes)
	})
	if o.Secure && !o.NoACLs {
		c.enforce()
	}
	return c
}

// enforce turns on ACL enforcement and waits until it has taken effect on every broker.
func (c *Cluster) enforce() {
	c.AddUser("admin")
	done, err := c.Admin.AlterBrokerConfigs(c.t.Context(), []kadm.AlterConfig{{Name: "security.mode", Value: new("enforce")}})
	c.must(err)
	if done[0].Err != nil {
		c.t.Fatal(done[0].Err, done[0].ErrMessage)
	}
	b := c.Browser()
	for i := range c.nodes {
		b.Base = c.URL(i)
		c.Await("rules are enforced", func() bool { return b.Get("/healthz").Status == http.StatusUnauthorized })
	}
}

// freeAddresses picks a loopback listener address for each broker. With several brokers the ports are chosen in
// advance, because the brokers need each other's addresses to start.
func (c *Cluster) freeAddresses() (list []string) {
	if len(c.nodes) == 1 {
		return []string{"127.0.0.1:0"}
	}
	for range c.nodes {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		c.must(err)
		defer func() { c.must(l.Close()) }()
		c.reserve(l)
		list = append(list, l.Addr().String())
	}
	return list
}

// reserve leaves a connection on the listener's port in TIME_WAIT. For a minute, the OS then assigns the port only
// on an explicit bind, and not to another test that asks for any free port.
func (c *Cluster) reserve(l net.Listener) {
	client, err := net.Dial("tcp", l.Addr().String())
	c.must(err)
	server, err := l.Accept()
	c.must(err)
	c.must(server.Close()) // The server closes first, because that side enters TIME_WAIT.
	c.must(client.Close())
}

func (c *Cluster) start(i int, o Options, pageSets []console.PageSet) (*node.Node, error) {
	lines := []string{fmt.Sprint("node.id=", i+1), "admin.listen=127.0.0.1:0", "broker.secret.file=" + filepath.Join(c.dir, "secret"),
		"log.dirs=" + c.Dir(i), "listeners=PLAINTEXT://" + c.Addresses[i], "group.initial.rebalance.delay.ms=0"}
	if len(c.nodes) > 1 {
		lines = append(lines, "bootstrap="+strings.Join(c.Addresses, ","))
	}
	if !o.Secure {
		lines = append(lines, "admin.console=loopback")
	}
	if o.Secure {
		lines = append(lines, "listeners=SASL_PLAINTEXT://"+c.Addresses[i], "super.users=User:admin",
			"listener.name.sasl_plaintext.sasl.plain.without.encryption=true",
			"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256", "listener.name.sasl_plaintext.plain.sasl.jaas.config="+
				`org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="`+Password+`";`)
	}
	values := map[string]string{}
	for _, line := range append(lines, o.Set...) {
		key, value, _ := strings.Cut(line, "=")
		values[key] = value
	}
	var flags []config.Setting
	for key, value := range values {
		flags = append(flags, config.Setting{Key: key, Value: value})
	}
	settings, _, err := config.Load(config.Sources{Flags: flags, Hostname: "broker"})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	log := slog.New(slog.DiscardHandler)
	ground := env.NewReal()
	c.networks[i].Net = ground.Net
	ground.FS, ground.Net = &c.disks[i], &c.networks[i]
	many := 0
	if o.Large {
		many = 1
	}
	return node.Start(ctx, node.Options{Env: ground, Config: settings, DataDir: c.Dir(i), Version: "test", Log: log, Level: o.Level,
		ManyPartitions: many,
		Console: func(host admin.Host) admin.Console {
			if o.Host != nil {
				host = o.Host(host)
			}
			c.consoles[i] = console.New(console.Options{Host: host, Config: settings, Env: env.NewReal(), Version: "test", Log: log,
				PageSets: pageSets})
			return c.consoles[i]
		}})
}

// Link returns the path that opens the first broker's console, as `holdfast console` prints it.
func (c *Cluster) Link() string {
	link, err := c.consoles[0].Link()
	c.must(err)
	return link
}

// HalfFullEnv returns the real environment, except that the disk always appears half full. On a nearly full disk,
// brokers would purge deleted topics and would not reassign replicas.
func HalfFullEnv() env.Env {
	ground := env.NewReal()
	ground.FS = halfFullFS{}
	return ground
}

type halfFullFS struct{ vfs.OS }

// Space implements vfs.FS.
func (f halfFullFS) Space(name string) (free, total int64, err error) {
	free, _, err = f.OS.Space(name)
	return free, 2 * free, err
}

// Withheld reports that no disk space is withheld. It is called by vfs.Withheld.
func (halfFullFS) Withheld(string) (int64, error) { return 0, nil }

func (c *Cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// Dir returns the data directory of the broker with index i.
func (c *Cluster) Dir(i int) string { return filepath.Join(c.dir, fmt.Sprint(i)) }

// URL returns the base URL of the console of the broker with index i.
func (c *Cluster) URL(i int) string { return "http://" + c.nodes[i].AdminAddress() }

// Stop stops the broker with index i immediately, without a controlled shutdown.
func (c *Cluster) Stop(i int) {
	if c.nodes[i] == nil {
		return
	}
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = c.nodes[i].Stop(ended) // With a cancelled context, Stop returns an error but still stops the broker.
}

// AddUser creates a SCRAM user without any ACLs. The cluster must have been started with Options.Secure.
func (c *Cluster) AddUser(name string) {
	c.t.Helper()
	done, err := c.Admin.AlterUserSCRAMs(c.t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: Password}})
	c.must(err)
	c.must(done.Error())
}

// Await polls until the condition `is` returns true, and fails the test after testTimeout. `what` describes the
// condition.
func (c *Cluster) Await(what string, is func() bool) {
	c.t.Helper()
	now := clock.Real{}
	for began, pause := now.Now(), 10*time.Millisecond; !is(); pause = min(2*pause, 250*time.Millisecond) {
		if now.Since(began) > testTimeout {
			c.t.Fatalf("waited in vain until %s", what)
		}
		clock.Wait(c.t.Context(), now, pause, nil)
	}
}
