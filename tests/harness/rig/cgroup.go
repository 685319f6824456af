package rig

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Cage is a control group: what its processes may take of one thing together.
type Cage struct{ dir string }

// NewCage makes a control group of one controller, "memory" or "cpu", with the given
// limits by file name. Without root, or where the kernel has no such hierarchy, the
// test is Missing "cgroup".
func NewCage(tb testing.TB, controller string, limits map[string]string) *Cage {
	tb.Helper()
	c := &Cage{dir: filepath.Join(ownCgroup(controller), fmt.Sprintf("holdfast-rig-%d-%d", os.Getpid(), time.Now().UnixNano()))}
	if err := os.Mkdir(c.dir, 0o755); err != nil {
		Missing(tb, "cgroup", err.Error())
	}
	tb.Cleanup(func() {
		for range 100 { // its last process may still be leaving
			if os.Remove(c.dir) == nil {
				return
			}
			time.Sleep(20 * time.Millisecond)
		}
		tb.Errorf("%s is still there", c.dir)
	})
	for name, value := range limits {
		if err := os.WriteFile(filepath.Join(c.dir, name), []byte(value), 0o644); err != nil {
			Missing(tb, "cgroup", err.Error())
		}
	}
	return c
}

// ownCgroup returns the directory of this process's control group, so that a cage stays within the limits that the
// test runs under. A container may see its group only as the root.
func ownCgroup(controller string) string {
	root := filepath.Join("/sys/fs/cgroup", controller)
	text, _ := os.ReadFile("/proc/self/cgroup") // Without it, the root remains.
	for line := range strings.Lines(string(text)) {
		if _, group, found := strings.Cut(strings.TrimSpace(line), ":"+controller+":"); found {
			if _, err := os.Stat(filepath.Join(root, group)); err == nil {
				return filepath.Join(root, group)
			}
		}
	}
	return root
}

// Dir is the directory of the control group.
func (c *Cage) Dir() string { return c.dir }

// Take puts a running process into the cage. What it had before is not counted.
func (c *Cage) Take(p *Process) error {
	return os.WriteFile(filepath.Join(c.dir, "cgroup.procs"), []byte(strconv.Itoa(p.PID())), 0o644)
}

// Free lets a process out again.
func (c *Cage) Free(p *Process) error {
	return os.WriteFile(filepath.Join(filepath.Dir(c.dir), "cgroup.procs"), []byte(strconv.Itoa(p.PID())), 0o644)
}

// Read is the number in one of the cage's files.
func (c *Cage) Read(name string) (int64, error) {
	b, err := os.ReadFile(filepath.Join(c.dir, name))
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64)
}

// Stat is the number behind a key in one of the cage's files.
func (c *Cage) Stat(name, key string) (int64, error) {
	b, err := os.ReadFile(filepath.Join(c.dir, name))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(b)) {
		if value, ok := strings.CutPrefix(line, key+" "); ok {
			return strconv.ParseInt(strings.TrimSpace(value), 10, 64)
		}
	}
	return 0, fmt.Errorf("%s has no %s", name, key)
}
