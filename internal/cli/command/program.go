package command

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// Program holds what the CLI gets from its caller: the streams, a way to start a broker, and its own version and
// name.
type Program struct {
	Streams Streams
	// StartBroker starts the broker for `holdfast server` and `holdfast dev`.
	StartBroker StartBroker
	Version     string // If Version is empty, the version from the build information is used.
	// Name is the name by which the user invoked the program, for use in suggested commands. Empty means
	// "holdfast".
	Name string
	// AnswerTimeout is how long a command waits for a broker's response before it tries another broker. Zero means
	// three seconds. Tests raise it, because their brokers share a busy machine.
	AnswerTimeout time.Duration
}

func (p Program) Called() string {
	if p.Name == "" {
		return "holdfast"
	}
	return p.Name
}

// App holds the Program and the flags that every command has.
type App struct {
	Program
	Format string // the output format, from -O
	// IsCompleting is true if a shell has invoked the program for tab completion.
	IsCompleting bool
}

// CompleteFlag registers shell completion for a flag, but only during tab completion. Cobra keeps the functions in
// a global map, which would otherwise keep all commands in memory until the process ends.
func (a *App) CompleteFlag(cmd *cobra.Command, name string, offer cobra.CompletionFunc) {
	if a.IsCompleting {
		// Registration fails only if the flag does not exist or already has a completion function.
		_ = cmd.RegisterFlagCompletionFunc(name, offer)
	}
}

// RunError wraps an error that occurred while a command was running, as opposed to an error in parsing its command
// line.
type RunError struct{ Err error }

func (e *RunError) Error() string { return e.Err.Error() }

// Run adapts f for cobra's RunE, wrapping any error that f returns in a RunError.
func Run(f func(cmd *cobra.Command, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := f(cmd, args); err != nil {
			return &RunError{Err: err}
		}
		return nil
	}
}

// Parent returns a command that only groups subcommands. Run by itself, it prints its help.
func Parent(use, short string, aliases []string, children ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Aliases: aliases, Args: NoSuchCommand, RunE: ShowHelp}
	c.AddCommand(children...)
	return c
}

func ShowHelp(cmd *cobra.Command, _ []string) error { return cmd.Help() }

// Unlimited is the maximum to pass to ArgRange for a command that takes any number of arguments.
const Unlimited = -1

// ArgRange returns a validator that accepts from `least` to `most` positional arguments. Its errors show the
// command's usage.
func ArgRange(least, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		want := cmd.CommandPath() + strings.TrimPrefix(cmd.Use, cmd.Name())
		switch {
		case len(args) < least:
			return fmt.Errorf("missing argument: the usage is `%s`", want)
		case most != Unlimited && len(args) > most:
			return fmt.Errorf("unexpected argument %q: the usage is `%s`", args[most], want)
		}
		return nil
	}
}

// NoSuchCommand returns an "unknown command" error for args[0], with suggestions. It returns nil if there are no
// arguments.
func NoSuchCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	text := fmt.Sprintf("unknown command %q for %q", args[0], cmd.CommandPath())
	if hint := commandHints[cmd.Name()+" "+args[0]]; hint != "" {
		return fmt.Errorf("%s; %s", text, hint)
	}
	if cmd.SuggestionsMinimumDistance <= 0 {
		cmd.SuggestionsMinimumDistance = 2
	}
	near := nearbyCommands(cmd, args[0])
	if len(near) == 0 {
		near = cmd.SuggestionsFor(args[0])
	}
	if len(near) > 0 {
		text += "; did you mean " + strings.Join(near, " or ") + "?"
	}
	return fmt.Errorf("%s", text)
}
