package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestMain runs the program itself where a test has started one.
func TestMain(m *testing.M) {
	if os.Getenv("KBENCH_TESTED") != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

// start runs a limit broker until the test ends, and returns its address.
func start(t *testing.T, args ...string) string {
	t.Helper()
	common := []string{"broker", "-addr", "127.0.0.1:0", "-parts", "2", "-dir", filepath.Join(t.TempDir(), "data")}
	cmd := exec.CommandContext(t.Context(), os.Args[0], append(common, args...)...)
	cmd.Env = append(os.Environ(), "KBENCH_TESTED=1")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	line, err := bufio.NewReader(out).ReadString('\n')
	addr, ready := strings.CutPrefix(strings.TrimSpace(line), "ready ")
	if err != nil || !ready {
		t.Fatalf("the broker said %q: %v", line, err)
	}
	return addr
}

// Each load runs against each limit broker, alone and with a follower, and what was written
// is read back.
func TestLoadsOnLimitBrokers(t *testing.T) {
	for _, mode := range []string{modeFile, modeFsync, modeJournal} {
		for _, followers := range []int{0, 1} {
			t.Run(fmt.Sprintf("%s with %d followers", mode, followers), func(t *testing.T) {
				args := []string{"-mode", mode}
				if followers > 0 {
					args = append(args, "-followers", start(t, "-mode", mode, "-follower"))
				}
				addr := start(t, args...)
				common := []string{"-addr", addr, "-parts", "2", "-dur", "200ms", "-warm", "100ms", "-pids", fmt.Sprint(os.Getpid())}
				const total = 50_000
				for _, load := range []struct {
					name string
					run  func(context.Context, options) (string, error)
					args []string
					want string
				}{
					{"prod", produce, []string{"-total", fmt.Sprint(total), "-warm", "0s"}, " errs=0 "},
					{"cons", consume, []string{"-total", fmt.Sprint(total)}, "CONS clients=1 msgs/s="},
					{"sync", produceInTurn, []string{"-clients", "3"}, "SYNC clients=3 size=100 req/s="},
					{"lat", openLoop, []string{"-rate", "1000"}, " errs=0 produce[p50="},
					{"lat", openLoop, []string{"-rate", "1000", "-readers", "4", "-conns", "20", "-clients", "3"}, " errs=0 produce[p50="},
				} {
					o, err := parseOptions(load.name, slices.Concat(common, load.args))
					if err != nil {
						t.Fatal(err)
					}
					line, err := load.run(t.Context(), o)
					if err != nil || !strings.Contains(line, load.want) {
						t.Errorf("%s says %q, want %q; %v", load.name, line, load.want, err)
					}
				}
			})
		}
	}
}

// A schedule sends each record once, also those that were due while nobody looked.
func TestScheduleMakesUpForPauses(t *testing.T) {
	const late = 50
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	now := time.Now()
	s := schedule{start: now.Add(-late * time.Millisecond), end: now.Add(time.Hour), every: time.Millisecond}
	var sent []time.Time
	s.each(ctx, func(due time.Time) {
		if sent = append(sent, due); len(sent) == 2*late {
			stop()
		}
	})
	for i, due := range sent {
		if due != s.start.Add(time.Duration(i)*s.every) {
			t.Fatalf("record %d was due %v after the start", i, due.Sub(s.start))
		}
	}
}

func TestOptionsThatMeanNothing(t *testing.T) {
	for _, args := range [][]string{{"-size", "1"}, {"-parts", "0"}, {"word"}} {
		if _, err := parseOptions("prod", args); err == nil {
			t.Errorf("%q is taken", args)
		}
	}
	if err := run(t.Context(), []string{"what"}); err == nil {
		t.Error("an unknown load is taken")
	}
}

// Each second has the records that were due in it, however late their answers came.
func TestTimeline(t *testing.T) {
	var line timeline
	line.add(2500*time.Millisecond, 100*time.Microsecond)
	line.add(999*time.Millisecond, 200*time.Microsecond)
	if got, want := line.p99().String(), "each[0.20 0.00 0.10]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// A limit broker keeps what it is told to, and less than a step more.
func TestTrim(t *testing.T) {
	d, err := newDisk(brokerOptions{dir: filepath.Join(t.TempDir(), "data"), mode: modeFile, partitions: 1})
	if err != nil {
		t.Fatal(err)
	}
	f := d.files[0]
	defer f.Close()
	for _, at := range []int64{0, keepStep, 2 * keepStep} {
		if _, err := f.WriteAt([]byte{1}, at); err != nil {
			t.Fatal(err)
		}
	}
	d.sizes[0] = 2*keepStep + 1
	d.trim(make([]int64, 1), keepStep)
	if first, err := f.Seek(0, unix.SEEK_DATA); err != nil || first != keepStep {
		t.Errorf("the file begins at %d, want %d; %v", first, keepStep, err)
	}
}

// Batches that are sent again have as many records as their headers say, so a consumer reads exactly what was written.
func TestPrecompressedBatchesAreReadBack(t *testing.T) {
	for _, codec := range []string{"lz4", "zstd"} {
		o, err := parseOptions("prod", []string{"-addr", start(t, "-mode", modeFile), "-parts", "2", "-warm", "0s",
			"-total", "2000", "-size", "1000", "-batch", "16384", "-codec", codec})
		if err != nil {
			t.Fatal(err)
		}
		if line, err := produce(t.Context(), o); err != nil || !strings.Contains(line, " errs=0 ") {
			t.Fatalf("%s: prod says %q, want no errors; %v", codec, line, err)
		}
		if line, err := consume(t.Context(), o); err != nil || !strings.Contains(line, " MB=2 ") {
			t.Errorf("%s: cons says %q, want 2 MB; %v", codec, line, err)
		}
	}
}
