package command

import "github.com/spf13/cobra"

// commandHints says what to run for a usual term that has no single command of the same meaning.
var commandHints = map[string]string{
	"topic config": "`holdfast topic describe NAME --all-configs` shows the settings, " +
		"and `holdfast topic alter NAME --set KEY=VALUE` changes them",
	"topic rename":    `no command renames a topic; follow the recipe "Rename a topic" in docs/guide/recipes.md`,
	"holdfast status": "did you mean `holdfast cluster health`?",
	"cluster status":  "did you mean `holdfast cluster health`?",
	"mirror failover": "use `holdfast mirror promote LINK`; if the source is lost, add --force, " +
		"which goes on without the records that were not copied",
}

// nearbyCommands returns the commands called `name` that are one level above or below cmd. For example, it finds
// "produce" for "group produce", and "cluster health" for "health".
func nearbyCommands(cmd *cobra.Command, name string) (paths []string) {
	parents := cmd.Commands()
	if cmd.HasParent() {
		parents = append([]*cobra.Command{cmd.Parent()}, parents...)
	}
	for _, parent := range parents {
		for _, c := range parent.Commands() {
			if c != cmd && !parent.Hidden && c.IsAvailableCommand() && (c.Name() == name || c.HasAlias(name)) {
				paths = append(paths, "`"+c.CommandPath()+"`")
			}
		}
	}
	return paths
}

// BlameCommandFirst replaces a flag error with an unknown-command error if the subcommand does not exist. In "topic
// produce orders -k a" the mistake is the command, not -k.
func BlameCommandFirst(cmd *cobra.Command, err error) error {
	if before := cmd.Flags().Args(); cmd.HasSubCommands() && len(before) > 0 && cmd.ValidateArgs(before) != nil {
		return NoSuchCommand(cmd, before)
	}
	return err
}
