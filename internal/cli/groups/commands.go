package groups

import (
	"github.com/spf13/cobra"

	"holdfast/internal/cli/connect"
)

// app holds the cluster connection and the output streams that the commands of this package use.
type app struct{ *connect.App }

// Commands returns the `holdfast group` command, which the caller adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &app{App: with}
	return []*cobra.Command{a.groupCommand()}
}
