package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
	"holdfast/internal/security/auth"
)

// Program is what the command line is made of.
type Program struct {
	Streams Streams
	// StartBroker starts the broker of server and dev.
	StartBroker StartBroker
	Version     string // empty: what the build says
	// Name is how the user called the program, for commands that he may paste;
	// empty is holdfast.
	Name string
}

func (p Program) name() string {
	if p.Name == "" {
		return "holdfast"
	}
	return p.Name
}

// Main runs the process's own command line, its name first, and returns its exit
// status.
func Main(line []string) int {
	return Run(context.Background(), Program{Streams: SystemStreams(), StartBroker: startNode, Name: line[0]}, line[1:])
}

// Run runs one command line (without the program's name) and returns its exit
// status.
func Run(ctx context.Context, p Program, args []string) int {
	if code, done := forwarded(p, args); done {
		return code
	}
	a := &app{Program: p}
	a.Streams.Out, a.Streams.Err = visibly{p.Streams.Out}, visibly{p.Streams.Err}
	root := a.root()
	root.SetArgs(args)
	root.SetIn(p.Streams.In)
	root.SetOut(p.Streams.Out)
	root.SetErr(p.Streams.Err)
	strict(root)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return ExitOK
	}
	if ran, ok := err.(*ranError); ok {
		err = ran.err
	} else {
		// Everything that fails before a command runs is a wrong command line.
		err = usagef("%w", inWords(err))
	}
	var f *failure
	if errors.As(err, &f) && f.code == ExitUsage && f.fix == "" {
		err = &failure{code: ExitUsage, err: err, fix: usageFix(cmd, err)}
	}
	return report(p.Streams, err)
}

// Commands are all commands, for what is generated from them: manual pages and completions.
func Commands(p Program) *cobra.Command {
	root := (&app{Program: p}).root()
	root.SetOut(p.Streams.Out)
	strict(root)
	return root
}

// forwarded answers the spellings that cobra does not know.
func forwarded(p Program, args []string) (int, bool) {
	if len(args) == 1 && args[0] == "--version" {
		fmt.Fprintln(p.Streams.Out, "holdfast "+p.version())
		return ExitOK, true
	}
	return 0, false
}

// app carries the program and the flags that every command has.
type app struct {
	Program
	format    string // -O
	brokers   []string
	profile   string        // --profile
	options   []string      // -X
	file      string        // --command-config
	asWritten bool          // no other broker is asked in place of one that was named
	client    *kgo.Client   // of the command that asks; nil before
	links     *links        // of that client; nil where it has none
	target    string        // the cluster that it asks, for people
	config    *clientConfig // what clientConfig found; nil before
	// notOperator is why the command has not logged in with the broker's secret; nil: it has, or
	// does not need to.
	notOperator error
	secret      auth.Secret // the broker's, with which the command has logged in; zero: it has not
	told        atomic.Bool // people know what is wrong with the brokers
	silence     clock.Timer // ends in a word about what is waited for; nil before
	orphans     orphans
}

// ranError marks an error of a command that has begun, as against one of its
// command line.
type ranError struct{ err error }

func (e *ranError) Error() string { return e.err.Error() }

// run makes a function fit for cobra's RunE.
func run(f func(cmd *cobra.Command, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := f(cmd, args); err != nil {
			return &ranError{err: err}
		}
		return nil
	}
}

const rootLong = `Holdfast is a durable log broker that speaks Kafka's protocol: a write that was
acknowledged is never lost.

Results go to stdout, messages to stderr. Exit status: 0 success, 1 failure, 2 wrong
usage, 10 the check found a problem, 11 the result is unknown.`

const rootExample = `  holdfast dev                                  three durable brokers on this machine
  holdfast topic create orders -p 6
  echo hello | holdfast produce orders          exits 0 only if every line is acknowledged
  holdfast consume orders -o start -n 1`

func (a *app) root() *cobra.Command {
	root := &cobra.Command{Use: "holdfast", Short: "A durable log broker that speaks Kafka's protocol", Long: rootLong, Example: rootExample,
		SilenceUsage: true, SilenceErrors: true, Args: noSuchCommand, RunE: showHelp}
	root.CompletionOptions.HiddenDefaultCmd = false
	root.SetHelpCommandGroupID("tools")
	root.SetCompletionCommandGroupID("tools")
	root.AddGroup(&cobra.Group{ID: "broker", Title: "Run a broker:"}, &cobra.Group{ID: "client", Title: "Use a broker:"}, &cobra.Group{ID: "tools", Title: "Tools:"})
	for id, list := range map[string][]*cobra.Command{
		"broker": {a.devCommand(), a.serverCommand()},
		"client": {a.topicCommand(), a.produceCommand(), a.consumeCommand(), a.groupCommand(), a.aclCommand(), a.clusterCommand(),
			a.upgradeCheckCommand(), a.apiCommand(), a.userCommand(), a.quotaCommand(), a.lossCommand()},
		"tools": {a.logCommand(), a.simCommand(), a.configCommand(), a.profileCommand(), a.doctorCommand(), a.versionCommand()},
	} {
		for _, c := range list {
			c.GroupID = id
			root.AddCommand(c)
		}
	}
	return root
}

// strict makes cobra's own commands refuse what they do not know: shells, and
// commands that there is no help for. It binds the output, which must be set.
func strict(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	root.InitDefaultHelpCmd()
	for _, c := range root.Commands() {
		switch c.Name() {
		case "completion":
			c.Args, c.RunE = noSuchCommand, showHelp
		case "help":
			c.Run, c.RunE = nil, helpFor
		}
	}
}

func helpFor(cmd *cobra.Command, args []string) error {
	about, rest, err := cmd.Root().Find(args)
	if err != nil {
		return err
	}
	if about.HasSubCommands() {
		if err := noSuchCommand(about, rest); err != nil {
			return err
		}
	}
	about.InitDefaultHelpFlag()
	return about.Help()
}

// parent makes a command that only has children.
func parent(use, short string, aliases []string, children ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Aliases: aliases, Args: noSuchCommand, RunE: showHelp}
	c.AddCommand(children...)
	return c
}

func showHelp(cmd *cobra.Command, _ []string) error { return cmd.Help() }

// noMost is the most words of a command that takes any number of them.
const noMost = -1

// words makes a command take so many arguments, and say how it is called where
// it gets fewer or more.
func words(least, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		want := cmd.CommandPath() + strings.TrimPrefix(cmd.Use, cmd.Name())
		switch {
		case len(args) < least:
			return fmt.Errorf("missing argument: the usage is `%s`", want)
		case most != noMost && len(args) > most:
			return fmt.Errorf("unexpected argument %q: the usage is `%s`", args[most], want)
		}
		return nil
	}
}

// noSuchCommand refuses words that are no command of cmd.
func noSuchCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	text := fmt.Sprintf("unknown command %q for %q", args[0], cmd.CommandPath())
	if cmd.SuggestionsMinimumDistance <= 0 {
		cmd.SuggestionsMinimumDistance = 2
	}
	if near := cmd.SuggestionsFor(args[0]); len(near) > 0 {
		text += "; did you mean " + strings.Join(near, " or ") + "?"
	}
	return fmt.Errorf("%s", text)
}
