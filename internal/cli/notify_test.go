//go:build unix

package cli_test

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// The server sends READY=1 to systemd once it serves, so that `systemctl restart` returns then. On shutdown it
// extends systemd's stop timeout.
func TestServer_TellsSystemdOnceItServesAndBeforeItStops(t *testing.T) {
	dir, err := os.MkdirTemp("/tmp", "hf") // a Unix socket path is limited to about 100 bytes
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	address := filepath.Join(dir, "notify")
	systemd, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: address, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	var p pretend
	c := newCall("")
	c.env, c.start = []string{"NOTIFY_SOCKET=" + address}, p.start
	status := make(chan int, 1)
	go func() {
		status <- c.run(t, "server", "--data-dir", "/x/data", "--set", "controlled.shutdown.max.wait.ms=600000")
	}()
	if got := hear(t, systemd); got != "READY=1" {
		t.Errorf("first it says %q, want READY=1", got)
	}
	if p.stopped {
		t.Error("it was ready after it had stopped")
	}
	c.interrupts <- syscall.SIGTERM
	if got := hear(t, systemd); !strings.HasPrefix(got, "STOPPING=1\n") || !strings.Contains(got, "EXTEND_TIMEOUT_USEC=635000000") {
		t.Errorf("then it says %q, want STOPPING=1 and the time for a hand-over of 10 minutes", got)
	}
	if code := <-status; code != 0 {
		t.Errorf("status %d: %s", code, c.err)
	}
}

func TestServer_GoesOnWithoutSystemd(t *testing.T) {
	var p pretend
	c := newCall("")
	c.env, c.start = []string{"NOTIFY_SOCKET=/nowhere/notify"}, p.start
	c.interrupts <- syscall.SIGTERM
	code := c.run(t, "server", "--data-dir", "/x/data")
	if code != 0 || !p.stopped || !strings.Contains(c.err.String(), "check NOTIFY_SOCKET") {
		t.Errorf("status %d, stopped %v, %s; want a clean stop and a warning", code, p.stopped, c.err)
	}
}

// A service user's home is often the data directory. The broker secret must not be created there, because a broker
// refuses a directory with foreign files.
func TestServer_PutsNoSecretIntoTheDataDirectory(t *testing.T) {
	for _, c := range []struct{ home, want string }{
		{"/x/data", ""}, {"/x/data/home", ""}, {"/x/data2", "/x/data2/.config/holdfast/broker.secret"},
	} {
		var p pretend
		call := newCall("")
		call.env, call.start = []string{"HOME=" + c.home}, p.start
		call.interrupts <- syscall.SIGTERM
		if code := call.run(t, "server", "--data-dir", "/x/data"); code != 0 || p.options.UserSecret != c.want {
			t.Errorf("HOME=%s: status %d, the secret is in %q, want %q", c.home, code, p.options.UserSecret, c.want)
		}
	}
}

// A broker secret that already exists inside the data directory is still used. Otherwise an upgraded broker could
// not rejoin its cluster.
func TestServer_KeepsASecretInTheDataDirectory(t *testing.T) {
	home := t.TempDir()
	secret := filepath.Join(home, ".config", "holdfast", "broker.secret")
	if err := errors.Join(os.MkdirAll(filepath.Dir(secret), 0o700), os.WriteFile(secret, []byte("00"), 0o600)); err != nil {
		t.Fatal(err)
	}
	var p pretend
	call := newCall("")
	call.env, call.start = []string{"HOME=" + home}, p.start
	call.interrupts <- syscall.SIGTERM
	if code := call.run(t, "server", "--data-dir", home); code != 0 || p.options.UserSecret != secret {
		t.Errorf("status %d, the secret is in %q, want %q", code, p.options.UserSecret, secret)
	}
}

// The home directory is a symlink to the data directory. The broker secret must not be created there either.
func TestServer_KnowsItsDataDirectoryByAnyName(t *testing.T) {
	dir, home := t.TempDir(), filepath.Join(t.TempDir(), "home")
	if err := os.Symlink(dir, home); err != nil {
		t.Fatal(err)
	}
	var p pretend
	call := newCall("")
	call.env, call.start = []string{"HOME=" + home}, p.start
	call.interrupts <- syscall.SIGTERM
	if code := call.run(t, "server", "--data-dir", dir); code != 0 || p.options.UserSecret != "" {
		t.Errorf("status %d, the secret is in %q, want none", code, p.options.UserSecret)
	}
}

func hear(t *testing.T, systemd *net.UnixConn) string {
	t.Helper()
	buf := make([]byte, 1000)
	n, err := systemd.Read(buf)
	if err != nil {
		t.Fatal(err)
	}
	return string(buf[:n])
}
