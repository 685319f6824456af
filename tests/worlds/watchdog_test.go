package worlds_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"holdfast/tests/harness/sizetest"
)

// watchdog ends a world's process that loops or hangs. It judges by CPU time and not by the wall clock, so a busy
// machine only makes a world take longer. It runs in the parent, because a timer in the child would keep Go from
// reporting a deadlock.
type watchdog struct {
	interval time.Duration
	cpuMax   time.Duration
	// idlePollsMax is for how many polls in a row the process may use no CPU time at all. A world never waits for the
	// real clock, and even on a busy machine a runnable process gets some CPU time.
	idlePollsMax int
}

var worldWatchdog = watchdog{interval: time.Second, cpuMax: 3 * time.Minute, idlePollsMax: 180}

// run runs the command to its end. If the watchdog ended the process, `why` has the reason, and a Go program has
// printed its goroutines.
func (d watchdog) run(command *exec.Cmd) (why string, _ error) {
	if err := command.Start(); err != nil {
		return "", err
	}
	ctx, cancel := context.WithCancel(context.Background())
	verdict := make(chan string)
	go func() { verdict <- d.watch(ctx, command.Process) }()
	err := command.Wait()
	cancel()
	return <-verdict, err
}

func (d watchdog) watch(ctx context.Context, process *os.Process) (why string) {
	var used time.Duration
	for idlePolls := 0; why == ""; {
		select {
		case <-ctx.Done():
			return ""
		case <-time.After(d.interval):
		}
		now, err := cpuTimeOf(process.Pid)
		switch {
		case err != nil: // The process has just ended.
		case now > d.cpuMax:
			why = fmt.Sprintf("the world does not end: it has used more than %v of CPU time", d.cpuMax)
		case now > used:
			used, idlePolls = now, 0
		case idlePolls < d.idlePollsMax:
			idlePolls++
		default:
			why = fmt.Sprintf("the world hangs: it has used no CPU time for %v", time.Duration(idlePolls)*d.interval)
		}
	}
	if process.Signal(syscall.SIGQUIT) != nil {
		return "" // The process has ended by itself meanwhile.
	}
	return why
}

func cpuTimeOf(pid int) (time.Duration, error) {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return 0, err
	}
	stat, err := process.Stat()
	return time.Duration(stat.CPUTime() * float64(time.Second)), err
}

const watchedVariable = "HOLDFAST_WATCHED" // watchedVariable tells the child process of the watchdog's test what to do.

// idleFor lets the time pass without using the processor.
func idleFor(d time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	<-ctx.Done()
}

func TestWatchdog_EndsALoopAndAHangButNoSlowProcess(t *testing.T) {
	sizetest.Slow(t)
	switch os.Getenv(watchedVariable) {
	case "loop":
		for began := time.Now(); time.Since(began) < time.Hour; {
			continue
		}
	case "hang":
		idleFor(time.Hour)
	case "slow": // The process takes longer than its CPU limit, as it would on a busy machine.
		idleFor(1200 * time.Millisecond)
		return
	}
	const never = 1 << 30
	for _, x := range []struct {
		does, want string
		watchdog
	}{
		{"loop", "does not end", watchdog{time.Millisecond, 200 * time.Millisecond, never}},
		{"hang", "hangs", watchdog{time.Millisecond, time.Hour, 100}},
		{"slow", "", watchdog{10 * time.Millisecond, time.Second, never}},
	} {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), watchedVariable+"="+x.does)
		if why, err := x.run(child); !strings.Contains(why, x.want) || (err == nil) != (x.want == "") {
			t.Errorf("%s: the watchdog says %q, and the process ends with %v", x.does, why, err)
		}
	}
}
