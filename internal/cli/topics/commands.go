package topics

import (
	"github.com/spf13/cobra"

	"holdfast/internal/cli/connect"
)

// App runs the commands of this package. Package cluster builds on it, to say what a change of a default deletes.
type App struct{ *connect.App }

// Commands are the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &App{App: with}
	return []*cobra.Command{a.topicCommand()}
}
