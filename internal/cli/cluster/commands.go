package cluster

import (
	"github.com/spf13/cobra"

	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/topics"
)

// app runs the commands of this package.
type app struct{ *topics.App }

// Commands returns the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &app{App: &topics.App{App: with}}
	return []*cobra.Command{a.clusterCommand(), a.upgradeCheckCommand(), consoleCommand(a), a.apiCommand(), a.lossCommand(),
		a.brokerCommand()}
}
