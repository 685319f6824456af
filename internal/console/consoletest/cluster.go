// Package consoletest runs brokers with consoles in the process of a test, and asks them as a browser would.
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

// Password is that of every user.
const Password = "a password for tests"

// patience is how long anything may take on a machine that is busy.
const patience = 2 * time.Minute

// Options say which cluster a test wants.
type Options struct {
	Brokers int      // 0 is one
	Secure  bool     // clients log in, and rules are enforced. The user admin may do everything
	Unruled bool     // with Secure: clients log in, but rules are off
	Set     []string // settings of every broker, as KEY=VALUE
	// Level is the newest feature level that the brokers know; 0: that of this version.
	Level meta.FeatureLevel
	// Large: with more than one partition, the cluster counts as one that has too many to ask for all at once.
	Large bool
	// Host stands between each console and its broker; nil: nothing does.
	Host func(admin.Host) admin.Host
}

// Cluster is some brokers, with the ids 1, 2 and so on. They are numbered from 0 in calls.
type Cluster struct {
	// Client and Admin may do everything.
	Client *kgo.Client
	Admin  *kadm.Client
	// Addresses are where clients connect.
	Addresses []string

	t        testing.TB
	dir      string
	nodes    []*node.Node
	disks    []disk
	networks []network
	consoles []*console.Console
}

// Start starts a cluster whose consoles have those pages. It ends with the test.
func Start(t testing.TB, o Options, families ...console.Family) *Cluster {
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
		all.Go(func() { c.nodes[i], failed[i] = c.start(i, o, families) })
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
		m, err := c.Admin.Metadata(t.Context()) // BrokerMetadata would repeat its first answer
		return err == nil && len(m.Brokers) == len(c.nodes)
	})
	if o.Secure && !o.Unruled {
		c.enforce()
	}
	return c
}

// enforce switches the rules on, and waits until every broker goes by them.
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

// freeAddresses are for the brokers. Several have to know each other's before they start.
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

// reserve leaves a connection of the port in TIME_WAIT. For a minute, the system then gives the port only to who names it,
// and not to another test that asks for any.
func (c *Cluster) reserve(l net.Listener) {
	client, err := net.Dial("tcp", l.Addr().String())
	c.must(err)
	server, err := l.Accept()
	c.must(err)
	c.must(server.Close()) // first: the side that closes first is the one that waits
	c.must(client.Close())
}

func (c *Cluster) start(i int, o Options, families []console.Family) (*node.Node, error) {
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
	ctx, cancel := context.WithTimeout(context.Background(), patience)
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
				Families: families})
			return c.consoles[i]
		}})
}

// Link is the path at which a browser gets into the console of the first broker, as `holdfast console` prints it.
func (c *Cluster) Link() string {
	link, err := c.consoles[0].Link()
	c.must(err)
	return link
}

// RoomyEnv is the real one on a disk that is half full. On a fuller one, deleted topics are purged and no replica moves.
func RoomyEnv() env.Env {
	ground := env.NewReal()
	ground.FS = roomyFS{}
	return ground
}

type roomyFS struct{ vfs.OS }

// Space implements vfs.FS.
func (f roomyFS) Space(name string) (free, total int64, err error) {
	free, _, err = f.OS.Space(name)
	return free, 2 * free, err
}

// Withheld is for vfs.Withheld.
func (roomyFS) Withheld(string) (int64, error) { return 0, nil }

func (c *Cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// Dir is the data directory of a broker.
func (c *Cluster) Dir(i int) string { return filepath.Join(c.dir, fmt.Sprint(i)) }

// URL is that of a broker's console, without a path.
func (c *Cluster) URL(i int) string { return "http://" + c.nodes[i].AdminAddress() }

// Stop ends a broker at once: it hands nothing over.
func (c *Cluster) Stop(i int) {
	if c.nodes[i] == nil {
		return
	}
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = c.nodes[i].Stop(ended) // without time it complains, and stops all the same
}

// AddUser adds a user without rights to a cluster that is Secure.
func (c *Cluster) AddUser(name string) {
	c.t.Helper()
	done, err := c.Admin.AlterUserSCRAMs(c.t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: Password}})
	c.must(err)
	c.must(done.Error())
}

// Await waits until something is so.
func (c *Cluster) Await(what string, is func() bool) {
	c.t.Helper()
	now := clock.Real{}
	for began, pause := now.Now(), 10*time.Millisecond; !is(); pause = min(2*pause, 250*time.Millisecond) {
		if now.Since(began) > patience {
			c.t.Fatalf("waited in vain until %s", what)
		}
		clock.Wait(c.t.Context(), now, pause, nil)
	}
}
