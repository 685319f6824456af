//go:build unix

package cli_test

import "testing"

// The group ID must be shell-quoted in suggested commands, because a client chooses the ID and an operator pastes
// the command.
func TestGroupSeek_QuotesTheGroupInItsAdvice(t *testing.T) {
	t.Parallel()
	const group = "g$(id)"
	addr := broker(t)
	hf(t, "", "topic", "create", "t", "-p", "1", "-b", addr).want(t, 0)
	hf(t, "x\n", "produce", "t", "-b", addr).want(t, 0)
	member(t, addr, group, "t", 1)
	hf(t, "", "group", "seek", group, "--to", "start", "--yes", "-b", addr).want(t, 1, "holdfast group describe 'g$(id)'")
}
