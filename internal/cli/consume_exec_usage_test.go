package cli_test

import (
	"testing"

	"holdfast/internal/cli/command"
)

// The exit status of the command accepts or releases a record, and only a share group can do that.
func TestConsume_RefusesExecWithoutAShareGroup(t *testing.T) {
	t.Parallel()
	_, addr := fake(t, "t")
	hf(t, "", "consume", "t", "--exec", "true", "-o", ":end", "-b", addr).want(t, command.ExitUsage, "--exec: expected a command")
}
