//go:build rig

package engine

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// configs holds Podman's configuration files, which confine Podman to one directory and let it run without systemd.
// runc is used because, unlike crun, it accepts a mix of cgroups v1 and v2. The ulimits are lowered because
// Podman's defaults exceed what some machines allow.
var configs = map[string]string{
	"containers.conf": `[containers]
default_ulimits = ["nofile=20000:20000", "nproc=10000:10000"]
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
pull_policy = "never"
tmp_dir = "DIR/tmp"
[network]
network_backend = "netavark"
network_config_dir = "DIR/networks"
`,
	"storage.conf": `[storage]
driver = "overlay"
graphroot = "DIR/root"
runroot = "DIR/run"
[storage.options.overlay]
skip_mount_home = "true"
`,
}

// serve is a shell script that serves the Docker API until its standard input closes, and then removes all
// containers. The containers are therefore removed even if the test is killed.
const serve = `ip link set lo up
podman system service --time 0 "$DOCKER_HOST" &
read -r _
podman rm --all --force --time 0
kill $!
wait`

// Engine is a private Podman instance with its own images. Only one test may use it at a time.
type Engine struct {
	dir     string
	service *exec.Cmd
	input   io.Closer
}

// Start starts a Podman instance without images. The instance outlives the test, so that later tests can reuse its
// images. The caller must call Close.
func Start(tb testing.TB) *Engine {
	tb.Helper()
	if os.Getuid() != 0 {
		rig.Missing(tb, "root", "only root makes namespaces")
	}
	for _, name := range []string{"podman", "runc", "iptables", "ip", "kcat"} {
		if _, err := exec.LookPath(name); err != nil {
			rig.Missing(tb, "podman", "no "+name+"; apt-get install podman runc conmon netavark aardvark-dns iptables iproute2 kcat")
		}
	}
	dir, err := os.MkdirTemp("", "holdfast-podman-")
	must(tb, err)
	for name, text := range configs {
		must(tb, os.WriteFile(filepath.Join(dir, name), []byte(strings.ReplaceAll(text, "DIR", dir)), 0o644))
	}
	log, err := os.Create(filepath.Join(dir, "service.log"))
	must(tb, err)
	defer log.Close()
	e := &Engine{dir: dir, service: exec.Command("sh", "-c", serve)}
	e.service.Env, e.service.Dir, e.service.Stdout, e.service.Stderr = e.env(), dir, log, log
	e.service.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Setpgid: true}
	e.input, err = e.service.StdinPipe()
	must(tb, err)
	must(tb, e.service.Start())
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if _, err := os.Stat(e.socket()); err == nil {
			return e
		}
	}
	said, _ := os.ReadFile(log.Name())
	tb.Fatalf("Podman does not serve (%v):\n%s", e.Close(), said)
	return nil
}

// Close stops Podman and removes its files.
func (e *Engine) Close() error {
	e.input.Close()
	if err := e.service.Wait(); err != nil {
		return err
	}
	return os.RemoveAll(e.dir)
}

func (e *Engine) socket() string { return filepath.Join(e.dir, "api.sock") }

// env returns the environment for Podman commands. Of the user's variables it keeps only PATH, because the others
// may point to another container engine.
func (e *Engine) env() []string {
	return []string{"PATH=" + os.Getenv("PATH"), "HOME=" + e.dir, "DOCKER_HOST=unix://" + e.socket(),
		"CONTAINERS_CONF=" + e.dir + "/containers.conf", "CONTAINERS_STORAGE_CONF=" + e.dir + "/storage.conf"}
}

// OnHost returns a command that runs a local program in the engine's network namespace. The program sees the
// containers' published ports on localhost, and DOCKER_HOST points to this engine.
func (e *Engine) OnHost(ctx context.Context, line ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "nsenter", append([]string{"--target", strconv.Itoa(e.service.Process.Pid), "--net"}, line...)...)
	cmd.Env, cmd.WaitDelay = e.env(), 10*time.Second
	return cmd
}

// Podman runs a podman command and returns its standard output. It fails the test if the command fails.
func (e *Engine) Podman(tb testing.TB, args ...string) string {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	said, err := Output(e.OnHost(ctx, append([]string{"podman"}, args...)...))
	must(tb, err)
	return said
}

// Version returns the engine's name and version.
func (e *Engine) Version(tb testing.TB) string {
	tb.Helper()
	return "Podman " + strings.TrimSpace(strings.TrimPrefix(e.Podman(tb, "--version"), "podman version"))
}

// Log returns all output of a container.
func (e *Engine) Log(container string) string {
	// If the command fails, its output has the reason.
	said, _ := e.OnHost(context.Background(), "podman", "logs", container).CombinedOutput()
	return string(said)
}

// Clear removes all containers and volumes. If the test has failed, it first prints the containers' logs.
func (e *Engine) Clear(tb testing.TB) {
	tb.Helper()
	if tb.Failed() {
		for name := range strings.FieldsSeq(e.Podman(tb, "ps", "--all", "--format", "{{.Names}}")) {
			tb.Logf("log of %s:\n%s", name, tail(e.Log(name)))
		}
	}
	e.Podman(tb, "rm", "--all", "--force", "--time", "0")
	e.Podman(tb, "volume", "prune", "--force")
}

// Output runs a command and returns its standard output. If the command fails, the error includes the last part of
// its standard output and standard error.
func Output(cmd *exec.Cmd) (string, error) {
	var complaints strings.Builder
	cmd.Stderr = &complaints
	said, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", cmd, err, tail(string(said)), tail(complaints.String()))
	}
	return string(said), err
}

func tail(text string) string { return text[max(0, len(text)-5000):] }

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
