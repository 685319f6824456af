//go:build rig

package engine

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// Spec says what a container runs. What is empty comes from the image.
type Spec struct {
	Name       string
	Aliases    []string // further names in the network
	Hostname   string
	User       string // UID:GID, or root
	Entrypoint []string
	Cmd        []string
	Env        []string
	Ports      map[int]int       // the host's port for one of the container; 0: any
	Volumes    map[string]string // the name of a volume for a directory
}

// Container is a file system and an address, and at times a process.
type Container struct {
	Spec
	ID      string
	Address string

	engine    *Engine
	dir       string
	holder    *holder
	published []net.Listener
	process   atomic.Pointer[process] // nil: never started
	removed   atomic.Bool
}

// process is one run of a container's command.
type process struct {
	cmd   *exec.Cmd
	began time.Time
	done  chan struct{}
}

// Create makes a container. It has its ports and its files, and does not run yet.
func (e *Engine) Create(s Spec) (*Container, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	n := len(e.containers) + 2
	c := &Container{Spec: s, engine: e, ID: fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, e.dir, n))),
		Address: fmt.Sprintf("%s%d", strings.TrimSuffix(gateway, "1"), n), dir: filepath.Join(e.dir, strconv.Itoa(n))}
	c.Name, c.Hostname, c.User = cmp.Or(s.Name, c.ID[:12]), cmp.Or(s.Hostname, c.ID[:12]), cmp.Or(s.User, e.image.User)
	if s.Entrypoint == nil && s.Cmd == nil {
		c.Cmd = e.image.Cmd
	}
	var err error
	if c.holder, err = hold(syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWUTS); err != nil {
		return nil, err
	}
	e.containers = append(e.containers, c)
	if err := c.mount(); err != nil {
		return nil, err
	}
	return c, errors.Join(c.connect(n), e.writeHosts())
}

func (c *Container) root() string { return filepath.Join(c.dir, "root") }

func (c *Container) mount() error {
	err := c.holder.sh("-m", `mount --make-rprivate /; mkdir -p "$1"; cd "$1"; mkdir upper work root
		mount -t overlay overlay -o "lowerdir=$2,upperdir=$1/upper,workdir=$1/work" root; : >root/etc/resolv.conf; : >log`,
		c.dir, strings.Join(c.engine.image.layers, ":"))
	for dir, name := range c.Volumes {
		// A new volume is a copy of the directory that it covers.
		err = errors.Join(err, c.holder.sh("-m", `mkdir -p "$2"; [ -d "$1" ] || cp -a "$2" "$1"; mount --bind "$1" "$2"`,
			filepath.Join(c.engine.dir, "volume-"+name), c.root()+dir))
	}
	return err
}

func (c *Container) connect(n int) error {
	link := "veth" + strconv.Itoa(n)
	err := errors.Join(
		c.engine.host.sh("-n", "ip link add $1 type veth peer name eth0 netns $2; ip link set $1 master bridge0 up", link, c.holder.pid()),
		c.holder.sh("-n", "ip link set lo up; ip addr add $1/24 dev eth0; ip link set eth0 up", c.Address),
		c.holder.sh("-u", `hostname "$1"`, c.Hostname))
	if err != nil {
		return err
	}
	for inner, outer := range c.Ports {
		l, err := c.engine.publish(outer, fmt.Sprintf("%s:%d", c.Address, inner))
		if err != nil {
			return err
		}
		c.published = append(c.published, l)
		c.Ports[inner] = l.Addr().(*net.TCPAddr).Port
	}
	return nil
}

// writeHosts tells every container the names of all.
func (e *Engine) writeHosts() (err error) {
	hosts := "127.0.0.1 localhost\n" + gateway + " host.docker.internal\n"
	present := slices.DeleteFunc(slices.Clone(e.containers), func(c *Container) bool { return c.removed.Load() })
	for _, c := range present {
		hosts += strings.Join(append([]string{c.Address, c.Hostname, c.Name}, c.Aliases...), " ") + "\n"
	}
	for _, c := range present {
		err = errors.Join(err, os.WriteFile(c.Path("/etc/hosts"), []byte(hosts), 0o644))
	}
	return err
}

// Path is where the test finds a file of the container.
func (c *Container) Path(name string) string {
	return filepath.Join("/proc", c.holder.pid(), "root", c.root(), name)
}

// inside is a command line that becomes the container's user in its file system.
func (c *Container) inside(line []string) []string {
	user, group, _ := strings.Cut(c.User, ":")
	image := c.engine.image
	return slices.Concat([]string{"chroot", c.root(), "setpriv", "--reuid", user, "--regid", cmp.Or(group, "0"), "--clear-groups",
		"--pdeathsig", "KILL", "env", "-i", "-C", image.WorkingDir, "HOME=" + image.WorkingDir, "HOSTNAME=" + c.Hostname},
		image.Env, c.Env, line)
}

// Start runs the container's command as process 1. It may be started again after it has ended.
func (c *Container) Start() error {
	log, err := os.OpenFile(filepath.Join(c.dir, "log"), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	defer log.Close()
	line := []string{"-t", c.holder.pid(), "-m", "-u", "-n", "sh", "-ec", `mount -t proc proc "$0/proc"; exec "$@"`, c.root()}
	cmd := exec.Command("nsenter", append(line, c.inside(slices.Concat(c.Entrypoint, c.Cmd))...)...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return err
	}
	p := &process{cmd: cmd, began: time.Now(), done: make(chan struct{})}
	c.process.Store(p)
	go func() {
		_ = cmd.Wait() // the status is in cmd
		close(p.done)
	}()
	return nil
}

// Running reports whether process 1 is alive.
func (c *Container) Running() bool {
	_, ended := c.Wait(0)
	return !ended && c.process.Load() != nil
}

// Wait waits for the end of process 1, at most that long. A signal gives the status -1.
func (c *Container) Wait(limit time.Duration) (status int, ended bool) {
	p := c.process.Load()
	if p == nil {
		return 0, false
	}
	select {
	case <-p.done:
	case <-time.After(limit):
	}
	select {
	case <-p.done:
		return p.cmd.ProcessState.ExitCode(), true
	default:
		return 0, false
	}
}

// Stop sends SIGTERM, and SIGKILL after the limit. It returns the exit status.
func (c *Container) Stop(limit time.Duration) int {
	p := c.process.Load()
	if p == nil {
		return 0
	}
	if limit > 0 {
		_ = p.cmd.Process.Signal(syscall.SIGTERM) // it may have ended
		c.Wait(limit)
	}
	_ = p.cmd.Process.Kill()
	<-p.done
	return p.cmd.ProcessState.ExitCode()
}

// Exec is a command beside process 1, as `docker exec` runs it.
func (c *Container) Exec(ctx context.Context, line ...string) *exec.Cmd {
	pid := strconv.Itoa(c.process.Load().cmd.Process.Pid)
	enter := []string{"-t", c.holder.pid(), "-m", "-u", "-n", "--pid=/proc/" + pid + "/ns/pid"}
	cmd := exec.CommandContext(ctx, "nsenter", append(enter, c.inside(line)...)...)
	cmd.WaitDelay = time.Second
	return cmd
}

// Log is all that the container has printed.
func (c *Container) Log() string {
	text, err := os.ReadFile(filepath.Join(c.dir, "log"))
	if err != nil {
		return err.Error()
	}
	return string(text)
}

func (c *Container) remove() {
	if c.removed.Swap(true) {
		return
	}
	c.Stop(0)
	for _, l := range c.published {
		l.Close()
	}
	c.holder.end()
}
