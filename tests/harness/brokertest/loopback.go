package brokertest

import (
	"context"
	"errors"
	"fmt"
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
	"holdfast/internal/node"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/flock"
	"holdfast/tests/harness/polling"
)

// Password is the password of every test user.
const Password = "a password for tests"

// startTimeout limits the start of a broker. It is long enough for a busy machine.
const startTimeout = 2 * time.Minute

// LoopbackOptions configures the cluster that StartLoopback creates.
type LoopbackOptions struct {
	Brokers int      // Brokers is the number of brokers; 0 means 1.
	Secure  bool     // Secure requires clients to authenticate and enforces ACLs. The user "admin" is a super user.
	NoACLs  bool     // NoACLs, together with Secure, requires authentication but does not enforce ACLs.
	Set     []string // Set lists extra settings for every broker, as KEY=VALUE.
	// Controllers is the number of dedicated controllers. They come after the brokers, and have no entry in Addresses.
	Controllers int
	// SetOnBrokers is like Set, but leaves out the dedicated controllers.
	SetOnBrokers []string
	// Level is the highest feature level that the brokers support. Zero means the highest level of this build.
	Level meta.FeatureLevel
	// Node, if not nil, changes the options of each broker before it starts.
	Node func(*node.Options)
}

// Loopback is a cluster on the real clock, with real files and loopback sockets, for code that opens its own
// connections. Broker ids start at 1, but the methods take an index that starts at 0.
type Loopback struct {
	// Client and Admin are Kafka clients with all permissions.
	Client *kgo.Client
	Admin  *kadm.Client
	// Addresses lists the Kafka listener address of each broker.
	Addresses []string
	T         testing.TB

	dir      string
	nodes    []*node.Node
	disks    []disk
	networks []network
}

// StartLoopback starts a cluster, which is stopped when the test ends.
// It skips the test under -short.
func StartLoopback(t testing.TB, o LoopbackOptions) *Loopback {
	t.Helper()
	skipInShort(t)
	o.Brokers = max(1, o.Brokers)
	c := &Loopback{T: t, dir: t.TempDir(), nodes: make([]*node.Node, o.Brokers+o.Controllers)}
	c.disks = make([]disk, len(c.nodes))
	c.networks = make([]network, len(c.nodes))
	c.Must(os.WriteFile(filepath.Join(c.dir, "secret"), []byte(strings.Repeat("5a", 32)), 0o600))
	c.Addresses = c.freeAddresses()
	t.Cleanup(func() {
		for i := range c.nodes {
			c.Stop(i)
		}
	})
	var all sync.WaitGroup
	failed := make([]error, len(c.nodes))
	for i := range c.nodes {
		all.Go(func() { c.nodes[i], failed[i] = c.start(i, o) })
	}
	all.Wait()
	c.Must(errors.Join(failed...))
	c.Addresses = c.Addresses[:o.Brokers]
	for i := range c.Addresses {
		c.Addresses[i] = c.nodes[i].Listeners()[0].Advertised.String()
	}
	opts := []kgo.Opt{kgo.SeedBrokers(c.Addresses...), kgo.MetadataMinAge(10 * time.Millisecond), kgo.DisableClientMetrics()}
	if o.Secure {
		opts = append(opts, kgo.SASL(plain.Auth{User: "admin", Pass: Password}.AsMechanism()))
	}
	c.Client = newClient(t, opts...)
	c.Admin = kadm.NewClient(c.Client)
	c.Await("all brokers are live", func() bool {
		m, err := c.Admin.Metadata(t.Context()) // BrokerMetadata would keep returning its first, cached result.
		return err == nil && len(m.Brokers) == o.Brokers
	})
	if o.Secure && !o.NoACLs {
		c.enforce()
	}
	return c
}

// enforce turns on ACL enforcement and waits until it has taken effect on every broker.
func (c *Loopback) enforce() {
	c.AddUser("admin")
	done, err := c.Admin.AlterBrokerConfigs(c.T.Context(), []kadm.AlterConfig{{Name: "security.mode", Value: new("enforce")}})
	c.Must(err)
	if done[0].Err != nil {
		c.T.Fatal(done[0].Err, done[0].ErrMessage)
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: startTimeout}
	for i := range c.nodes {
		c.Await("ACLs are enforced", func() bool {
			got, err := client.Get(c.URL(i) + "/healthz")
			c.Must(err)
			c.Must(got.Body.Close())
			return got.StatusCode == http.StatusUnauthorized
		})
	}
}

// freeAddresses picks a loopback listener address for each broker. With several brokers the ports are chosen in
// advance, because the brokers need each other's addresses to start.
func (c *Loopback) freeAddresses() (list []string) {
	if len(c.nodes) == 1 {
		return []string{"127.0.0.1:0"}
	}
	for range c.nodes {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		c.Must(err)
		defer func() { c.Must(l.Close()) }()
		c.reserve(l)
		list = append(list, l.Addr().String())
	}
	return list
}

// reserve leaves a connection on the listener's port in TIME_WAIT. For a minute, the OS then assigns the port only
// on an explicit bind, and not to another test that asks for any free port.
func (c *Loopback) reserve(l net.Listener) {
	client, err := net.Dial("tcp", l.Addr().String())
	c.Must(err)
	server, err := l.Accept()
	c.Must(err)
	c.Must(server.Close()) // The server closes first, because that side enters TIME_WAIT.
	c.Must(client.Close())
}

func (c *Loopback) start(i int, o LoopbackOptions) (*node.Node, error) {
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
	if i < o.Brokers {
		lines = append(lines, o.SetOnBrokers...)
	} else {
		lines = append(lines, "process.roles=controller")
	}
	if i < o.Brokers && o.Controllers > 0 {
		lines = append(lines, "process.roles=broker")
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
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	host := env.NewReal()
	c.networks[i].Net = host.Net
	host.FS, host.Net = &c.disks[i], &c.networks[i]
	options := node.Options{Env: host, DataDir: c.Dir(i), Log: Logger(), Level: o.Level}
	return flock.Start(ctx, config.Sources{Flags: flags, Hostname: "broker"}, options, func(n *node.Options) {
		if o.Node != nil {
			o.Node(n)
		}
	})
}

// HalfFullEnv returns the real environment, except that the disk always appears half full. On a nearly full disk,
// brokers would purge deleted topics and would not reassign replicas.
func HalfFullEnv() env.Env {
	host := env.NewReal()
	host.FS = halfFullFS{}
	return host
}

type halfFullFS struct{ vfs.OS }

// Space implements vfs.FS.
func (f halfFullFS) Space(name string) (free, total int64, err error) {
	free, _, err = f.OS.Space(name)
	return free, 2 * free, err
}

// Withheld reports that no disk space is withheld. It is called by vfs.Withheld.
func (halfFullFS) Withheld(string) (int64, error) { return 0, nil }

// Must fails the test if err is not nil.
func (c *Loopback) Must(err error) {
	c.T.Helper()
	if err != nil {
		c.T.Fatal(err)
	}
}

// Dir returns the data directory of the broker with index i.
func (c *Loopback) Dir(i int) string { return filepath.Join(c.dir, fmt.Sprint(i)) }

// URL returns the base URL of the admin listener of the broker with index i.
func (c *Loopback) URL(i int) string { return "http://" + c.nodes[i].AdminAddress() }

// Metadata returns the metadata image of the first broker.
func (c *Loopback) Metadata() *meta.Image { return c.nodes[0].PeekMetadata() }

// Stop stops the broker with index i immediately, without a controlled shutdown.
func (c *Loopback) Stop(i int) {
	if c.nodes[i] != nil {
		flock.Abandon(c.nodes[i])
	}
}

// AddUser creates a SCRAM user without any ACLs. The cluster must have been started with LoopbackOptions.Secure.
func (c *Loopback) AddUser(name string) {
	c.T.Helper()
	done, err := c.Admin.AlterUserSCRAMs(c.T.Context(), nil,
		[]kadm.UpsertSCRAM{{User: name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: Password}})
	c.Must(err)
	c.Must(done.Error())
}

// Await is polling.Until for the cluster's test.
func (c *Loopback) Await(what string, done func() bool) {
	c.T.Helper()
	polling.Until(c.T, what, done)
}
