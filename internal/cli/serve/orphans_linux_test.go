package serve

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestOrphans: a process that adopts orphans, as process 1 does, leaves no zombie and still
// hears how its own children ended.
func TestOrphans(t *testing.T) {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0) }()
	var o orphans
	go o.reap(t.Context())
	var left []string
	for i := range 20 {
		// The shell ends at once; what it left behind ends later, and is ours.
		var said strings.Builder
		cmd := exec.Command("sh", "-c", fmt.Sprintf("sleep 0.0%d >/dev/null & echo $!; exit %d", i%10, i+1))
		cmd.Stdout = &said
		if err := o.start(cmd); err != nil {
			t.Fatal(err)
		}
		err := cmd.Wait()
		o.ended(cmd.Process.Pid)
		ended, ok := errors.AsType[*exec.ExitError](err)
		if !ok || ended.ExitCode() != i+1 {
			t.Fatalf("child %d: %v", i+1, err)
		}
		left = append(left, strings.TrimSpace(said.String()))
	}
	look := time.NewTicker(time.Millisecond)
	defer look.Stop()
	for _, pid := range left {
		for began := time.Now(); ; <-look.C {
			if _, err := os.Stat("/proc/" + pid); errors.Is(err, os.ErrNotExist) {
				break
			}
			if time.Since(began) > 5*time.Minute {
				t.Fatalf("process %s is still there", pid)
			}
		}
	}
}
