//go:build rig

package quickstart_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
	"holdfast/tests/release/quickstart"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

// address is where the README's broker listens.
const address = "127.0.0.1:9092"

// TestQuickStart runs the blocks of the README, and then those of the tour, which continues it.
func TestQuickStart(t *testing.T) {
	if _, err := exec.LookPath("kcat"); err != nil {
		rig.Missing(t, "kcat", "docs/guide/tour.md writes and reads with kcat")
	}
	runPages(t, "the README's quick start as printed, in a fresh HOME", "README.md", "docs/guide/tour.md")
}

// TestNoLoss shows each loss that docs/guide/no-loss.md describes for producers and consumers.
func TestNoLoss(t *testing.T) {
	if _, err := exec.LookPath("kcat"); err != nil {
		rig.Missing(t, "kcat", "the test shows losses at a kcat producer")
	}
	runPages(t, "the losses in applications that docs/guide/no-loss.md describes", "tests/release/quickstart/testdata/losses.md")
}

// runPages follows the pages one after another, with the server that the first of them starts.
func runPages(t *testing.T, what string, pages ...string) {
	if conn, err := net.DialTimeout("tcp", address, time.Second); err == nil {
		conn.Close()
		t.Fatalf("somebody listens on %s already; the broker of %s needs it", address, pages[0])
	}
	s := &session{home: rig.TempDir(t)}
	began := time.Now()
	ran := 0
	for _, page := range pages {
		ran += s.follow(t, page)
	}
	if err := s.stop(t); err != nil {
		t.Errorf("stop the broker of %s: %v", pages[0], err)
	}
	rig.Record(t, rig.Result{What: what, Figures: s.ready(t), Rounds: ran, Seconds: time.Since(began).Seconds()})
}

// follow runs the marked blocks of a page, and returns how many of them were commands.
func (s *session) follow(t *testing.T, page string) (ran int) {
	t.Helper()
	blocks, err := quickstart.Blocks(read(t, page))
	if err != nil {
		t.Fatal(err)
	}
	s.page = page
	for _, b := range blocks {
		switch b.Mark {
		case "sh quickstart server":
			s.serve(t, b)
			ran++
		case "sh quickstart":
			s.run(t, b)
			ran++
		case "text quickstart output":
			s.expect(t, b)
		case "text quickstart paste":
			s.paste(t, b)
			ran++
		}
	}
	if s.server == nil || ran < 2 {
		t.Fatalf("%d blocks ran; %s needs one marked \"sh quickstart server\" and one marked \"sh quickstart\"", ran, page)
	}
	return ran
}

// session is one newcomer.
type session struct {
	page   string
	home   string
	server *rig.Process
	pasted *rig.Process  // the broker that was brought back, nil before
	last   func() string // output of the block before
}

// said is all that the server has printed.
func (s *session) said() string { return s.server.Tail(1 << 20) }

// memoryMost is the memory that `holdfast dev` and its brokers may use together, in MB. Half of their memory is mapped
// pages of the binary. That half varies by 10 MB between copies of the same binary, so the limit leaves room.
const memoryMost = 120

// ready is how the server says that it is, within the bounds that hold for it.
func (s *session) ready(t *testing.T) string {
	t.Helper()
	line := regexp.MustCompile(`\d+ brokers are ready after (\d+) ms with (\d+) MB of memory`).FindStringSubmatch(s.said())
	if line == nil {
		t.Errorf("the server of %s does not say when it was ready:\n%s", s.page, s.said())
		return ""
	}
	if mb, err := strconv.Atoi(line[2]); err != nil || mb > memoryMost {
		t.Errorf("%s: want at most %d MB", line[0], memoryMost)
	}
	if ms, err := strconv.Atoi(line[1]); err != nil || ms > 1000 && rig.Full() {
		t.Errorf("%s: want at most 1000 ms", line[0])
	}
	return line[0]
}

// paste runs a command that the server has printed, and leaves it running.
func (s *session) paste(t *testing.T, b quickstart.Block) {
	t.Helper()
	s.last = s.said
	s.expect(t, b)
	command, err := quickstart.Paste(s.said(), b.Text)
	if err != nil {
		t.Fatalf("%s line %d: %v", s.page, b.Line, err)
	}
	p, err := rig.Start(rig.Command{Path: "bash", Args: []string{"-ec", command}, Env: s.env(t), Dir: rig.Root(), Log: filepath.Join(s.home, "pasted.log")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.KillGroup)
	s.pasted = p
}

// env is a fresh HOME; only Go's caches are handed on, so that nothing is
// compiled or fetched twice.
func (s *session) env(t *testing.T) []string {
	t.Helper()
	env := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.home, "TERM=dumb", "USER=newcomer"}
	out, err := exec.Command("go", "env", "GOCACHE", "GOMODCACHE", "GOPROXY", "GOSUMDB", "GOFLAGS").Output()
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(out), "\n")
	for i, name := range []string{"GOCACHE", "GOMODCACHE", "GOPROXY", "GOSUMDB", "GOFLAGS"} {
		env = append(env, name+"="+lines[i])
	}
	return env
}

// serve starts the block and waits until it says how it ends.
func (s *session) serve(t *testing.T, b quickstart.Block) {
	t.Helper()
	p, err := rig.Start(rig.Command{
		Path: "bash", Args: []string{"-ec", b.Text}, Env: s.env(t), Dir: rig.Root(), Log: filepath.Join(s.home, "server.log"),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.KillGroup)
	s.server, s.last = p, s.said
	for deadline := time.Now().Add(rig.Limit(2 * time.Minute)); ; time.Sleep(50 * time.Millisecond) {
		if strings.Contains(s.said(), "Ctrl-C stops") {
			return
		}
		if !p.Alive() || time.Now().After(deadline) {
			t.Fatalf("%s line %d: the server is not ready:\n%s", s.page, b.Line, p.Tail(4000))
		}
	}
}

func (s *session) run(t *testing.T, b quickstart.Block) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), rig.Limit(2*time.Minute))
	defer cancel()
	command := b.Text
	if strings.Contains(command, "PROCESS") {
		pid := quickstart.Cell(s.said(), "PROCESS", quickstart.Cell(s.last(), "LEADER", "0"))
		if pid == "" {
			t.Fatalf("%s line %d: a reader does not find the process of the leader in\n%s\nand\n%s", s.page, b.Line, s.last(), s.said())
		}
		command = strings.ReplaceAll(command, "PROCESS", pid)
	}
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", command)
	cmd.Dir, cmd.Env = rig.Root(), s.env(t)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s line %d: %v\n%s\n%s", s.page, b.Line, err, b.Text, out.String())
	}
	s.last = out.String
}

func (s *session) expect(t *testing.T, b quickstart.Block) {
	t.Helper()
	if s.last == nil {
		t.Fatalf("%s line %d: output without a command before it", s.page, b.Line)
	}
	var missing string
	// A server may print a moment after it listens.
	for deadline := time.Now().Add(rig.Limit(5 * time.Second)); time.Now().Before(deadline); {
		if missing = quickstart.Missing(s.last(), b.Text); missing == "" {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
	t.Errorf("%s line %d: the output lacks %q:\n%s", s.page, b.Line, missing, s.last())
}

// stop ends the broker as a person would, with ctrl-C to the whole group.
func (s *session) stop(t *testing.T) error {
	t.Helper()
	if s.pasted != nil {
		s.pasted.InterruptGroup()
		if _, err := s.pasted.WaitExit(rig.Limit(20 * time.Second)); err != nil {
			return err
		}
	}
	s.server.InterruptGroup()
	if _, err := s.server.WaitExit(rig.Limit(20 * time.Second)); err != nil {
		return err
	}
	// make or go run may end before the broker below it.
	for deadline := time.Now().Add(rig.Limit(10 * time.Second)); time.Now().Before(deadline); {
		conn, err := net.DialTimeout("tcp", address, time.Second)
		if err != nil {
			return nil
		}
		conn.Close()
		time.Sleep(50 * time.Millisecond)
	}
	return fmt.Errorf("somebody still listens on %s after ctrl-C", address)
}
