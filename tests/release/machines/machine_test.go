//go:build rig

package machines

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/netns"
	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/rig"
)

// patience limits each wait of the rig, which asserts no durations.
const patience = 8 * time.Minute

// shellPort is the port of rig-shell.socket in testdata/disk.sh.
const shellPort = "21000"

const kernelOptions = "root=/dev/nvme0n1 rootwait rw console=ttyS0 loglevel=6 panic=-1 systemd.show_status=0" +
	// The kernel logs each system call that a unit refuses.
	" SYSTEMD_LOG_SECCOMP=1" +
	// The clock is slow, because the kernel takes the host's time stamp counter for one of 15 GHz, and has no other timer to compare.
	" tsc_early_khz=15000000 tsc=reliable nohpet pmtmr=0 no_timer_check" +
	// With more requests in flight, QEMU 7.2's NVMe device can miss one on a busy host, and the machine then hangs.
	" nvme.io_queue_depth=2" +
	// These options make emulation cheaper.
	" mitigations=off cryptomgr.notests norandmaps init_on_alloc=0"

// machine is one virtual machine. Its host name and address are those in testdata/disk.sh.
type machine struct {
	id       int
	host, ip string
	command  rig.Command
	qemu     *rig.Process
}

// newMachines creates three machines from the disk and kernel in dir. A bridge connects them with this process only.
func newMachines(t *testing.T, dir string) (all []*machine) {
	network := netns.Own(t)
	network.Run(t, "ip link add name lan type bridge", "ip address add 10.0.0.254/24 dev lan", "ip link set lan up")
	for i, name := range []string{"a", "b", "c"} {
		m := &machine{id: i + 1, host: name + ".example", ip: fmt.Sprint("10.0.0.", i+1)}
		network.Run(t, "ip tuntap add dev tap-"+name+" mode tap", "ip link set tap-"+name+" master lan up")
		runOnHost(t, "cp", "--sparse=always", filepath.Join(dir, "disk"), filepath.Join(dir, name+".disk"))
		m.command = rig.Command{Path: "qemu-system-x86_64", Dir: dir, Log: filepath.Join(dir, name+".console"), Args: []string{
			"-accel", "tcg", "-m", "1536", "-nodefaults", "-display", "none", "-serial", "stdio", "-no-reboot",
			"-cpu", "qemu64,+rdrand", "-kernel", "kernel",
			"-append", kernelOptions + " systemd.hostname=" + m.host + " ADDRESS=" + m.ip,
			// The host survives, so it need not sync what the guest has sent to the disk.
			"-drive", "if=none,id=disk,format=raw,cache=unsafe,file=" + name + ".disk", "-device", "nvme,drive=disk,serial=" + name,
			"-netdev", "tap,id=lan,script=no,downscript=no,ifname=tap-" + name,
			"-device", fmt.Sprint("virtio-net-pci,netdev=lan,romfile=,mac=52:54:00:00:00:0", m.id),
		}}
		all = append(all, m)
	}
	return all
}

// powerOn starts the machines, and waits until they run commands.
func powerOn(t *testing.T, machines ...*machine) {
	for _, m := range machines {
		var err error
		m.qemu, err = rig.Start(m.command)
		must(t, err)
		t.Cleanup(m.qemu.Kill)
	}
	for _, m := range machines {
		polling.Within(patience).Every(time.Second).UntilNil(t, m.host+" boots", func() error {
			if !m.qemu.Alive() {
				t.Fatalf("%s has stopped while it booted:\n%s", m.host, m.qemu.Tail(4000))
			}
			_, err := m.try("true")
			return err
		})
	}
}

// cutPower kills the machines at the same moment. Their page caches are lost, and their connections are not closed.
func cutPower(machines ...*machine) {
	for _, m := range machines {
		m.qemu.Signal(os.Kill)
	}
	for _, m := range machines {
		<-m.qemu.Done()
	}
}

// reboot shuts the machine down through systemd, and starts it again.
func (m *machine) reboot(t *testing.T) {
	_, reply := m.try("systemctl start --no-block reboot.target") // The shutdown can end the shell before it replies.
	if _, err := m.qemu.WaitExit(patience); err != nil {
		t.Fatal(errors.Join(reply, err))
	}
	powerOn(t, m)
}

// try runs a bash script as root, and returns its output. The first command that fails ends the script with an error.
func (m *machine) try(script string) (string, error) {
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(m.ip, shellPort), time.Minute)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(patience)); err != nil {
		return "", err
	}
	_, writeErr := io.WriteString(conn, script)
	closeErr := conn.(*net.TCPConn).CloseWrite()
	reply, readErr := io.ReadAll(conn)
	output, succeeded := strings.CutSuffix(string(reply), "exit status 0\n")
	if !succeeded {
		return output, errors.Join(fmt.Errorf("on %s: %s\n%s", m.host, script, output), writeErr, closeErr, readErr)
	}
	return output, nil
}

// run is like try, and fails the test on an error.
func (m *machine) run(t *testing.T, script string) string {
	t.Helper()
	output, err := m.try(script)
	must(t, err)
	return output
}

var seccompRecord = regexp.MustCompile(`type=1326 .*exe="/usr/bin/holdfast.* syscall=(\d+)`)

// refusedCalls returns the numbers of the broker's system calls that the unit has refused, in any boot. A socket of a
// forbidden address family counts too.
func (m *machine) refusedCalls(t *testing.T) map[string]bool {
	console, err := os.ReadFile(m.command.Log)
	must(t, err)
	calls := map[string]bool{}
	for _, match := range seccompRecord.FindAllSubmatch(console, -1) {
		calls[string(match[1])] = true
	}
	return calls
}
