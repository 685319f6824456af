package command

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// usageExamples is the part of cobra's usage template that prints a command's examples.
const usageExamples = "{{if .HasExample}}\n\nExamples:\n{{.Example}}{{end}}"

// PutExamplesFirst makes the help of root and of all its subcommands show the examples before the long description
// and the usage.
func PutExamplesFirst(root *cobra.Command) {
	root.SetUsageTemplate(strings.Replace(root.UsageTemplate(), usageExamples, "", 1))
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		fmt.Fprintf(cmd.OutOrStdout(), "%s\n\n%s", helpIntro(cmd), cmd.UsageString())
	})
}

// helpIntro returns the part of a command's help above the usage: the summary, the examples and the long description.
func helpIntro(cmd *cobra.Command) string {
	long := strings.TrimSpace(cmd.Long)
	if !cmd.HasExample() {
		if long == "" {
			return cmd.Short
		}
		return long
	}
	// Many descriptions begin with the summary, which must not be printed twice.
	long = strings.TrimSpace(strings.TrimPrefix(long, cmd.Short+"."))
	return strings.TrimSpace(cmd.Short + "\n\nExamples:\n" + cmd.Example + "\n\n" + long)
}
