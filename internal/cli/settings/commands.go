package settings

import (
	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
)

// app runs the commands of this package.
type app struct{ *command.App }

// Commands returns the commands that this package adds to the root command.
func Commands(with *command.App) []*cobra.Command {
	a := &app{App: with}
	return []*cobra.Command{a.configCommand()}
}
