package stores

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// Program returns the path of a program from a conda-forge package, and installs the package if necessary. If the
// installation fails, it calls rig.Missing with the package's name.
func Program(tb testing.TB, pkg, version, name string) string {
	tb.Helper()
	prefix, err := install(tb.Context(), pkg+"-"+version, func(cache, prefix string) []string {
		return []string{"micromamba", "create", "--yes", "--quiet", "--root-prefix", filepath.Join(cache, "conda"),
			"--prefix", prefix, "--override-channels", "--channel", "conda-forge", pkg + "=" + version}
	})
	if err != nil {
		rig.Missing(tb, pkg, fmt.Sprintf("install it from conda-forge with micromamba: %v", err))
	}
	return filepath.Join(prefix, "bin", name)
}

// install runs a command that installs a program into the directory `name` of the user's cache, and returns that
// directory. A marker file shows that the installation is complete, because a conda environment cannot be renamed
// into place.
func install(ctx context.Context, name string, command func(cache, prefix string) []string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	cache = filepath.Join(cache, "holdfast-rig")
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", err
	}
	prefix := filepath.Join(cache, name)
	lock, err := os.OpenFile(prefix+".lock", os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	// One process installs while the others wait for the lock.
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", err
	}
	complete := filepath.Join(prefix, "complete")
	if _, err := os.Stat(complete); err == nil {
		return prefix, nil
	}
	if err := os.RemoveAll(prefix); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	args := command(cache, prefix)
	out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w\n%.2000s", err, out)
	}
	return prefix, os.WriteFile(complete, nil, 0o644)
}

// NodePackage installs a package from npm if necessary, and returns the node_modules directory that holds it. If the
// installation fails, it calls rig.Missing with the package's name.
func NodePackage(tb testing.TB, pkg, version string) string {
	tb.Helper()
	prefix, err := install(tb.Context(), pkg+"-"+version, func(_, prefix string) []string {
		return []string{"npm", "install", "--prefix", prefix, "--ignore-scripts", "--no-audit", "--no-fund", pkg + "@" + version}
	})
	if err != nil {
		rig.Missing(tb, pkg, fmt.Sprintf("install it with npm: %v", err))
	}
	return filepath.Join(prefix, "node_modules")
}

// DebianPackage unpacks a Debian package if necessary, and returns the directory that holds its files. The package
// is not installed, so none of its services starts. If the download fails, DebianPackage calls rig.Missing with the
// package's name.
func DebianPackage(tb testing.TB, pkg string) string {
	tb.Helper()
	prefix, err := install(tb.Context(), "debian-"+pkg, func(_, prefix string) []string {
		return []string{"sh", "-ec", `mkdir "$1"; cd "$1"; apt-get download "$2"; dpkg -x ./*.deb .; rm ./*.deb`, "sh", prefix, pkg}
	})
	if err != nil {
		rig.Missing(tb, pkg, fmt.Sprintf("download it with apt-get: %v", err))
	}
	return prefix
}

// MavenArchive unpacks the tar.gz archive of an artifact from Maven Central if necessary, and returns the directory
// that holds its files. The shell command `prepare` runs there once. If a step fails, MavenArchive calls rig.Missing.
func MavenArchive(tb testing.TB, group, artifact, version, prepare string) string {
	tb.Helper()
	const script = `mkdir "$1"; cd "$1"; mvn -q -B dependency:copy -Dartifact="$2:tar.gz" -DoutputDirectory=.
		tar xzf ./*.tar.gz --strip-components=1; rm ./*.tar.gz; `
	prefix, err := install(tb.Context(), artifact+"-"+version, func(_, prefix string) []string {
		return []string{"sh", "-ec", script + prepare, "sh", prefix, group + ":" + artifact + ":" + version}
	})
	if err != nil {
		rig.Missing(tb, artifact, fmt.Sprintf("install it with Maven: %v", err))
	}
	return prefix
}
