package production

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/netns"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/stores"
)

// waitTimeout limits each step of the setup, and each command.
const waitTimeout = 2 * time.Minute

// These suit a machine that runs several clusters at once.
const pollInterval, requestTimeout = 200 * time.Millisecond, 10 * time.Second

// BetweenZones is a round trip between the availability zones of a cloud.
const BetweenZones = 4 * time.Millisecond

// Options describe a cluster. The zero value is valid.
type Options struct {
	Brokers        int           // Brokers is at least 3, which is the default.
	Spares         int           // Spares is the number of further brokers, which are set up to join but not started.
	RoundTrip      time.Duration // RoundTrip is the latency between any two brokers. Clients have none.
	FileSystems    []string      // FileSystems are "ext4" (the default) or "xfs", and are given to the brokers in turn.
	SimulatesDisks bool          // SimulatesDisks gives each broker a rig.Volume instead, whose speed the test can set.
	DiskMiB        int           // DiskMiB is the size of each file system, by default 512.
	Binary         string        // Binary is what the brokers run at first, by default the one under test.
	Set            []string      // Set has further broker settings, as key=value.
	// Sysctls are kernel parameters of the brokers' namespaces, such as net.ipv4.tcp_wmem.
	Sysctls map[string]string
}

// Cluster is a running cluster. Its nodes can be killed, stopped and started. To change a broker's version, set
// its Place.Binary before it starts.
type Cluster struct {
	*cluster.Cluster
	*Network
	Admin, App User
	Spares     []*cluster.Node // A test appends them to Nodes before it starts them.
	Volumes    []*rig.Volume   // Volumes are the brokers' disks with Options.SimulatesDisks.

	t     *testing.T
	dir   string
	disks []*rig.FileSystem
}

// Disk returns the file system that holds a broker's data directory.
func (c *Cluster) Disk(id kafka.BrokerID) *rig.FileSystem { return c.disks[id-1] }

// Run starts a cluster and calls `test` with it. Everything is removed when the test ends.
//
// Run repeats the test t in a process that can reach only the brokers, and calls `test` there. So call Run once, as
// the last statement of t. Code before it runs in both processes, and is the place to download clients.
func Run(t *testing.T, o Options, test func(*Cluster)) {
	t.Helper()
	o.Brokers, o.DiskMiB = cmp.Or(o.Brokers, 3), cmp.Or(o.DiskMiB, 512)
	if len(o.FileSystems) == 0 {
		o.FileSystems = []string{"ext4"}
	}
	if netns.IsRerun() {
		test(start(t, o))
		return
	}
	netns.Require(t)
	requireFileSystems(t, o.FileSystems)
	if o.SimulatesDisks {
		rig.NewVolume(t, 64) // This checks the prerequisites, and downloads what the disk's program needs.
	}
	netns.MustRerun(t)
}

func requireFileSystems(t *testing.T, kinds []string) {
	if _, err := os.Stat("/dev/loop-control"); err != nil {
		rig.Missing(t, "powercut", err.Error())
	}
	for _, kind := range kinds {
		if _, err := exec.LookPath("mkfs." + kind); err != nil {
			rig.Missing(t, "powercut", err.Error())
		}
	}
}

func start(t *testing.T, o Options) *Cluster {
	brokers := o.Brokers + o.Spares
	c := &Cluster{t: t, dir: rig.TempDir(t), Network: newNetwork(t, brokers)}
	c.SetRoundTrip(o.RoundTrip)
	var hosts, roots []string
	for i := range brokers {
		hosts, roots = append(hosts, netns.Address(kafka.BrokerID(i+1))), append(roots, c.mountDisk(o))
	}
	common := slices.Concat(c.createCredentials(hosts), stores.StartDirectory(t, c.dir).Settings(), evictSoon)
	c.Cluster = cluster.New(t, cluster.Options{Target: target{network: c.Network}, Brokers: brokers, Dir: c.dir, Hosts: hosts,
		Roots: roots, Binary: o.Binary, Env: append(stores.Environment(t), rig.DrawCPUs(t)), Login: c.Admin.Franz(),
		PollInterval: pollInterval, RequestTimeout: requestTimeout})
	for _, n := range c.Nodes {
		for name, value := range o.Sysctls {
			c.Host(n.ID).Sysctl(t, name, value)
		}
		own := []string{fmt.Sprint("broker.rack=rack-", n.ID), "schema.registry.listen=" + RegistryURL(n.ID)}
		n.Place.Listeners, n.Place.Set = "SASL_SSL://"+n.Place.Addr, slices.Concat(common, own, o.Set)
		if other := os.Getenv("HOLDFAST_RIG_MIXED"); other != "" && n.ID%2 == 0 {
			n.Place.Binary = other
		}
		rig.SetLogin(n.Place.Addr, c.App.Franz()...)
		n.Place.Members = n.Place.Members[:o.Brokers]
	}
	c.Nodes, c.Spares = c.Nodes[:o.Brokers], c.Nodes[o.Brokers:]
	for _, n := range c.Nodes {
		must(t, n.Launch())
	}
	c.createUsers()
	must(t, c.WaitStands(waitTimeout))
	must(t, c.WaitVoters(waitTimeout))
	c.createData()
	return c
}

// mountDisk creates the next broker's disk, and returns its mount point.
func (c *Cluster) mountDisk(o Options) string {
	if o.SimulatesDisks {
		v := rig.NewVolume(c.t, o.DiskMiB)
		c.Volumes = append(c.Volumes, v)
		return v.Path()
	}
	fs, err := rig.MountFileSystem(o.FileSystems[len(c.disks)%len(o.FileSystems)], o.DiskMiB)
	must(c.t, err)
	c.t.Cleanup(func() { must(c.t, fs.Remove()) })
	c.disks = append(c.disks, fs)
	return fs.Path()
}

// target is a rig.Target that starts each broker in its namespace, with TLS on the admin listener.
type target struct {
	rig.Holdfast
	network *Network
}

// Command implements rig.Target.
func (t target) Command(tb testing.TB, p rig.Place) rig.Command {
	p.Admin = "https://" + p.Admin
	return t.network.Host(kafka.BrokerID(p.ID)).Wrap(t.Holdfast.Command(tb, p))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
