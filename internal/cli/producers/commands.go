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

const producerLong = `Show which producers write to which topics, and which have dropped records. To write records, use
"holdfast produce". Brokers report four kinds of producer error:

  lost       sent with acks=0, and refused
  refused    refused for good; the application was told, and may have sent them in another form
  given-up   probably dropped: refused with a retriable error, and never sent again
  reported   the client counts them as failed; one that timed out may be stored

One record can count under two kinds, so never add the counts up. No broker can see the records that
were still in the buffer of a killed client.`

// Commands returns the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &app{App: with}
	c := command.Parent("producer", "Show who writes where, and who drops records", []string{"producers"},
		a.listCommand(), a.describeCommand(), a.acceptCommand())
	c.Long = producerLong
	return []*cobra.Command{c}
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
			principals, err := accessadmin.Principals([]string{*user})
			if err != nil || *user == "*" {
				return failure.Usagef("--user %q: expected the name of one user", *user)
			}
			f.User = &principals[0]
		}
		return run(f)
	})
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}
