package security

import (
	"github.com/spf13/cobra"

	"holdfast/internal/cli/connect"
)

// App runs the acl, user and quota commands. Package serve embeds it, to create the users of `dev --secure`.
type App struct{ *connect.App }

// Commands returns the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &App{App: with}
	return []*cobra.Command{connect.SecretFirst.For(a.aclCommand()), connect.SecretFirst.For(a.userCommand()),
		connect.SecretFirst.For(a.quotaCommand())}
}
