//go:build rig

package engine

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"holdfast/tests/harness/rig"
)

// Image is what containers are made of.
type Image struct {
	layers     []string // directories, the top one first
	User       string
	WorkingDir string
	Env        []string
	Cmd        []string
}

const defaultPath = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// Build follows a Dockerfile that has one instruction in each line, and its RUN lines before ADD.
func Build(tb testing.TB, dockerfile string) *Image {
	tb.Helper()
	if os.Getuid() != 0 {
		rig.Missing(tb, "root", "only root makes namespaces")
	}
	text, err := os.ReadFile(dockerfile)
	if err != nil {
		tb.Fatal(err)
	}
	image := &Image{User: "0:0", WorkingDir: "/", Env: []string{defaultPath}}
	var suite string
	var commands []string
	for line := range strings.Lines(strings.ReplaceAll(string(text), "${TARGETARCH}", runtime.GOARCH)) {
		instruction, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch instruction {
		case "", "#", "ARG", "LABEL", "EXPOSE":
		case "FROM":
			suite = strings.TrimSuffix(strings.TrimPrefix(rest, "debian:"), "-slim")
		case "RUN":
			commands = append(commands, rest)
		case "ADD":
			archive, to, _ := strings.Cut(rest, " ")
			layer := rig.TempDir(tb)
			must(tb, os.Chmod(layer, 0o755))
			must(tb, run("tar", "-xpf", filepath.Join(filepath.Dir(dockerfile), archive), "-C", layer+to, "--numeric-owner"))
			image.layers = append([]string{layer}, image.layers...)
		case "ENV":
			image.Env = append(image.Env, rest)
		case "USER":
			image.User = rest
		case "WORKDIR":
			image.WorkingDir = rest
		case "CMD":
			must(tb, json.Unmarshal([]byte(rest), &image.Cmd))
		default:
			tb.Fatalf("%s: the stand-in does not know %s", dockerfile, instruction)
		}
	}
	image.layers = append(image.layers, debian(tb, suite, commands))
	return image
}

// debian is a minimal Debian in which the commands have run. It is made once, in the user's cache directory.
func debian(tb testing.TB, suite string, commands []string) string {
	tb.Helper()
	cache, err := os.UserCacheDir()
	must(tb, err)
	root := filepath.Join(cache, "holdfast-rig", fmt.Sprintf("%s-%.6x", suite, sha256.Sum256([]byte(strings.Join(commands, "\n")))))
	if _, err := os.Stat(root); err == nil {
		return root
	}
	if _, err := exec.LookPath("debootstrap"); err != nil {
		rig.Missing(tb, "debootstrap", "it makes a clean Debian")
	}
	must(tb, os.MkdirAll(filepath.Dir(root), 0o755))
	part, err := os.MkdirTemp(filepath.Dir(root), "part-")
	must(tb, err)
	defer func() { must(tb, os.RemoveAll(part)) }()
	must(tb, os.Chmod(part, 0o755))
	must(tb, run("debootstrap", "--variant=minbase", suite, part))
	for _, command := range commands {
		must(tb, run("chroot", part, "env", "DEBIAN_FRONTEND=noninteractive", "sh", "-ec", command))
	}
	must(tb, os.Rename(part, root))
	return root
}

func run(line ...string) error {
	if said, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(line, " "), err, said[max(0, len(said)-3000):])
	}
	return nil
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
