//go:build rig

package links_test

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/rig"
)

// namespace identifies a network namespace by the pid of a process in it.
type namespace int

// run runs the commands in the namespace, in order. The commands are split at spaces and cannot use quotes.
func (n namespace) run(t *testing.T, commands ...string) {
	t.Helper()
	for _, command := range commands {
		out, err := exec.Command("nsenter", n.enter(strings.Fields(command)...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
}

// enter returns the nsenter arguments that run a command in the namespace.
func (n namespace) enter(command ...string) []string {
	return append([]string{"--net", "--target", strconv.Itoa(int(n)), "--"}, command...)
}

func newNamespace(t *testing.T) namespace {
	t.Helper()
	holder := exec.Command("sleep", "3600")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	must(t, holder.Start())
	t.Cleanup(func() {
		must(t, holder.Process.Kill())
		_ = holder.Wait() // Wait always reports that the process was killed.
	})
	return namespace(holder.Process.Pid)
}

// network is a router namespace, in which the test and its clients run, and a host namespace for each broker. It
// implements rig.Target and starts each broker in its own namespace.
type network struct {
	rig.Holdfast
	t      *testing.T
	router namespace
	hosts  []namespace
}

func addressOf(id kafka.BrokerID) string { return fmt.Sprintf("10.0.%d.2", id) }

// newNetwork builds the network. The last `far` brokers are at a remote site with the given round-trip time.
func newNetwork(t *testing.T, brokers, far int, roundTrip time.Duration) *network {
	t.Helper()
	n := &network{t: t, router: namespace(os.Getpid())}
	n.prepare(n.router)
	site := n.router
	for i := 1; i <= brokers; i++ {
		if i == brokers-far+1 {
			site = n.addSite(roundTrip)
		}
		host := newNamespace(t)
		n.prepare(host)
		n.hosts = append(n.hosts, host)
		// Allow one TCP segment per packet, so that nftables rules see packets as they would be on a real wire.
		site.run(t, fmt.Sprintf("ip link add name host%d gso_max_segs 1 type veth peer name wire netns %d", i, host),
			fmt.Sprintf("ip address add 10.0.%d.1/24 dev host%d", i, i), fmt.Sprintf("ip link set host%d up", i))
		host.run(t, fmt.Sprintf("ip address add %s/24 dev wire", addressOf(kafka.BrokerID(i))), "ip link set wire gso_max_segs 1 up",
			fmt.Sprintf("ip route add default via 10.0.%d.1", i))
	}
	return n
}

// prepare creates the nftables chains for faults. They drop incoming packets, because a sender would get an error
// for a drop on its own host.
func (n *network) prepare(at namespace) {
	at.run(n.t, "ip link set lo up", "nft add table ip faults ; "+
		"add chain ip faults passing { type filter hook prerouting priority 0 ; } ; "+
		"add chain ip faults arriving { type filter hook input priority 0 ; }")
	out, err := exec.Command("nsenter", at.enter("sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward")...).CombinedOutput()
	if err != nil {
		n.t.Fatalf("switch forwarding on: %v\n%s", err, out)
	}
}

// addSite creates and returns a second router, connected to the first with the given round-trip time.
func (n *network) addSite(roundTrip time.Duration) namespace {
	site := newNamespace(n.t)
	n.prepare(site)
	near, far := openTun(n.t, "near"), openTun(n.t, "far")
	n.router.run(n.t, fmt.Sprintf("ip link set far netns %d", site), "ip address add 10.1.0.1/24 dev near", "ip link set near up",
		"ip route add 10.0.0.0/16 dev near")
	site.run(n.t, "ip address add 10.1.0.2/24 dev far", "ip link set far up", "ip route add 10.0.0.0/16 dev far")
	go relay(near, far, roundTrip/2)
	go relay(far, near, roundTrip/2)
	return site
}

func openTun(t *testing.T, name string) *os.File {
	t.Helper()
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	must(t, err)
	request, err := unix.NewIfreq(name)
	must(t, err)
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	must(t, unix.IoctlIfreq(fd, unix.TUNSETIFF, request))
	tun := os.NewFile(uintptr(fd), name)
	t.Cleanup(func() { must(t, tun.Close()) })
	return tun
}

// relay forwards each packet after the delay, until the device `from` is closed.
func relay(from, to *os.File, delay time.Duration) {
	type packet struct {
		bytes []byte
		due   time.Time
	}
	underWay := make(chan packet, 4096)
	defer close(underWay)
	go func() {
		for p := range underWay {
			time.Sleep(time.Until(p.due))
			_, _ = to.Write(p.bytes) // A failed write is just a lost packet.
		}
	}()
	for {
		bytes := make([]byte, 1500)
		size, err := from.Read(bytes)
		if err != nil {
			return
		}
		underWay <- packet{bytes[:size], time.Now().Add(delay)}
	}
}

// Command implements rig.Target.
func (n *network) Command(tb testing.TB, p rig.Place) rig.Command {
	c := n.Holdfast.Command(tb, p)
	c.Path, c.Args = "nsenter", n.hosts[p.ID-1].enter(append([]string{c.Path}, c.Args...)...)
	return c
}

func (n *network) drop(from, to kafka.BrokerID, which string) {
	n.router.run(n.t, fmt.Sprintf("nft add rule ip faults passing ip saddr %s ip daddr %s %s drop", addressOf(from), addressOf(to), which))
}

func (n *network) dropPackets(from, to kafka.BrokerID) { n.drop(from, to, "") }

// dropConnections blocks new connections and leaves established ones working, as a firewall does.
func (n *network) dropConnections(from, to kafka.BrokerID) {
	n.drop(from, to, "tcp flags & (syn|ack) == syn")
}

const largePacket = "meta length > 1400"

// dropLargeFrom and dropLargeTo drop a broker's large packets, including those exchanged with clients.
func (n *network) dropLargeFrom(id kafka.BrokerID) {
	n.router.run(n.t, fmt.Sprintf("nft add rule ip faults passing ip saddr %s %s drop", addressOf(id), largePacket))
}

func (n *network) dropLargeTo(id kafka.BrokerID) {
	n.hosts[id-1].run(n.t, "nft add rule ip faults arriving iifname wire "+largePacket+" drop")
}

// dropEverywhere drops the given percentage of packets in each direction, including those between clients and
// brokers.
func (n *network) dropEverywhere(percent int) {
	for _, at := range n.all() {
		at.run(n.t, fmt.Sprintf("nft add rule ip faults arriving iifname != lo numgen random mod 100 < %d drop", percent))
	}
}

func (n *network) repair() {
	for _, at := range n.all() {
		at.run(n.t, "nft flush table ip faults")
	}
}

func (n *network) all() []namespace { return append([]namespace{n.router}, n.hosts...) }
