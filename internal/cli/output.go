package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"holdfast/internal/platform/shell"
)

// The output formats.
const (
	formatText  = "text"
	formatWide  = "wide"
	formatJSON  = "json"
	formatYAML  = "yaml"
	formatJSONL = "jsonl"
)

var formats = []string{formatText, formatWide, formatJSON, formatYAML, formatJSONL}

// outputFlag gives a command that lists something -O.
func (a *app) outputFlag(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&a.format, "output", "O", formatText, "text, wide, json, yaml, or jsonl: one JSON object a line")
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))
	before := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if !slices.Contains(formats, a.format) {
			return fmt.Errorf("output format %q is unknown; expected one of %s", a.format, strings.Join(formats, ", "))
		}
		if before != nil {
			return before(cmd, args)
		}
		return nil
	}
}

// listing is something that is printed as a table or as data. Rows is what jsonl
// prints, one a line; nil means the whole value in one line.
type listing struct {
	value any
	rows  []any
	// text prints the table; wide asks for more columns.
	text func(wide bool) error
}

// print prints in the format that was asked for.
func (a *app) print(l listing) error {
	out := a.Streams.Out
	switch a.format {
	case formatJSON:
		return writeJSON(out, l.value, "  ")
	case formatJSONL:
		rows := l.rows
		if rows == nil {
			rows = []any{l.value}
		}
		for _, r := range rows {
			if err := writeJSON(out, r, ""); err != nil {
				return err
			}
		}
		return nil
	case formatYAML:
		return writeYAML(out, l.value)
	}
	return l.text(a.format == formatWide)
}

// outcome is what became of one thing that a command was asked to change.
type outcome struct {
	name, result, detail string
	cluster              string // where, if it matters
	failure              string // why nothing became of it
}

// printOutcomes prints a line for each: on stderr for what failed, and refused is true then.
func printOutcomes[T any](a *app, list []T, tell func(T) outcome) (refused bool, err error) {
	rows := make([]any, len(list))
	for i := range list {
		rows[i] = list[i]
	}
	err = a.print(listing{value: list, rows: rows, text: func(bool) error {
		for _, r := range list {
			o := tell(r)
			if o.failure != "" {
				continue
			}
			text := clean(o.name) + ": " + o.result
			if o.detail != "" {
				text += " (" + o.detail + ")"
			}
			if o.cluster != "" {
				text += " on " + o.cluster
			}
			if _, err := fmt.Fprintln(a.Streams.Out, text); err != nil {
				return err
			}
		}
		return nil
	}})
	if err != nil {
		return false, err
	}
	for _, r := range list {
		if o := tell(r); o.failure != "" {
			a.talk("error: %s: %s", clean(o.name), o.failure)
			refused = true
		}
	}
	return refused, nil
}

// grid prints rows under a header, without lines, as kubectl does.
func (a *app) grid(header []any, rows [][]any) error {
	t := table.NewWriter()
	style := table.StyleLight
	style.Options = table.OptionsNoBordersAndSeparators
	style.Box.PaddingLeft, style.Box.PaddingRight = "", "  "
	t.SetStyle(style)
	t.AppendHeader(table.Row(header))
	for _, r := range rows {
		row := slices.Clone(r)
		for i, cell := range row {
			if text, ok := cell.(string); ok {
				row[i] = clean(text) // a line break would forge a row
			}
		}
		t.AppendRow(row)
	}
	var text strings.Builder
	for line := range strings.Lines(t.Render() + "\n") {
		text.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
	_, err := a.Streams.Out.Write([]byte(text.String()))
	return err
}

// paragraphs prints rows of key, type, default and meaning for a terminal that is
// too narrow for a table: the meaning is wrapped below the rest.
func (a *app) paragraphs(rows [][]any, width int) error {
	var text strings.Builder
	for _, r := range rows {
		fmt.Fprintf(&text, "%v  (%v)", r[0], r[1])
		if value := fmt.Sprint(r[2]); value != "" {
			fmt.Fprintf(&text, "  default %s", value)
		}
		text.WriteString("\n")
		line := "   "
		for _, word := range strings.Fields(fmt.Sprint(r[3])) {
			if len(line)+1+len(word) > width && strings.TrimSpace(line) != "" {
				text.WriteString(line + "\n")
				line = "   "
			}
			line += " " + word
		}
		text.WriteString(line + "\n")
	}
	_, err := io.WriteString(a.Streams.Out, text.String())
	return err
}

// talk prints a line for people, on stderr.
func (a *app) talk(format string, args ...any) { fmt.Fprintf(a.Streams.Err, format+"\n", args...) }

// clean makes a name of strangers fit for one line of a terminal.
func clean(text string) string { return shell.Visible(text) }

// confirm asks before something is destroyed. Without a terminal, only --yes
// will do.
func (a *app) confirm(yes bool, question string) error {
	if yes {
		return nil
	}
	if !a.Streams.InTTY {
		return usagef("%s\nuse --yes to confirm it in a script, or --dry-run to see what would be done", question)
	}
	if a.silence != nil { // it is a person who is waited for
		a.silence.Stop()
		defer a.silence.Reset(patience)
	}
	fmt.Fprintf(a.Streams.Err, "%s Type yes to continue: ", question)
	answer := make([]byte, 0, 8)
	one := make([]byte, 1)
	for len(answer) < cap(answer) {
		n, err := a.Streams.In.Read(one)
		if n == 1 && one[0] != '\n' {
			answer = append(answer, one[0])
			continue
		}
		if n == 1 || err != nil {
			break
		}
	}
	if strings.EqualFold(strings.TrimSpace(string(answer)), "yes") {
		return nil
	}
	return fmt.Errorf("not confirmed: nothing was changed")
}
