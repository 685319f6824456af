package profiles

import (
	"github.com/spf13/cobra"

	"holdfast/internal/cli/connect"
)

// app runs the commands of this package.
type app struct{ *connect.App }

// Commands returns the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &app{App: with}
	return []*cobra.Command{a.profileCommand()}
}
