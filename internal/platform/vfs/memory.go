package vfs

import (
	"errors"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
)

// MemoryLimits returns the limits, in bytes, within which this process must fit: the machine's memory, and
// then that of each enclosing cgroup with a limit. It returns nil if the system does not report memory, as on systems
// other than Linux.
func MemoryLimits(fsys FS) []int64 {
	machine := kibibytesOf(readPseudo(fsys, "/proc/meminfo"), "MemTotal:")
	if machine == 0 {
		return nil
	}
	all := []int64{machine}
	for line := range strings.Lines(readPseudo(fsys, "/proc/self/cgroup")) {
		switch fields := strings.SplitN(strings.TrimSpace(line), ":", 3); {
		case len(fields) < 3:
		case fields[1] == "":
			all = append(all, cgroupV2.enclosingLimits(fsys, fields[2], machine)...)
		case slices.Contains(strings.Split(fields[1], ","), "memory"):
			all = append(all, cgroupV1.enclosingLimits(fsys, fields[2], machine)...)
		}
	}
	return all
}

// cgroupLayout holds the mount point and the memory file names of one version of Linux cgroups.
type cgroupLayout struct {
	root      string
	limits    []string
	inherited string // inherited is the label in memory.stat of the lowest limit of all enclosing cgroups.
}

var (
	cgroupV1 = cgroupLayout{root: "/sys/fs/cgroup/memory", limits: []string{"memory.limit_in_bytes"},
		inherited: "hierarchical_memory_limit "}
	cgroupV2 = cgroupLayout{root: "/sys/fs/cgroup", limits: []string{"memory.max", "memory.high"}}
)

// enclosingLimits walks from the cgroup `group` up to the root, and returns each memory limit that is at most the
// machine's total. Under LXD the two are equal, because /proc/meminfo shows the container's limit.
// The root is included because a container often sees its cgroup under the host's name but has it
// mounted as the root.
func (g cgroupLayout) enclosingLimits(fsys FS, group string, machine int64) (all []int64) {
	for group = path.Join("/", group); ; group = path.Dir(group) {
		for _, name := range g.limits {
			limit, isSet := numberIn(fsys, path.Join(g.root, group, name))
			if isSet && limit <= machine {
				all = append(all, limit)
			}
		}
		if group == "/" {
			return g.withInherited(fsys, all, machine)
		}
	}
}

// withInherited adds the limit of the cgroups above the mounted root, if it is lower than all others. A container
// cannot see those cgroups, and only version 1 reports their limit.
func (g cgroupLayout) withInherited(fsys FS, all []int64, machine int64) []int64 {
	if g.inherited == "" {
		return all
	}
	limit, isSet := numberAfter(readPseudo(fsys, path.Join(g.root, "memory.stat")), g.inherited, 63)
	if !isSet || limit > machine || slices.ContainsFunc(all, func(other int64) bool { return other <= limit }) {
		return all
	}
	return append(all, limit)
}

func numberIn(fsys FS, name string) (int64, bool) {
	n, err := strconv.ParseUint(strings.TrimSpace(readPseudo(fsys, name)), 10, 63)
	return int64(n), err == nil
}

// kibibytesOf finds a line such as "MemTotal: 12 kB" by its label and returns the value in bytes, or 0 if there is
// no such line.
func kibibytesOf(info, label string) int64 {
	n, _ := numberAfter(info, label, 50)
	return n << 10
}

// numberAfter returns the number of at most `bits` bits that follows the label, or 0 and false if there is none.
func numberAfter(text, label string, bits int) (int64, bool) {
	_, rest, _ := strings.Cut(text, label)
	words := strings.Fields(rest)
	if len(words) == 0 {
		return 0, false
	}
	n, err := strconv.ParseUint(words[0], 10, bits)
	if err != nil {
		return 0, false
	}
	return int64(n), true
}

// readPseudo returns the first 4 KiB of a kernel pseudo-file, which reports no size. It returns "" if the read
// fails.
func readPseudo(fsys FS, name string) string {
	f, err := fsys.OpenFile(name, 0)
	if err != nil {
		return ""
	}
	defer f.Close()
	text := make([]byte, 4<<10)
	n, err := f.ReadAt(text, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return ""
	}
	return string(text[:n])
}
