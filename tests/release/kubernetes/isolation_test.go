//go:build rig

package kubernetes

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"holdfast/tests/harness/rig"
)

const (
	cgroupRoot = "/sys/fs/cgroup"
	nodeName   = "node"
	nodeIP     = "10.200.0.1"
	podRange   = "10.200.0.0/16" // The range is large enough that no pod gets the address of an earlier pod.
	// serviceRange holds the addresses of the Services.
	serviceRange = "10.201.0.0/16"
	// outsideDomain is the guide's DNS domain for clients outside Kubernetes.
	outsideDomain = "kafka.example.com"
)

// cgroup is a control group in one hierarchy of version 1.
type cgroup struct {
	Controllers string `json:"controllers"` // as in /proc/self/cgroup, such as "memory" or "name=systemd"
	Dir         string `json:"dir"`
}

func (c cgroup) mountPoint() string {
	return filepath.Join(cgroupRoot, strings.TrimPrefix(c.Controllers, "name="))
}

// ownCgroups returns the cgroups of version 1 that this process is in.
func ownCgroups(t *testing.T) (own []cgroup) {
	text, err := os.ReadFile("/proc/self/cgroup")
	must(t, err)
	for line := range strings.Lines(string(text)) {
		if fields := strings.SplitN(strings.TrimSpace(line), ":", 3); fields[1] != "" {
			c := cgroup{Controllers: fields[1]}
			c.Dir = filepath.Join(c.mountPoint(), fields[2])
			own = append(own, c)
		}
	}
	return own
}

// createCgroups creates a child of each of this process's cgroups, and removes the children when the test ends. The
// kubelet manages every cgroup that it can see, so it gets these children as its roots.
func createCgroups(t *testing.T) (created []cgroup) {
	for _, parent := range ownCgroups(t) {
		dir, err := os.MkdirTemp(parent.Dir, "holdfast-kubernetes-")
		must(t, err)
		t.Cleanup(func() { await(t, "the cgroup "+dir+" is empty", func() error { return removeCgroup(dir) }) })
		created = append(created, cgroup{parent.Controllers, dir})
		if parent.Controllers == "cpuset" { // A new cpuset has no processor and no memory.
			for _, name := range []string{"cpuset.cpus", "cpuset.mems"} {
				value, err := os.ReadFile(filepath.Join(parent.Dir, name))
				must(t, err)
				writeFile(t, filepath.Join(dir, name), string(value))
			}
		}
		if slices.Contains(strings.Split(parent.Controllers, ","), "cpu") {
			writeFile(t, filepath.Join(dir, "cpu.shares"), "4096") // By default, the whole node would weigh as much as one process.
		}
	}
	return created
}

// removeCgroup removes a cgroup and its descendants.
func removeCgroup(root string) error {
	var dirs []string
	err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			dirs = append(dirs, name)
		}
		return err
	})
	for _, dir := range slices.Backward(dirs) {
		err = errors.Join(err, os.Remove(dir))
	}
	return err
}

// runAsInit is process 1 of the namespaces. It joins the rig's cgroups, starts the tests in a cgroup namespace, and
// reaps orphaned processes until the tests end. It returns the tests' exit status.
func runAsInit(s setup) (status int, err error) {
	for _, c := range s.Cgroups {
		if err := os.WriteFile(filepath.Join(c.Dir, "cgroup.procs"), []byte("0"), 0); err != nil {
			return 1, err
		}
	}
	tests := exec.Command(os.Args[0], os.Args[1:]...)
	tests.Stdout, tests.Stderr, tests.SysProcAttr = os.Stdout, os.Stderr, &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWCGROUP}
	if err := tests.Start(); err != nil {
		return 1, err
	}
	for {
		var ended syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &ended, 0, nil); {
		case pid == tests.Process.Pid:
			return ended.ExitStatus(), nil
		case err != nil && !errors.Is(err, syscall.EINTR):
			return 1, err
		}
	}
}

// isolate prepares the namespaces, so that Kubernetes can change neither files nor kernel settings of the machine.
func isolate(t *testing.T, s setup) {
	if os.Getppid() != 1 {
		t.Fatalf("%s is set, but the test does not run in its own namespaces", setupVariable)
	}
	mount(t, "", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, "") // From here on, no mount reaches the machine.
	mount(t, "proc", "/proc", "proc", 0, "")
	detachDisks(t)
	must(t, syscall.Unmount(cgroupRoot, syscall.MNT_DETACH))
	mount(t, "tmpfs", cgroupRoot, "tmpfs", 0, "")
	for _, c := range s.Cgroups {
		options := c.Controllers
		if strings.HasPrefix(options, "name=") {
			options = "none," + options
		}
		must(t, os.Mkdir(c.mountPoint(), 0o755))
		mount(t, "cgroup", c.mountPoint(), "cgroup", 0, options)
	}
	cover := func(name, text string) {
		writeFile(t, filepath.Join(s.Dir, "root", name), text)
		mount(t, filepath.Join(s.Dir, "root", name), name, "", syscall.MS_BIND, "")
	}
	cover("/etc/resolv.conf", "nameserver "+nodeIP+"\n")
	cover("/etc/hosts", hosts())
	mount(t, "tmpfs", "/run", "tmpfs", 0, "")
	for _, dir := range []string{"/var/lib", "/var/log"} {
		must(t, os.MkdirAll(filepath.Join(s.Dir, "root", dir), 0o755))
		mount(t, filepath.Join(s.Dir, "root", dir), dir, "", syscall.MS_BIND, "")
	}
	// These kernel settings apply to the whole machine. The kubelet writes them unless it reads the values that it wants.
	for _, dir := range []string{"/proc/sys/vm", "/proc/sys/kernel"} {
		mount(t, dir, dir, "", syscall.MS_BIND, "")
		mount(t, "", dir, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, "")
	}
	for name, value := range map[string]int{"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10,
		"kernel/panic_on_oops": 1, "kernel/keys/root_maxkeys": 1_000_000, "kernel/keys/root_maxbytes": 25_000_000} {
		cover("/proc/sys/"+name, fmt.Sprintln(value))
	}
	mount(t, "", "/", "", syscall.MS_REC|syscall.MS_SHARED, "") // The kubelet's mounts must reach the containers.
	must(t, syscall.Sethostname([]byte(nodeName)))
	createNetwork(t)
}

// detachDisks unmounts this namespace's copies of the disks of other rigs. A copy would keep such a rig from mounting
// its disk again after a power cut. The mounts must already be private, or the other rig would lose its disk too.
func detachDisks(t *testing.T) {
	mounts, err := os.ReadFile("/proc/self/mounts")
	must(t, err)
	for line := range strings.Lines(string(mounts)) {
		if dir := strings.Fields(line)[1]; rig.IsDiskMount(dir) {
			if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
				t.Logf("unmount %s, which its rig may have just removed: %v", dir, err)
			}
		}
	}
}

// hosts returns the node's /etc/hosts, which has the DNS names that the guide tells the reader to create.
func hosts() string {
	text := fmt.Sprintf("127.0.0.1 localhost\n%s %s logs-holdfast.%s", nodeIP, nodeName, outsideDomain)
	for i := range 3 {
		text += fmt.Sprintf(" logs-holdfast-%d.%s", i, outsideDomain)
	}
	return text + "\n"
}

// createNetwork creates the bridge that connects the pods and the node. The node has no other route.
func createNetwork(t *testing.T) {
	for _, line := range []string{
		"link set lo up",
		// Without a fixed MAC address, the bridge would change its address as pods come and go.
		"link add pods address 02:68:66:00:00:01 up type bridge",
		"address add " + nodeIP + "/16 dev pods",
		"route add " + serviceRange + " dev pods",
	} {
		run(t, "ip", strings.Fields(line)...)
	}
	for _, name := range []string{"ipv4/ip_forward", "bridge/bridge-nf-call-iptables"} { // Each network namespace has its own.
		must(t, os.WriteFile("/proc/sys/net/"+name, []byte("1"), 0))
	}
}

func mount(t *testing.T, source, target, kind string, flags uintptr, options string) {
	t.Helper()
	if err := syscall.Mount(source, target, kind, flags, options); err != nil {
		t.Fatalf("mount %s at %s: %v", source, target, err)
	}
}
