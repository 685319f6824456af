//go:build rig

package install_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// built is the release build that all tests share. TestMain removes it.
var built struct {
	once     sync.Once
	dir      string
	complete bool
}

// release returns the directory of the release files: the one that HOLDFAST_RIG_DIST names, or else a new build.
func release(t *testing.T) string {
	t.Helper()
	if dir := os.Getenv("HOLDFAST_RIG_DIST"); dir != "" {
		return dir
	}
	return builtRelease(t)
}

// builtRelease builds the release files of this checkout once, for this machine, and returns their directory.
func builtRelease(t *testing.T) string {
	t.Helper()
	built.once.Do(func() {
		var err error
		if built.dir, err = os.MkdirTemp("", "holdfast-rig-"); err != nil {
			t.Fatal(err)
		}
		rig.Dist(t, built.dir, "umask 022")
		built.complete = true
	})
	if !built.complete {
		t.Fatal("there is no release: see the test that was to build it")
	}
	return filepath.Join(built.dir, "dist")
}

// find returns the path of the only release file whose name has the given ending.
func find(t *testing.T, dir, ending string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, "*"+ending))
	if err != nil || len(found) != 1 {
		t.Fatalf("%d files end in %s, want one (%v)", len(found), ending, err)
	}
	return found[0]
}

// holdfast must build for the other operating systems that a release supports.
func TestOtherSystems(t *testing.T) {
	for _, system := range []string{"darwin", "windows"} {
		cmd := exec.Command("go", "build", "-trimpath", "-o", os.DevNull, "./cmd/holdfast")
		cmd.Dir, cmd.Env = rig.Root(), append(os.Environ(), "CGO_ENABLED=0", "GOOS="+system)
		if said, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", system, err, said)
		}
	}
}

// Two builds of the same commit, in different directories and environments, must produce identical files.
func TestSameBytes(t *testing.T) {
	began := time.Now()
	one, two := builtRelease(t), rig.Dist(t, rig.TempDir(t), "umask 077; export TZ=Asia/Tokyo LC_ALL=C.UTF-8")
	files, err := os.ReadDir(one)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		a, err1 := os.ReadFile(filepath.Join(one, f.Name()))
		b, err2 := os.ReadFile(filepath.Join(two, f.Name()))
		if err1 != nil || err2 != nil || !bytes.Equal(a, b) {
			t.Errorf("%s differs: %d and %d bytes (%v, %v)", f.Name(), len(a), len(b), err1, err2)
		}
	}
	for _, ending := range []string{".deb", ".rpm", ".tar.gz", "_image.tar", "_sbom.cdx.json"} {
		find(t, one, ending)
	}
	check := exec.Command("sha256sum", "--check", "--strict", "SHA256SUMS")
	check.Dir = one
	if said, err := check.CombinedOutput(); err != nil {
		t.Errorf("SHA256SUMS: %v\n%s", err, said)
	}
	rig.Record(t, rig.Result{What: "make dist in two places: the same bytes", Rounds: 2, Seconds: time.Since(began).Seconds()})
}
