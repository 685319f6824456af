package cli_test

import (
	"testing"

	"github.com/spf13/cobra"

	"holdfast/internal/cli"
	"holdfast/internal/ops/suggested"
)

func TestSuggested_TheConsoleKnowsWhichCommandsAreClients(t *testing.T) {
	root := cli.Commands(cli.Program{})
	expect := func(line string, want bool) {
		if got := suggested.WithBrokers(line, "a") != line; got != want {
			t.Errorf("%q gets -b: %v, want %v; correct the lists in package suggested", line, got, want)
		}
	}
	var check func(cmd *cobra.Command)
	check = func(cmd *cobra.Command) {
		isClient := cmd.Flags().Lookup("profile") != nil
		if cmd.Parent() == root {
			expect(cmd.CommandPath(), isClient && cmd.ValidateArgs(nil) == nil)
		}
		if !cmd.HasSubCommands() {
			expect(cmd.CommandPath()+" NAME", isClient)
		}
		for _, sub := range cmd.Commands() {
			check(sub)
		}
	}
	check(root)
}
