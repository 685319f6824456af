package command

import "github.com/spf13/cobra"

// elsewhere are the commands of that name one level up or down: produce for "topic produce", "cluster health" for health.
func elsewhere(cmd *cobra.Command, name string) (paths []string) {
	parents := cmd.Commands()
	if cmd.HasParent() {
		parents = append([]*cobra.Command{cmd.Parent()}, parents...)
	}
	for _, parent := range parents {
		for _, c := range parent.Commands() {
			if c != cmd && c.IsAvailableCommand() && (c.Name() == name || c.HasAlias(name)) {
				paths = append(paths, "`"+c.CommandPath()+"`")
			}
		}
	}
	return paths
}

// BlameCommandFirst is for a refused flag. In "topic produce orders -k a" the mistake is the command, and not -k.
func BlameCommandFirst(cmd *cobra.Command, err error) error {
	if before := cmd.Flags().Args(); cmd.HasSubCommands() && len(before) > 0 && cmd.ValidateArgs(before) != nil {
		return NoSuchCommand(cmd, before)
	}
	return err
}
