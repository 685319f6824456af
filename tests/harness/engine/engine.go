//go:build rig

package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"holdfast/tests/harness/rig"
)

// gateway is the host's address on the bridge. It is of the range that is set aside for tests of networks.
const gateway = "198.18.0.1"

// Engine is one host with one network of containers, all of one image.
type Engine struct {
	tb    testing.TB
	image *Image
	dir   string
	host  *holder

	mu         sync.Mutex
	containers []*Container
}

// New makes a host. Its containers end with the test.
func New(tb testing.TB, image *Image) *Engine {
	tb.Helper()
	if _, err := exec.LookPath("ip"); err != nil {
		rig.Missing(tb, "ip", "it connects the containers")
	}
	e := &Engine{tb: tb, image: image, dir: rig.TempDir(tb)}
	var err error
	e.host, err = hold(syscall.CLONE_NEWNET)
	must(tb, err)
	tb.Cleanup(func() {
		for _, c := range e.Containers() {
			if tb.Failed() {
				tb.Logf("log of %s:\n%s", c.Name, c.Log())
			}
			c.remove()
		}
		e.host.end()
	})
	must(tb, e.host.sh("-n", "ip link set lo up; ip link add bridge0 type bridge; ip addr add $1/24 dev bridge0; ip link set bridge0 up",
		gateway))
	return e
}

// Containers are all that were created.
func (e *Engine) Containers() []*Container {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.containers)
}

// OnHost is a program of this machine that sees the published ports on localhost.
func (e *Engine) OnHost(ctx context.Context, line ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "nsenter", append([]string{"-t", e.host.pid(), "-n"}, line...)...)
}

// holder is a process that does nothing but keep namespaces. Their mounts and links end with it.
type holder struct{ cmd *exec.Cmd }

func hold(namespaces uintptr) (*holder, error) {
	cmd := exec.Command("sleep", "infinity")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: namespaces, Pdeathsig: syscall.SIGKILL}
	return &holder{cmd}, cmd.Start()
}

func (h *holder) pid() string { return strconv.Itoa(h.cmd.Process.Pid) }

// sh runs a script in the namespaces that a flag of nsenter names.
func (h *holder) sh(namespaces, script string, args ...string) error {
	return run(append([]string{"nsenter", "-t", h.pid(), namespaces, "sh", "-ec", script, "sh"}, args...)...)
}

func (h *holder) end() {
	_ = h.cmd.Process.Kill() // it may have ended before
	_ = h.cmd.Wait()
}

// socketOnHost opens a socket in the host's network, where it stays.
func socketOnHost[T any](e *Engine, open func() (T, error)) (socket T, err error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err1 := os.Open("/proc/thread-self/ns/net")
	host, err2 := os.Open("/proc/" + e.host.pid() + "/ns/net")
	defer own.Close()
	defer host.Close()
	if err := errors.Join(err1, err2); err != nil {
		return socket, err
	}
	if err := unix.Setns(int(host.Fd()), unix.CLONE_NEWNET); err != nil {
		return socket, err
	}
	socket, err = open()
	if err := unix.Setns(int(own.Fd()), unix.CLONE_NEWNET); err != nil {
		panic(err) // other goroutines would run in the wrong network
	}
	return socket, err
}

// publish carries connections from a port of the host to an address, as Docker's proxy does: it accepts them also while
// nobody listens there.
func (e *Engine) publish(port int, to string) (net.Listener, error) {
	l, err := socketOnHost(e, func() (net.Listener, error) { return net.Listen("tcp4", fmt.Sprintf(":%d", port)) })
	if err != nil {
		return nil, err
	}
	go func() {
		for {
			outer, err := l.Accept()
			if err != nil {
				return
			}
			go e.carry(outer, to)
		}
	}()
	return l, nil
}

func (e *Engine) carry(outer net.Conn, to string) {
	defer outer.Close()
	inner, err := socketOnHost(e, func() (net.Conn, error) { return net.Dial("tcp4", to) })
	if err != nil {
		return
	}
	go func() {
		defer inner.Close()
		_, _ = io.Copy(inner, outer) // either end may hang up
	}()
	_, _ = io.Copy(outer, inner)
}
