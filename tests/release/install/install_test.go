//go:build rig

package install_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) {
	status := rig.Main(m)
	if built.dir != "" {
		_ = os.RemoveAll(built.dir)
	}
	if podman != nil {
		if err := podman.Close(); err != nil {
			fmt.Println("close Podman:", err)
			status = 1
		}
	}
	os.Exit(status)
}

const (
	data     = "/var/lib/holdfast"
	settings = "/etc/holdfast/server.properties"
)

// The Debian package is installed, used, upgraded while the broker runs, restarted on an older version's data, and
// removed. Removal must leave the data in place.
func TestDebianPackage(t *testing.T) {
	began := time.Now()
	deb := find(t, release(t), "_"+runtime.GOARCH+".deb")
	s := newDebian(t)
	s.copyIn(t, deb, "/new.deb")
	s.run(t, "dpkg-deb -R /new.deb /old && sed -i 's/^Version: .*/Version: 0.0.9/' /old/DEBIAN/control")
	s.run(t, "dpkg-deb -Znone -b /old /old.deb")

	s.run(t, "dpkg -i /old.deb")
	config := s.configure(t)
	unit := s.start(t)
	s.run(t, "holdfast topic create first && seq 500 | holdfast produce first")
	s.want(t, "500", "holdfast consume first -o :end -f '%v\\n' | sort -u | wc -l")

	s.run(t, "dpkg -i /new.deb")
	if got := s.read(t, settings); got != config {
		t.Errorf("after an upgrade, %s is\n%s\nand was\n%s", settings, got, config)
	}
	select {
	case <-unit.Done():
		t.Fatalf("the upgrade stopped the broker:\n%s", unit.Tail(2000))
	default:
	}
	s.want(t, "500", "holdfast consume first -o :end -f '%v\\n' | sort -u | wc -l")
	s.stop(t, unit)

	// This is the data directory that an older broker left after kill -9. See make.sh next to the archive.
	s.run(t, "rm -r "+data+"/*")
	s.copyIn(t, filepath.Join(rig.Root(), "tests/brokers/testdata/level3/level3.tar.gz"), "/older.tar.gz")
	s.run(t, "tar -xzf /older.tar.gz -C "+data+" && chown -R holdfast: "+data)
	s.run(t, "echo metadata.migrate=true >> "+settings)
	unit = s.start(t)
	s.want(t, "420", "holdfast consume orders -o :end -f '%v\\n' | sort -u | wc -l")
	s.run(t, "seq 30 | holdfast produce orders")
	s.want(t, "450", "holdfast consume orders -o :end -f '%v\\n' | wc -l")
	s.stop(t, unit)

	for _, remove := range []string{"dpkg --remove holdfast", "dpkg --purge holdfast"} {
		s.run(t, remove)
		s.want(t, "yes", "test -s "+data+"/orders-0/00000000000000000000.log && echo yes")
	}
	s.want(t, "gone", "test -e /usr/bin/holdfast || echo gone")
	rig.Record(t, rig.Result{
		What: "the .deb in a clean Debian: installed, used, upgraded while it ran, " +
			"restarted on the data of an older version, removed with the data left",
		Rounds: 1, Seconds: time.Since(began).Seconds(),
	})
}

// configure edits server.properties as its comments suggest, and returns the new contents.
func (s *system) configure(t *testing.T) string {
	port, admin := rig.FreePort(t), rig.FreePort(t)
	s.address = fmt.Sprintf("127.0.0.1:%d", port)
	replaceIn(t, s.path(settings), map[string]string{
		"\nlisteners=PLAINTEXT://127.0.0.1:9092": fmt.Sprintf("\nlisteners=PLAINTEXT://127.0.0.1:%d", port),
		"\nadmin.listen=127.0.0.1:9644":          fmt.Sprintf("\nadmin.listen=127.0.0.1:%d", admin),
		"#log.retention.hours=168":               "log.retention.hours=-1",
	})
	s.run(t, "holdfast config check "+settings)
	return s.read(t, settings)
}

// start imitates `systemctl start`.
func (s *system) start(t *testing.T) *rig.Process {
	t.Helper()
	p := s.launch(t)
	s.awaitReady(t, p)
	return p
}

// launch runs the systemd unit's ExecStart command as the unit's user.
func (s *system) launch(t *testing.T) *rig.Process {
	t.Helper()
	unit := s.read(t, "/usr/lib/systemd/system/holdfast.service")
	setting := func(name string) string {
		found := regexp.MustCompile(`(?m)^` + name + `=(.*)$`).FindStringSubmatch(unit)
		if found == nil {
			t.Fatalf("the unit has no %s:\n%s", name, unit)
		}
		return found[1]
	}
	if setting("Type") != "notify" {
		t.Fatalf("the unit does not wait for READY=1:\n%s", unit)
	}
	address := s.path("/run/notify")
	_ = os.Remove(address) // Remove the socket of an earlier start, if there is one.
	systemd, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: address, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	s.systemd = systemd
	t.Cleanup(func() { _ = systemd.Close() })
	if err := os.Chmod(address, 0o777); err != nil {
		t.Fatal(err)
	}
	return s.spawn(t, setting("User"), strings.Fields(setting("ExecStart")), "NOTIFY_SOCKET=/run/notify")
}

// awaitReady waits for the broker's READY=1 notification to systemd.
func (s *system) awaitReady(t *testing.T, p *rig.Process) {
	t.Helper()
	if got := s.hear(t, p); got != "READY=1" {
		t.Fatalf("the broker says %q, want READY=1\n%s", got, p.Tail(2000))
	}
}

// stop imitates `systemctl stop`.
func (s *system) stop(t *testing.T, p *rig.Process) {
	t.Helper()
	if err := p.Terminate(time.Minute); err != nil {
		t.Fatal(err)
	}
	if got := s.hear(t, p); !strings.HasPrefix(got, "STOPPING=1\n") {
		t.Errorf("the broker says %q, want STOPPING=1", got)
	}
}

func (s *system) hear(t *testing.T, p *rig.Process) string {
	t.Helper()
	if err := s.systemd.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	buf := make([]byte, 1000)
	n, err := s.systemd.Read(buf)
	if err != nil {
		t.Fatalf("wait for word to systemd: %v\n%s", err, p.Tail(2000))
	}
	return string(buf[:n])
}
