package producers

import (
	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/failure"
	"holdfast/internal/serving/drop"
)

// app runs the commands of this package.
type app struct{ *connect.App }

const producerLong = `Show which producers write to which topics, and which have had errors. To write records, use
"holdfast produce". Brokers report four kinds of producer error:

  lost       records that were sent with acks=0 and refused, and so were dropped
  refused    sends that were refused for good; the program was told
  given-up   sends that were refused with a retriable error, and that the client never retried
  reported   sends that the client counts as failed; a record that timed out may be stored

A send is one attempt to write one record. The program may have repeated a failed send, so only
"lost" proves that records are missing. One send can count under two kinds, so never add the counts
up. No broker can see the records that were still in the buffer of a killed client.`

// Commands returns the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &app{App: with}
	c := command.Parent("producer", "Show who writes where, and whose sends fail", []string{"producers"},
		a.listCommand(), a.describeCommand(), a.acceptCommand())
	c.Long = producerLong
	return []*cobra.Command{connect.SecretIfDenied.For(c)}
}

// withFilter adds the flags shared by list, describe and accept to cmd. It makes cmd call `run` with the filter
// built from --topic, --user and the client id argument.
func (a *app) withFilter(cmd *cobra.Command, run func(drop.Filter) error) *cobra.Command {
	topic := cmd.Flags().StringP("topic", "t", "", "only the producers of this topic; '' is for errors whose topic is unknown")
	user := cmd.Flags().String("user", "", "only the producers of this user")
	a.CompleteFlag(cmd, "topic", a.CompleteTopics)
	cmd.ValidArgsFunction = cobra.NoFileCompletions
	cmd.RunE = command.Run(func(cmd *cobra.Command, args []string) error {
		var f drop.Filter
		if len(args) > 0 {
			f.ClientID = &args[0]
		}
		if cmd.Flags().Changed("topic") {
			f.Topic = topic
		}
		if cmd.Flags().Changed("user") {
			principal := accessadmin.UserPrincipal(*user)
			if principal == "User:" || *user == "*" {
				return failure.Usagef("--user %q: expected the name of one user", *user)
			}
			f.User = &principal
		}
		return run(f)
	})
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}
