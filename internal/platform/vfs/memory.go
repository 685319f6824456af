package vfs

import (
	"errors"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Memory is that of a machine or of a control group. The page cache is not free.
type Memory struct{ Free, Total int64 }

// Memories returns those that the page cache of this process has to fit in: the machine's, and that of each control group around
// the process that has a limit. It is empty where the system does not tell, as on others than Linux.
func Memories(fsys FS) []Memory {
	info := readPseudo(fsys, "/proc/meminfo")
	machine := Memory{Free: kibibytesOf(info, "MemFree:"), Total: kibibytesOf(info, "MemTotal:")}
	if machine.Total == 0 {
		return nil
	}
	all := []Memory{machine}
	for line := range strings.Lines(readPseudo(fsys, "/proc/self/cgroup")) {
		switch fields := strings.SplitN(strings.TrimSpace(line), ":", 3); {
		case len(fields) < 3:
		case fields[1] == "":
			all = append(all, groupsV2.around(fsys, fields[2], machine.Total)...)
		case slices.Contains(strings.Split(fields[1], ","), "memory"):
			all = append(all, groupsV1.around(fsys, fields[2], machine.Total)...)
		}
	}
	return all
}

// groups is one version of Linux's control groups: where they are mounted, and the names of their files.
type groups struct {
	root, used string
	limits     []string
}

var (
	groupsV1 = groups{root: "/sys/fs/cgroup/memory", used: "memory.usage_in_bytes", limits: []string{"memory.limit_in_bytes"}}
	groupsV2 = groups{root: "/sys/fs/cgroup", used: "memory.current", limits: []string{"memory.max", "memory.high"}}
)

// around goes from a group up to the root, and takes the limits that are less than the machine has. A container often knows its
// group by the host's name, but has it mounted as the root.
func (g groups) around(fsys FS, group string, machine int64) (all []Memory) {
	for group = path.Join("/", group); ; group = path.Dir(group) {
		for _, name := range g.limits {
			limit, isSet := numberIn(fsys, path.Join(g.root, group, name))
			if !isSet || limit >= machine {
				continue
			}
			used, isKnown := numberIn(fsys, path.Join(g.root, group, g.used))
			if !isKnown {
				used = limit
			}
			all = append(all, Memory{Free: max(limit-used, 0), Total: limit})
		}
		if group == "/" {
			return all
		}
	}
}

func numberIn(fsys FS, name string) (int64, bool) {
	n, err := strconv.ParseUint(strings.TrimSpace(readPseudo(fsys, name)), 10, 63)
	return int64(n), err == nil
}

// kibibytesOf returns the bytes of a line such as "MemFree: 12 kB", or 0.
func kibibytesOf(info, label string) int64 {
	_, rest, _ := strings.Cut(info, label)
	number, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
	n, err := strconv.ParseUint(number, 10, 50)
	if err != nil {
		return 0
	}
	return int64(n) << 10
}

// readPseudo reads the beginning of a file of the kernel, which has no size. It is empty if that fails.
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
