package lab

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/lab/testbed"
	"holdfast/internal/platform/clock"
)

const runLong = `Play scenarios of the lab without a browser, each on a new cluster. Without a name, all are played.

Some scenarios use unsafe settings, and must lose records; "holdfast lab list" says which. The
exit status is 0 if each has ended as it should, 10 if one has not, and 11 if one was interrupted
or could not go on.`

// lineWidth is where the text of a step is broken.
const lineWidth = 96

func scenarioNames() (names []string) {
	for _, sc := range scenarios {
		names = append(names, sc.Name)
	}
	return names
}

func (a *app) listCommand() *cobra.Command {
	c := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List the scenarios", Args: command.Words(0, 0),
		Example: "  holdfast lab list"}
	a.OutputFlag(c)
	c.RunE = command.Run(func(*cobra.Command, []string) error {
		var rows []any
		var grid [][]any
		for _, sc := range scenarios {
			rows = append(rows, sc)
			grid = append(grid, []any{sc.Name, sc.Title, sc.setup.Said, map[bool]string{true: "records", false: "nothing"}[sc.Loses]})
		}
		return a.Print(command.Listing{Value: scenarios, Rows: rows, Text: func(bool) error {
			return a.Grid([]any{"SCENARIO", "TITLE", "SETTINGS", "LOSES"}, grid)
		}})
	})
	return c
}

func (a *app) runCommand() *cobra.Command {
	c := &cobra.Command{Use: "run [SCENARIO...]", Short: "Play scenarios without a browser", Long: runLong,
		Example: "  holdfast lab run\n  holdfast lab run accident -O json", ValidArgs: scenarioNames(),
		Args: command.Words(0, command.NoMost)}
	a.OutputFlag(c)
	c.RunE = command.Run(func(cmd *cobra.Command, names []string) error {
		if len(names) == 0 {
			names = scenarioNames()
		}
		var chosen []scenario
		for _, name := range names {
			sc, ok := scenarioNamed(name)
			if !ok {
				return command.Usagef("there is no scenario %q; choose from: %s", name, strings.Join(scenarioNames(), ", "))
			}
			chosen = append(chosen, sc)
		}
		return a.run(cmd.Context(), chosen)
	})
	return c
}

// played is a scenario and what has come of it.
type played struct {
	Scenario string       `json:"scenario"`
	Settings string       `json:"settings"`
	Steps    []playedStep `json:"steps"`
	verdict
}

type playedStep struct {
	Step string `json:"step"`
	Text string `json:"text"`
}

func (a *app) run(ctx context.Context, chosen []scenario) error {
	ctx, cancel := a.Interruptible(ctx)
	defer cancel()
	text := &transcript{to: io.Discard}
	if a.Format == command.FormatText || a.Format == command.FormatWide {
		text.to = a.Streams.Out
	}
	var all []any
	status := command.ExitOK
	for i := 0; i < len(chosen) && ctx.Err() == nil && text.err == nil; i++ {
		p := playAlone(ctx, a.Streams.Clock, a.Version, chosen[i], text)
		all = append(all, p)
		switch {
		case p.Result == unexpected:
			status = command.ExitBad
		case p.Result == undecided && status == command.ExitOK:
			status = command.ExitUnknown
		}
	}
	if len(all) < len(chosen) && status == command.ExitOK {
		status = command.ExitUnknown
	}
	err := a.Print(command.Listing{Value: all, Rows: all, Text: func(bool) error { return text.err }})
	if status != command.ExitOK && (err == nil || command.QuietEnd(err)) {
		return command.Exit(status)
	}
	return err
}

// playAlone plays a scenario for which nobody clicks.
func playAlone(ctx context.Context, wall clock.Clock, version string, sc scenario, text *transcript) played {
	s := newStage(ctx, wall, version, sc.setup)
	defer s.bed.Close()
	p := played{Scenario: sc.Name, Settings: sc.setup.Said, Steps: []playedStep{}}
	text.printf("%s (%s)\n\n", sc.Title, sc.setup.Said)
	v, err := sc.play(s, func(step) error { return text.err }, func(st step, said string) {
		p.Steps = append(p.Steps, playedStep{Step: st.label, Text: said})
		text.step(len(p.Steps), st.label, said, &s.now)
	})
	switch {
	case ctx.Err() != nil:
		v = verdict{Result: undecided, Text: "interrupted", Count: s.now.Count}
	case err != nil:
		v = verdict{Result: undecided, Text: err.Error(), Count: s.now.Count}
	}
	p.verdict = v
	text.printf("%s: %s: %s\n\n", sc.Name, v.Result, v.Text)
	return p
}

// transcript is a scenario as text. It keeps the first error.
type transcript struct {
	to  io.Writer
	err error
}

func (t *transcript) printf(format string, args ...any) {
	if t.err == nil {
		_, t.err = fmt.Fprintf(t.to, format, args...)
	}
}

func (t *transcript) step(number int, label, said string, p *testbed.Picture) {
	t.printf("%d. %s\n", number, label)
	line := "  "
	for word := range strings.FieldsSeq(said) {
		if len(line)+1+len(word) > lineWidth {
			t.printf("%s\n", line)
			line = "  "
		}
		line += " " + word
	}
	t.printf("%s\n\n", line)
	for _, b := range p.Brokers {
		t.printf("%s\n", strings.TrimRight(fmt.Sprintf("     broker %d  %-9s %s", b.ID, standing(b, p.Partition), logText(b)), " "))
	}
	t.printf("\n")
}

// standing is a broker's role while it runs, and otherwise why it does not.
func standing(b testbed.Broker, p testbed.Partition) string {
	if b.State == testbed.Running && b.Role == testbed.Follower && b.ID == p.Demoted {
		return "demoted"
	}
	if b.State == testbed.Running && b.Role != testbed.NoRole {
		return string(b.Role)
	}
	return string(b.State)
}

// logText is "1 2 3 (4)", where record 4 is not on the disk.
func logText(b testbed.Broker) string {
	var words []string
	for _, c := range b.Records {
		if c.Offset < b.Durable {
			words = append(words, fmt.Sprint(c.Number))
		} else {
			words = append(words, fmt.Sprintf("(%d)", c.Number))
		}
	}
	return strings.Join(words, " ")
}
