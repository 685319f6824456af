//go:build rig

package install_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"holdfast/tests/harness/engine"
	"holdfast/tests/harness/rig"
)

// system is an operating system's root file system in a directory, in which commands run with chroot.
type system struct {
	root    string
	address string        // address of the system's broker
	systemd *net.UnixConn // receives the broker's notifications to systemd
}

// newDebian unpacks a minimal Debian system.
func newDebian(t *testing.T) *system {
	t.Helper()
	if os.Getuid() != 0 {
		rig.Missing(t, "root", "a Debian is made and entered by root only")
	}
	s := &system{root: filepath.Join(rig.TempDir(t), "root")}
	must(t, os.Mkdir(s.root, 0o755))
	if said, err := exec.Command("tar", "-xpf", engine.Debian(t), "-C", s.root, "--numeric-owner").CombinedOutput(); err != nil {
		t.Fatalf("unpack Debian: %v\n%s", err, said)
	}
	return s
}

func (s *system) path(name string) string { return filepath.Join(s.root, name) }

func (s *system) read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(s.path(name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func (s *system) copyIn(t *testing.T, from, to string) {
	t.Helper()
	content, err := os.ReadFile(from)
	if err == nil {
		err = os.WriteFile(s.path(to), content, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// run runs a shell command as root in the system, and returns its output.
func (s *system) run(t *testing.T, line string) string {
	t.Helper()
	cmd := exec.Command("timeout", "120", "chroot", s.root, "/bin/sh", "-ec", line)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "DEBIAN_FRONTEND=noninteractive",
		"HOLDFAST_BROKERS=" + s.address}
	var talk strings.Builder
	cmd.Stderr = &talk
	said, err := cmd.Output()
	t.Logf("%s\n%s%s", line, said, &talk)
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return strings.TrimSpace(string(said))
}

func (s *system) want(t *testing.T, want, line string) {
	t.Helper()
	if got := s.run(t, line); got != want {
		t.Fatalf("%s: %q, want %q", line, got, want)
	}
}

// spawn starts a program in the system as the given user.
func (s *system) spawn(t *testing.T, user string, line []string, env ...string) *rig.Process {
	t.Helper()
	id, err := strconv.Atoi(s.run(t, "id -u "+user))
	if err != nil {
		t.Fatal(err)
	}
	p, err := rig.Start(rig.Command{
		Path: line[0], Args: line[1:], Env: append([]string{"HOME=" + data}, env...),
		Log:  filepath.Join(filepath.Dir(s.root), "broker.log"),
		Root: s.root, Dir: "/", User: id,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	return p
}
