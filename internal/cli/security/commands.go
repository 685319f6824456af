package security

import (
	"github.com/spf13/cobra"

	"holdfast/internal/cli/connect"
)

// App runs the commands of this package. Package serve builds on it, for the users of dev --secure.
type App struct{ *connect.App }

// Commands are the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &App{App: with}
	return []*cobra.Command{a.aclCommand(), a.userCommand(), a.quotaCommand()}
}
