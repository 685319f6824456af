package lab

import (
	"context"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/failure"
	"holdfast/internal/trial/labserver"
)

const runLong = `Each scenario gets a new cluster. Without a name, all are played.

Some scenarios must lose records under their settings; "holdfast lab list" says which. The
exit status is 0 if each has ended as it should, 10 if one has not, and 11 if one was interrupted
or could not go on.`

func scenarioNames() (names []string) {
	for _, sc := range labserver.Scenarios {
		names = append(names, sc.Name)
	}
	return names
}

func (a *app) listCommand() *cobra.Command {
	c := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List the scenarios", Args: command.ArgRange(0, 0),
		Example: "  holdfast lab list"}
	a.OutputFlag(c)
	c.RunE = command.Run(func(*cobra.Command, []string) error {
		var rows []any
		var grid [][]any
		for _, sc := range labserver.Scenarios {
			rows = append(rows, sc)
			grid = append(grid, []any{sc.Name, sc.Title, sc.Setup.Said, lossText(sc)})
		}
		return a.Print(command.Listing{Value: labserver.Scenarios, Rows: rows, Text: func(bool) error {
			return a.Grid([]any{"SCENARIO", "TITLE", "SETTINGS", "LOSES"}, grid)
		}})
	})
	return c
}

func lossText(sc labserver.Scenario) string {
	switch {
	case sc.Loses:
		return "records"
	case sc.Setup.GivesUp:
		return "nothing acknowledged"
	}
	return "nothing"
}

func (a *app) runCommand() *cobra.Command {
	c := &cobra.Command{Use: "run [SCENARIO...]", Short: "Play scenarios without a browser", Long: runLong,
		Example: "  holdfast lab run\n  holdfast lab run accident -O json", ValidArgs: scenarioNames(),
		Args: command.ArgRange(0, command.Unlimited)}
	a.OutputFlag(c)
	c.RunE = command.Run(func(cmd *cobra.Command, names []string) error {
		if len(names) == 0 {
			names = scenarioNames()
		}
		var chosen []labserver.Scenario
		for _, name := range names {
			sc, ok := labserver.ScenarioNamed(name)
			if !ok {
				return failure.Usagef("there is no scenario %q; choose from: %s", name, strings.Join(scenarioNames(), ", "))
			}
			chosen = append(chosen, sc)
		}
		return a.run(cmd.Context(), chosen)
	})
	return c
}

func (a *app) run(ctx context.Context, chosen []labserver.Scenario) error {
	ctx, cancel := a.Interruptible(ctx)
	defer cancel()
	text := &labserver.Transcript{To: io.Discard}
	if a.Format == command.FormatText || a.Format == command.FormatWide {
		text.To = a.Streams.Out
	}
	var all []any
	status := command.ExitOK
	for i := 0; i < len(chosen) && ctx.Err() == nil && text.Err == nil; i++ {
		p := labserver.PlayUnattended(ctx, a.Streams.Clock, a.Version, chosen[i], text)
		all = append(all, p)
		switch {
		case p.Result == labserver.Unexpected:
			status = command.ExitBad
		case p.Result == labserver.Undecided && status == command.ExitOK:
			status = command.ExitUnknown
		}
	}
	if len(all) < len(chosen) && status == command.ExitOK {
		status = command.ExitUnknown
	}
	err := a.Print(command.Listing{Value: all, Rows: all, Text: func(bool) error { return text.Err }})
	if status != command.ExitOK && (err == nil || command.IsBrokenPipe(err)) {
		return command.Exit(status)
	}
	return err
}
