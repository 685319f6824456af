package topics

import (
	"github.com/spf13/cobra"

	"holdfast/internal/cli/connect"
)

// App runs the topic commands. Package cluster embeds it, to describe the records that a changed broker default
// would delete.
type App struct{ *connect.App }

// Commands returns the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &App{App: with}
	return []*cobra.Command{a.topicCommand()}
}
