package stores

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/bucket"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// Store is an object store that a test can kill and restart while brokers use it. It is stopped when the test ends.
type Store interface {
	// Settings returns the broker settings, as key=value, that select this store.
	Settings() []string
	// Kill makes the store unavailable, without waiting for requests in progress.
	Kill()
	// Start restarts the store, and waits until it serves requests.
	Start()
}

// Parse parses object store settings (key=value) as a broker does. If a key appears twice, the later value wins.
func Parse(tb testing.TB, settings ...string) config.Store {
	tb.Helper()
	values := map[string]string{}
	for _, line := range settings {
		key, value, _ := strings.Cut(line, "=")
		values[key] = value
	}
	s, err := config.ParseStore(values)
	must(tb, err)
	return s
}

// Environment returns environment variables for a process that uses a store. They give the process an empty HOME
// without AWS credentials, and disable the instance metadata service.
func Environment(tb testing.TB) []string {
	return []string{"HOME=" + tb.TempDir(), "AWS_EC2_METADATA_DISABLED=true"}
}

// Directory is a store in a local directory. A symbolic link simulates the mount point, and is removed while the
// store is down.
type Directory struct {
	tb          testing.TB
	disk, mount string
}

// StartDirectory creates a directory store below dir.
func StartDirectory(tb testing.TB, dir string) Directory {
	d := Directory{tb, filepath.Join(dir, "disk"), filepath.Join(dir, "backups")}
	must(tb, os.Mkdir(d.disk, 0o700))
	d.Start()
	return d
}

// Settings implements Store.
func (d Directory) Settings() []string { return []string{"archive.url=" + d.mount} }

// Start implements Store.
func (d Directory) Start() { must(d.tb, os.Symlink(d.disk, d.mount)) }

// Kill implements Store.
func (d Directory) Kill() {
	must(d.tb, os.Remove(d.mount))
}

// The test bucket and its credentials. The keys have the format that Garage requires.
const (
	bucketName = "backups"
	accessKey  = "GK0123456789abcdef01234567"
	secretKey  = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
)

// Server is an S3 server process with one bucket.
type Server struct {
	Addr string // Addr is the S3 endpoint as host:port.

	tb      testing.TB
	region  string
	command rig.Command
	process *rig.Process
}

func newServer(tb testing.TB, program, region string) *Server {
	dir := rig.TempDir(tb)
	s := &Server{Addr: loopback(tb), tb: tb, region: region,
		command: rig.Command{Path: program, Dir: dir, Log: filepath.Join(dir, "server.log"), Env: Environment(tb)}}
	tb.Cleanup(func() {
		if s.process != nil {
			s.Kill()
		}
	})
	return s
}

func loopback(tb testing.TB) string { return fmt.Sprint("127.0.0.1:", rig.FreePort(tb)) }

// Settings implements Store.
func (s *Server) Settings() []string { return s.settingsAt("http://" + s.Addr) }

func (s *Server) settingsAt(endpoint string) []string {
	return []string{"archive.url=s3://" + bucketName + "/rig", "archive.s3.endpoint=" + endpoint, "archive.s3.region=" + s.region,
		"archive.s3.access.key.id=" + accessKey, "archive.s3.secret.access.key=" + secretKey}
}

// Kill implements Store.
func (s *Server) Kill() { s.process.Kill() }

// Start implements Store.
func (s *Server) Start() {
	s.launch()
	s.awaitBucket()
}

// Stall suspends the server until Resume. Connections to the server succeed, but requests get no response.
func (s *Server) Stall() { s.process.Signal(syscall.SIGSTOP) }

// Resume ends a stall. The server then handles the requests that have waited.
func (s *Server) Resume() { s.process.Signal(syscall.SIGCONT) }

func (s *Server) launch() {
	var err error
	s.process, err = rig.Start(s.command)
	must(s.tb, err)
}

// awaitBucket waits until the bucket accepts an object. The object is written outside the prefix that the brokers
// use.
func (s *Server) awaitBucket() {
	beside, err := bucket.Open(Parse(s.tb, append(s.Settings(), "archive.url=s3://"+bucketName+"/ready")...), env.NewReal())
	must(s.tb, err)
	s.await("the bucket takes an object", func() error { return beside.Put(s.tb.Context(), objects.Marker, []byte("{}")) })
}

func (s *Server) await(what string, condition func() error) {
	s.tb.Helper()
	sites.Await(s.tb, what, func() error {
		if !s.process.Alive() {
			s.tb.Fatalf("%s has ended:\n%s", s.command.Path, s.process.Tail(2000))
		}
		return condition()
	})
}

// tool runs the server's binary as a command-line client, with `input` as standard input, and returns its output.
func (s *Server) tool(input string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(s.tb.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, s.command.Path, args...)
	cmd.Dir, cmd.Env, cmd.Stdin = s.command.Dir, s.command.Env, strings.NewReader(input)
	out, err := cmd.Output()
	if exit, is := errors.AsType[*exec.ExitError](err); is {
		err = fmt.Errorf("%s: %w\n%s%s", strings.Join(cmd.Args, " "), err, out, exit.Stderr)
	}
	return string(out), err
}

func (s *Server) write(name, text string) {
	must(s.tb, os.WriteFile(filepath.Join(s.command.Dir, name), []byte(text), 0o600))
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
