//go:build rig

package machines

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"holdfast/tests/harness/netns"
	"holdfast/tests/harness/rig"
)

func requireEmulator(t *testing.T) {
	if runtime.GOARCH != "amd64" {
		rig.Missing(t, "qemu", "the machines' disk can be built only on amd64")
	}
	for _, program := range []string{"qemu-system-x86_64", "debootstrap", "dpkg-deb", "mkfs.ext4"} {
		if _, err := exec.LookPath(program); err != nil {
			rig.Missing(t, "qemu", err.Error())
		}
	}
	netns.Require(t, "ip link add name lan type bridge")
}

// buildDisk returns a directory with the machines' disk and kernel. addPackages fills the disk's /root, given the
// path of the release's .deb.
func buildDisk(t *testing.T, addPackages func(deb, home string)) string {
	dir := rig.TempDir(t)
	home := filepath.Join(dir, "root", "root")
	must(t, os.MkdirAll(home, 0o755))
	addPackages(releasedPackage(t), home)
	runOnHost(t, "sh", "testdata/disk.sh", debian(t), dir)
	must(t, os.RemoveAll(filepath.Dir(home)))
	return dir
}

// debian returns the path of the archive that testdata/debian.sh builds. It is cached until that script changes.
func debian(t *testing.T) string {
	const script = "testdata/debian.sh"
	text, err := os.ReadFile(script)
	must(t, err)
	cache, err := os.UserCacheDir()
	must(t, err)
	archive := filepath.Join(cache, "holdfast-rig", fmt.Sprintf("machine-%.6x.tar", sha256.Sum256(text)))
	if _, err := os.Stat(archive); err != nil {
		must(t, os.MkdirAll(filepath.Dir(archive), 0o755))
		runOnHost(t, "sh", script, filepath.Join(t.TempDir(), "root"), archive)
	}
	return archive
}

func releasedPackage(t *testing.T) string {
	dir := os.Getenv("HOLDFAST_RIG_DIST")
	if dir == "" {
		dir = rig.Dist(t, t.TempDir(), "")
	}
	found, err := filepath.Glob(filepath.Join(dir, "holdfast_*_amd64.deb"))
	if err != nil || len(found) != 1 {
		t.Fatalf("want one .deb for amd64 in %s, found %v: %v", dir, found, err)
	}
	return found[0]
}

// repack writes a copy of the package to dir, after `edit` has changed its unpacked files.
func repack(t *testing.T, deb, dir string, edit func(root string)) {
	root := filepath.Join(t.TempDir(), "package")
	runOnHost(t, "dpkg-deb", "--raw-extract", deb, root)
	edit(root)
	must(t, os.MkdirAll(dir, 0o755))
	runOnHost(t, "dpkg-deb", "-Znone", "--build", root, dir)
}

func runOnHost(t *testing.T, program string, args ...string) {
	t.Helper()
	if output, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, output)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
