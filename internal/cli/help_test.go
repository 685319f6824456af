package cli_test

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"holdfast/internal/cli"
)

func TestHelp_ExamplesFollowTheSummary(t *testing.T) {
	var check func(cmd *cobra.Command)
	check = func(cmd *cobra.Command) {
		for _, sub := range cmd.Commands() {
			check(sub)
		}
		if !cmd.HasExample() {
			return
		}
		path := strings.Fields(cmd.CommandPath())[1:]
		help := hf(t, "", append(path, "--help")...).want(t, 0).out
		rest, isFirst := strings.CutPrefix(help, cmd.Short+"\n\nExamples:\n"+cmd.Example)
		if !isFirst || strings.Contains(rest, "Examples:") {
			t.Errorf("%v: want the summary and then the examples, once:\n%s", path, help)
		}
		description, _, hasUsage := strings.Cut(rest, "\nUsage:\n")
		if want := strings.TrimSpace(strings.TrimPrefix(cmd.Long, cmd.Short+".")); !hasUsage || strings.TrimSpace(description) != want {
			t.Errorf("%v: want the description between the examples and the usage:\n%s", path, help)
		}
	}
	check(cli.Commands(cli.Program{}))
}
