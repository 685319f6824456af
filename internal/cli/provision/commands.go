package provision

import (
	"github.com/spf13/cobra"

	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/security"
)

// app runs the commands of this package.
type app struct{ *security.App }

// Commands returns the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &app{&security.App{App: with}}
	return []*cobra.Command{a.certCommand()}
}

// ClusterCommands returns the commands that this package adds to `holdfast cluster`.
func ClusterCommands(with *connect.App) []*cobra.Command {
	a := &app{&security.App{App: with}}
	return []*cobra.Command{a.initCommand(), a.addHostCommand(), a.installCommand(), a.createAdminCommand()}
}
