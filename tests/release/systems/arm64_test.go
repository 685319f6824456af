//go:build rig

package systems

import (
	"slices"
	"strings"
	"testing"
)

// pageCacheTests cannot pass under qemu-user 7.2 on any architecture: it lacks preadv2, and refuses mincore on a mapping
// with PROT_NONE.
const pageCacheTests = "^(TestOS_DropsFromThePageCache|TestResident_SeesWhatHasLeftThePageCache)$"

// The packages that keep records on the local disk must pass their short tests on arm64.
func TestStorageOnARM64(t *testing.T) {
	require(t, "qemu", "qemu-aarch64")
	packages := strings.Fields(crossGo(t, "linux/arm64", "list", "./internal/storage/...", "./internal/platform/vfs"))
	packages = slices.DeleteFunc(packages, func(name string) bool { return strings.Contains(name, "/storage/objects") })
	args := []string{"test", "-short", "-count=1", "-vet=off", "-timeout=30m", "-exec=qemu-aarch64", "-skip=" + pageCacheTests}
	t.Log(crossGo(t, "linux/arm64", append(args, packages...)...))
}
