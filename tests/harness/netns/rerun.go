package netns

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// rerunVariable is set in the environment of a process that Rerun has started.
const rerunVariable = "HOLDFAST_RIG_RERUN"

// Require calls rig.Missing unless a new namespace can have veth and tun devices, and can run the further commands.
func Require(tb testing.TB, commands ...string) {
	tb.Helper()
	script := "ip link add name one type veth peer name two; ip tuntap add dev three mode tun; " + strings.Join(commands, "; ")
	try := exec.Command("nsenter", "sh", "-ec", script)
	try.SysProcAttr = inNewNamespace()
	if out, err := try.CombinedOutput(); err != nil {
		rig.Missing(tb, "namespaces", fmt.Sprintf("run `%s` in a network namespace, which needs root and nsenter: %v %s",
			script, err, bytes.TrimSpace(out)))
	}
}

// Rerun returns a command that runs only the test t, in a new process and namespace. That process cannot download
// anything.
func Rerun(t *testing.T, limit time.Duration) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	must(t, err)
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	cmd := exec.Command(self, "-test.timeout="+limit.String(), "-test.run="+pattern)
	cmd.Env = append(os.Environ(), rerunVariable+"=1", "HOLDFAST_RIG_BINARY="+rig.Binary(t))
	cmd.SysProcAttr = inNewNamespace()
	return cmd
}

// MustRerun runs the command of Rerun within the time that t has left, and fails t if the command fails.
func MustRerun(t *testing.T) {
	t.Helper()
	var limit time.Duration
	if deadline, ok := t.Deadline(); ok {
		limit = time.Until(deadline) * 99 / 100 // The child times out first, so that its stacks are printed.
	}
	cmd := Rerun(t, limit)
	cmd.Args, cmd.Stdout, cmd.Stderr = append(cmd.Args, "-test.v"), t.Output(), t.Output()
	must(t, cmd.Run())
}

// IsRerun reports whether Rerun has started this process.
func IsRerun() bool { return os.Getenv(rerunVariable) != "" }

func inNewNamespace() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
}
