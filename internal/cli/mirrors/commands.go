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
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
)

const (
	nothingChanged = "nothing was changed"
	// waitDefault outlasts the minute after which a copy believes that its source is shorter.
	waitDefault = 2 * time.Minute
)

// Commands are the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	return []*cobra.Command{command.Parent("mirror", "Move in from another cluster with the same offsets, or keep a standby of it",
		[]string{"mirrors"}, checkCommand(with), createCommand(with), standbyCommand(with), statusCommand(with), verifyCommand(with),
		moveGroupCommand(with), offsetsCommand(with), promoteCommand(with), throttleCommand(with), removeCommand(with),
		lossesCommand(with), acceptCommand(with), saveCommand(with), moveBackCommand(with))}
}

type page = connect.Page

// run is one run of a command about a link, with the flags that several have.
type run struct {
	*connect.App
	name        string
	after       int // how many arguments follow the link; command.NoMost: it is no argument
	pattern     string
	exclude     string
	topics      cutover.Choice
	wait        time.Duration
	yes, dryRun bool
}

// does makes f the work of a command. prepare reads the rest of the command line, and may be nil.
func (r *run) does(cmd *cobra.Command, prepare func(args []string) error, f func(context.Context, cutover.Link) error) {
	cmd.RunE = command.Run(func(cmd *cobra.Command, args []string) (err error) {
		if args, err = r.takeLink(cmd, args); err != nil {
			return err
		}
		if r.name == "" {
			return failure.Usagef("missing argument: name the link, as in `%s %s`", cmd.Parent().CommandPath(), cmd.Use)
		}
		if cmd.Flags().Changed("topics") {
			if r.topics, err = cutover.Choose(r.pattern); err != nil {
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
		return r.Aim(r.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error {
			r.Silence.Stop() // it is mostly the source that takes its time, and the steps say so
			return f(ctx, cutover.Link{Conn: r.Conn, Name: r.name, Wait: r.wait, Tell: func(text string) { r.Say("%s", text) }})
		}))
	})
	r.linkFlag(cmd)
	r.OutputFlag(cmd)
	r.ClientFlags(cmd)
}

func (r *run) linkFlag(cmd *cobra.Command) {
	usage, complete := "the name of the link, instead of the argument", completeFirstLink(r.App)
	if r.after == command.NoMost {
		usage, complete = "the name of the link", cobra.NoFileCompletions
	}
	cmd.ValidArgsFunction = complete
	cmd.Flags().StringVar(&r.name, "link", "", usage)
	r.CompleteFlag(cmd, "link", completeLinks(r.App))
}

// takeLink reads the link from the first argument or from --link, and returns the other arguments. There may be no link.
func (r *run) takeLink(cmd *cobra.Command, args []string) ([]string, error) {
	isFlag, isArgument := cmd.Flags().Changed("link"), r.after != command.NoMost && len(args) > r.after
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

// parseRate reads bytes a second; 0 is no limit.
func sizeText(bytes int64) string {
	if bytes < 0 {
		return "?"
	}
	return display.BytesText(bytes)
}

func unmirroredText(left cutover.Sample) string {
	return fmt.Sprintf("no mirror here for %s of the source: %s", count(left.Count, "topic"), left)
}

// count is "1 topic" or "2 topics".
func count[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
