package command

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// flagAliases maps flag names to aliases that every command with the flag accepts. --execute is deliberately
// absent: users of Kafka's tools would assume that a command only shows a plan without it, which is untrue for most
// commands here.
var flagAliases = map[string]string{"replicas": "replication-factor", "no-wait": "detach"}

// AddFlagAliases adds the aliases in flagAliases to cmd and all its subcommands.
func AddFlagAliases(cmd *cobra.Command) {
	for name, other := range flagAliases {
		if cmd.Flags().Lookup(name) != nil {
			AddFlagAlias(cmd, name, other)
		}
	}
	for _, child := range cmd.Commands() {
		AddFlagAliases(child)
	}
}

// AddFlagAlias makes `other` an alias of cmd's existing flag `name`, and mentions the alias in the flag's help.
func AddFlagAlias(cmd *cobra.Command, name, other string) {
	cmd.Flags().Lookup(name).Usage += "; also --" + other
	earlier := cmd.Flags().GetNormalizeFunc()
	cmd.Flags().SetNormalizeFunc(func(flags *pflag.FlagSet, given string) pflag.NormalizedName {
		if given == other {
			given = name
		}
		return earlier(flags, given)
	})
}
