//go:build rig

package engine

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"holdfast/tests/harness/rig"
)

// Build builds an image from a Dockerfile, with the Dockerfile's directory as the context. A locally built Debian
// image substitutes for debian:bookworm-slim.
func (e *Engine) Build(tb testing.TB, dockerfile, tag string) {
	tb.Helper()
	e.Podman(tb, "import", "--change", "ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
		Debian(tb), "docker.io/library/debian:bookworm-slim")
	build := exec.CommandContext(tb.Context(), "podman", "build", "--pull-never", "--network", "host", "--layers=false",
		"-t", tag, "-f", dockerfile, filepath.Dir(dockerfile))
	build.Env = e.env()
	_, err := Output(build)
	must(tb, err)
}

// Debian returns the path of a tar archive of a minimal Debian 12. The archive is built once and kept in the user's
// cache directory.
func Debian(tb testing.TB) string {
	tb.Helper()
	cache, err := os.UserCacheDir()
	must(tb, err)
	archive := filepath.Join(cache, "holdfast-rig", "bookworm.tar")
	if _, err := os.Stat(archive); err == nil {
		return archive
	}
	if _, err := exec.LookPath("debootstrap"); err != nil {
		rig.Missing(tb, "debootstrap", "it makes a clean Debian")
	}
	must(tb, os.MkdirAll(filepath.Dir(archive), 0o755))
	_, err = Output(exec.Command("sh", "-ec", `debootstrap --variant=minbase bookworm "$1"
		tar -C "$1" --numeric-owner --exclude='./var/cache/apt/archives/*.deb' -cf "$2.$$" .
		mv "$2.$$" "$2"`, "sh", filepath.Join(rig.TempDir(tb), "root"), archive))
	must(tb, err)
	return archive
}
