//go:build rig

package systems

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

// require ends the test if a program is not installed. `what` is its name in HOLDFAST_ALLOW_MISSING.
func require(t *testing.T, what, program string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		rig.Missing(t, what, "the test needs the program "+program)
	}
}

// crossGo runs the go command for a platform such as linux/arm64, and returns its standard output.
func crossGo(t *testing.T, platform string, args ...string) string {
	t.Helper()
	system, architecture, _ := strings.Cut(platform, "/")
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir, cmd.Stderr = rig.Root(), t.Output()
	// Sweeps and tests at full size are left out, because emulation is slow.
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+system, "GOARCH="+architecture, "HOLDFAST_RIG_FULL=",
		"HOLDFAST_RACE_SUBSET=1")
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}
