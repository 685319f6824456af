package command

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
)

// CheckTopicArguments makes a command whose arguments are topics refuse two mistakes before it runs: a setting that lacks
// its --set, and a pattern if the usage line offers none. No topic has such a name.
func CheckTopicArguments(cmd *cobra.Command) {
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		i := slices.IndexFunc(args, func(name string) bool { return strings.Contains(name, "=") })
		if i >= 0 && cmd.Flags().Lookup("set") != nil {
			return &RunError{Err: &failure.Failure{Code: ExitUsage,
				Err: failure.Usagef("%q is not the name of a topic", args[i]),
				Fix: "Each setting needs its own flag: --set " + shell.Word(args[i])}}
		}
		if err := RefusePatterns(args...); err != nil && !strings.Contains(cmd.Use, "PATTERN") {
			return &RunError{Err: err}
		}
		return run(cmd, args)
	}
}
