package command

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// otherSpellings are accepted by every command that has the flag. --execute is not among them: it would tell the user of
// Kafka's tools that a command only shows a plan without it, and most commands here do more.
var otherSpellings = map[string]string{"replicas": "replication-factor", "no-wait": "detach"}

// AcceptOtherSpellings gives a command, and all below it, the second names of their flags.
func AcceptOtherSpellings(cmd *cobra.Command) {
	for name, other := range otherSpellings {
		if cmd.Flags().Lookup(name) != nil {
			AlsoSpelled(cmd, name, other)
		}
	}
	for _, child := range cmd.Commands() {
		AcceptOtherSpellings(child)
	}
}

// AlsoSpelled gives a flag that cmd has a second name, and says so in its help.
func AlsoSpelled(cmd *cobra.Command, name, other string) {
	cmd.Flags().Lookup(name).Usage += "; also --" + other
	earlier := cmd.Flags().GetNormalizeFunc()
	cmd.Flags().SetNormalizeFunc(func(flags *pflag.FlagSet, given string) pflag.NormalizedName {
		if given == other {
			given = name
		}
		return earlier(flags, given)
	})
}
