package vfs_test

import (
	"errors"
	"path"
	"runtime"
	"slices"
	"testing"

	"holdfast/internal/platform/vfs"
)

const meminfo = "MemTotal:       1000 kB\nMemFree:         400 kB\nMemAvailable:    900 kB\n"

func kernelWith(t *testing.T, files map[string]string) vfs.FS {
	fsys := vfs.NewMem(1)
	for name, text := range files {
		if err := errors.Join(fsys.MkdirAll(path.Dir(name)), vfs.WritePrivateFile(fsys, name, []byte(text))); err != nil {
			t.Fatal(err)
		}
	}
	return fsys
}

func TestMemories(t *testing.T) {
	const machine = 1000 << 10
	for name, c := range map[string]struct {
		files map[string]string
		want  []int64
	}{
		"a limit that is shown as the machine's memory": {map[string]string{"/proc/self/cgroup": "0::/\n",
			"/sys/fs/cgroup/memory.max": "1024000\n"}, []int64{machine, 1024000}},
		"no limit": {map[string]string{"/proc/self/cgroup": "0::/a\n", "/sys/fs/cgroup/a/memory.max": "max\n"}, []int64{machine}},
		"a pod's limit, and a service's own": {map[string]string{"/proc/self/cgroup": "0::/pod/app\n",
			"/sys/fs/cgroup/pod/memory.max":      "9000\n",
			"/sys/fs/cgroup/pod/app/memory.high": "5000\n",
		}, []int64{machine, 5000, 9000}},
		"version 1, mounted as the root": {map[string]string{"/proc/self/cgroup": "5:cpu:/\n4:memory:/docker/1f\n0::/\n",
			"/sys/fs/cgroup/memory/memory.limit_in_bytes": "7000\n",
			"/sys/fs/cgroup/memory/memory.stat":           "hierarchical_memory_limit 7000\n",
		}, []int64{machine, 7000}},
		"version 1 with a limit above the container": {map[string]string{"/proc/self/cgroup": "4:memory:/ecs/task/1f\n",
			"/sys/fs/cgroup/memory/memory.stat": "cache 1\nhierarchical_memory_limit 6000\nhierarchical_memsw_limit 9000\n",
		}, []int64{machine, 6000}},
		"version 1 without a limit": {map[string]string{"/proc/self/cgroup": "4:memory:/\n",
			"/sys/fs/cgroup/memory/memory.stat":           "hierarchical_memory_limit 9223372036854771712\n",
			"/sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n"}, []int64{machine}},
	} {
		c.files["/proc/meminfo"] = meminfo
		if got := vfs.MemoryLimits(kernelWith(t, c.files)); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
	if got := vfs.MemoryLimits(vfs.NewMem(1)); got != nil {
		t.Errorf("a system that does not tell has %v", got)
	}
	if got := vfs.MemoryLimits(vfs.OS{}); runtime.GOOS == "linux" && (len(got) == 0 || got[0] <= 0) {
		t.Errorf("this machine has %v", got)
	}
}

func FuzzMemories(f *testing.F) {
	f.Add(meminfo, "0::/../a\n4:memory:b\n", "7000\n")
	f.Fuzz(func(t *testing.T, info, groups, limit string) {
		files := map[string]string{"/proc/meminfo": info, "/proc/self/cgroup": groups, "/sys/fs/cgroup/memory.max": limit}
		for _, m := range vfs.MemoryLimits(kernelWith(t, files)) {
			if m < 0 {
				t.Errorf("a limit of %d bytes", m)
			}
		}
	})
}
