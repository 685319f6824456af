package netns

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/rig"
)

// Namespace identifies a network namespace by the pid of a process in it.
type Namespace int

// Own returns the namespace of this process, which Rerun must have started.
func Own(tb testing.TB) Namespace {
	tb.Helper()
	if !IsRerun() {
		tb.Fatal("the test would change the machine's own network: start it with netns.Rerun")
	}
	n := Namespace(os.Getpid())
	n.Run(tb, "ip link set lo up")
	return n
}

// New creates a namespace that lasts until the test ends.
func New(tb testing.TB) Namespace {
	tb.Helper()
	holder := exec.Command("sleep", "infinity")
	holder.SysProcAttr = inNewNamespace()
	must(tb, holder.Start())
	tb.Cleanup(func() {
		must(tb, holder.Process.Kill())
		_ = holder.Wait() // Wait always reports that the process was killed.
	})
	n := Namespace(holder.Process.Pid)
	n.Run(tb, "ip link set lo up")
	return n
}

// Address returns the IP address that AddHost gives to a broker.
func Address(id kafka.BrokerID) string { return fmt.Sprintf("10.0.%d.2", id) }

// AddHost creates the namespace of a broker, with n as its default gateway. The device that connects them is called
// "wire" in the new namespace, and "host1" for broker 1 in n.
func (n Namespace) AddHost(tb testing.TB, id kafka.BrokerID) Namespace {
	tb.Helper()
	host := New(tb)
	n.Run(tb, fmt.Sprintf("ip link add name host%d type veth peer name wire netns %d", id, host),
		fmt.Sprintf("ip address add 10.0.%d.1/24 dev host%d", id, id), fmt.Sprintf("ip link set host%d up", id))
	host.Run(tb, fmt.Sprintf("ip address add %s/24 dev wire", Address(id)), "ip link set wire up",
		fmt.Sprintf("ip route add default via 10.0.%d.1", id))
	return host
}

// Run runs the commands in the namespace, in order. The commands are split at spaces and cannot use quotes.
func (n Namespace) Run(tb testing.TB, commands ...string) {
	tb.Helper()
	for _, command := range commands {
		n.run(tb, strings.Fields(command)...)
	}
}

// Sysctl sets a kernel parameter of the namespace, such as net.ipv4.ip_forward.
func (n Namespace) Sysctl(tb testing.TB, name, value string) {
	tb.Helper()
	n.run(tb, "sh", "-c", `echo "$1" > "$2"`, "sh", value, "/proc/sys/"+strings.ReplaceAll(name, ".", "/"))
}

func (n Namespace) run(tb testing.TB, words ...string) {
	tb.Helper()
	c := n.Wrap(rig.Command{Path: words[0], Args: words[1:]})
	if out, err := exec.Command(c.Path, c.Args...).CombinedOutput(); err != nil {
		tb.Fatalf("%s: %v\n%s", strings.Join(words, " "), err, out)
	}
}

// Wrap returns a command that runs c in the namespace.
func (n Namespace) Wrap(c rig.Command) rig.Command {
	c.Path, c.Args = "nsenter", append([]string{"--net", "--target", strconv.Itoa(int(n)), "--", c.Path}, c.Args...)
	return c
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
