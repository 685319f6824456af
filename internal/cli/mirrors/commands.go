package mirrors

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
)

const (
	nothingChanged = "nothing was changed"
	// waitDefault is the default of --wait. It is longer than the minute after which a mirror accepts that its
	// source's log has become shorter.
	waitDefault = 2 * time.Minute
)

// Commands returns the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	c := command.Parent("mirror", "Migrate from another cluster with the same offsets, or keep a standby of it",
		[]string{"mirrors"}, checkCommand(with), createCommand(with), standbyCommand(with), statusCommand(with), verifyCommand(with),
		moveGroupCommand(with), offsetsCommand(with), promoteCommand(with), throttleCommand(with), removeCommand(with),
		lossesCommand(with), acceptCommand(with), saveCommand(with), failbackCommand(with))
	return []*cobra.Command{connect.SecretFirst.For(c)}
}

type page = connect.Page

// run is one run of a command about a mirror link. It holds the flags that several subcommands share.
type run struct {
	*connect.App
	name string
	// argsAfterLink is the number of arguments after the link name. command.Unlimited means that the link is given
	// only by --link.
	argsAfterLink int
	pattern       string
	exclude       string
	topics        cutover.TopicSelector
	wait          time.Duration
	yes, dryRun   bool
}

// setHandler makes cmd parse the shared flags, connect and call f. `prepare`, which may be nil, parses the
// remaining arguments before the command connects.
func (r *run) setHandler(cmd *cobra.Command, prepare func(args []string) error, f func(context.Context, cutover.Link) error) {
	cmd.RunE = command.Run(func(cmd *cobra.Command, args []string) (err error) {
		if args, err = r.takeLink(cmd, args); err != nil {
			return err
		}
		if r.name == "" {
			return failure.Usagef("missing argument: name the link, as in `%s %s`", cmd.Parent().CommandPath(), cmd.Use)
		}
		if cmd.Flags().Changed("topics") {
			if r.topics, err = cutover.ParseSelector(r.pattern); err != nil {
				return failure.Usagef("--topics: %w", err)
			}
		}
		if cmd.Flags().Changed("exclude") {
			if r.topics, err = r.topics.Without(r.exclude); err != nil {
				return failure.Usagef("--exclude: %w", err)
			}
		}
		if r.wait < 0 {
			return failure.Usagef("--wait %s: expected a time such as 30s", r.wait)
		}
		if prepare != nil {
			if err := prepare(args); err != nil {
				return err
			}
		}
		return r.RetargetFix(r.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error {
			// Stop the "no answer yet" warning: delays here usually come from the source cluster, and the steps
			// report their own progress.
			r.NoAnswerTimer.Stop()
			return f(ctx, cutover.Link{Conn: r.Conn, Name: r.name, Wait: r.wait, OnProgress: func(text string) { r.Say("%s", text) }})
		}))
	})
	r.linkFlag(cmd)
	r.OutputFlag(cmd)
	r.ClientFlags(cmd)
}

func (r *run) linkFlag(cmd *cobra.Command) {
	usage, complete := "the name of the link, instead of the argument", completeFirstLink(r.App)
	if r.argsAfterLink == command.Unlimited {
		usage, complete = "the name of the link", cobra.NoFileCompletions
	}
	cmd.ValidArgsFunction = complete
	cmd.Flags().StringVar(&r.name, "link", "", usage)
	r.CompleteFlag(cmd, "link", completeLinks(r.App))
}

// takeLink sets r.name from the first argument or from --link, and returns the remaining arguments. It is not an
// error if no link is named.
func (r *run) takeLink(cmd *cobra.Command, args []string) ([]string, error) {
	isFlag, isArgument := cmd.Flags().Changed("link"), r.argsAfterLink != command.Unlimited && len(args) > r.argsAfterLink
	switch {
	case isArgument && isFlag && args[0] != r.name:
		return nil, failure.Usagef("two links are named, %q and --link %q; name one", args[0], r.name)
	case isArgument:
		r.name, args = args[0], args[1:]
	case !isFlag:
		return args, nil
	}
	if err := config.CheckLinkName(r.name); err != nil {
		return nil, failure.Usagef("%w", err)
	}
	return args, nil
}

func (r *run) topicsFlag(cmd *cobra.Command, usage string) {
	cmd.Flags().StringVar(&r.pattern, "topics", "", usage)
	cmd.Flags().StringVar(&r.exclude, "exclude", "", "leave out the topics that match this regular expression")
	r.CompleteFlag(cmd, "topics", cobra.NoFileCompletions)
	r.CompleteFlag(cmd, "exclude", cobra.NoFileCompletions)
}

func (r *run) waitFlag(cmd *cobra.Command, usage string) {
	cmd.Flags().DurationVar(&r.wait, "wait", waitDefault, usage)
}

func (r *run) planFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "show the plan, but change nothing")
	cmd.Flags().BoolVarP(&r.yes, "yes", "y", false, "do not ask")
}

func completeLinks(a *connect.App) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		return a.Complete(cmd, toComplete, func(ctx context.Context, _ *kadm.Client) ([]string, error) {
			all, err := ops.Mirrors(ctx, a.Conn, "")
			for _, l := range all.Links {
				all.Unused = append(all.Unused, l.Name)
			}
			return all.Unused, err
		})
	}
}

func completeFirstLink(a *connect.App) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return completeLinks(a)(cmd, args, toComplete)
	}
}

// sizeText formats a size in bytes, or "?" if the size is negative, which means unknown.
func sizeText(bytes int64) string {
	if bytes < 0 {
		return "?"
	}
	return units.Size(bytes)
}

func unmirroredText(left cutover.Sample) string {
	return fmt.Sprintf("no mirror here for %s of the source: %s", units.Plural(left.Count, "topic"), left)
}
