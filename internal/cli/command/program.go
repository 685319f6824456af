package command

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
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

func (p Program) Called() string {
	if p.Name == "" {
		return "holdfast"
	}
	return p.Name
}

// App carries the program and the flags that every command has.
type App struct {
	Program
	Format string // -O
	// IsCompleting: a shell asks how the command line may go on.
	IsCompleting bool
}

// CompleteFlag says what a shell offers for a flag. Cobra keeps that in a global map, and with it all commands until the process
// ends, so cobra is told only when a shell asks.
func (a *App) CompleteFlag(cmd *cobra.Command, name string, offer cobra.CompletionFunc) {
	if a.IsCompleting {
		_ = cmd.RegisterFlagCompletionFunc(name, offer) // it fails only for a flag that is missing, or has one already
	}
}

// RanError marks an error of a command that has begun, as against one of its
// command line.
type RanError struct{ Err error }

func (e *RanError) Error() string { return e.Err.Error() }

// Run makes a function fit for cobra's RunE.
func Run(f func(cmd *cobra.Command, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := f(cmd, args); err != nil {
			return &RanError{Err: err}
		}
		return nil
	}
}

// Parent makes a command that only has children.
func Parent(use, short string, aliases []string, children ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Aliases: aliases, Args: NoSuchCommand, RunE: ShowHelp}
	c.AddCommand(children...)
	return c
}

func ShowHelp(cmd *cobra.Command, _ []string) error { return cmd.Help() }

// NoMost is the most words of a command that takes any number of them.
const NoMost = -1

// Words makes a command take so many arguments, and say how it is called where
// it gets fewer or more.
func Words(least, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		want := cmd.CommandPath() + strings.TrimPrefix(cmd.Use, cmd.Name())
		switch {
		case len(args) < least:
			return fmt.Errorf("missing argument: the usage is `%s`", want)
		case most != NoMost && len(args) > most:
			return fmt.Errorf("unexpected argument %q: the usage is `%s`", args[most], want)
		}
		return nil
	}
}

// NoSuchCommand refuses words that are no command of cmd.
func NoSuchCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	text := fmt.Sprintf("unknown command %q for %q", args[0], cmd.CommandPath())
	if cmd.SuggestionsMinimumDistance <= 0 {
		cmd.SuggestionsMinimumDistance = 2
	}
	near := elsewhere(cmd, args[0])
	if len(near) == 0 {
		near = cmd.SuggestionsFor(args[0])
	}
	if len(near) > 0 {
		text += "; did you mean " + strings.Join(near, " or ") + "?"
	}
	return fmt.Errorf("%s", text)
}
