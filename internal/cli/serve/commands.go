package serve

import (
	"github.com/spf13/cobra"

	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/security"
)

// app runs the commands of this package.
type app struct {
	*security.App
	orphans orphans
}

// Commands returns the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &app{App: &security.App{App: with}}
	return []*cobra.Command{a.devCommand(), a.serverCommand()}
}
