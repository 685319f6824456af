package command

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"holdfast/internal/ops/display"
)

// The output formats.
const (
	FormatText  = "text"
	FormatWide  = "wide"
	FormatJSON  = "json"
	FormatYAML  = "yaml"
	FormatJSONL = "jsonl"
)

var formats = []string{FormatText, FormatWide, FormatJSON, FormatYAML, FormatJSONL}

// OutputFlag gives a command that lists something -O.
func (a *App) OutputFlag(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&a.Format, "output", "O", FormatText, "text, wide, json, yaml, or jsonl: one JSON object a line")
	a.CompleteFlag(cmd, "output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))
	before := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if !slices.Contains(formats, a.Format) {
			return fmt.Errorf("output format %q is unknown; expected one of %s", a.Format, strings.Join(formats, ", "))
		}
		if before != nil {
			return before(cmd, args)
		}
		return nil
	}
}

// Listing is something that is printed as a table or as data. Rows is what jsonl
// prints, one a line; nil means the whole value in one line.
type Listing struct {
	Value any
	Rows  []any
	// Text prints the table; wide asks for more columns.
	Text func(wide bool) error
}

// Print prints in the format that was asked for.
func (a *App) Print(l Listing) error {
	out := a.Streams.Out
	switch a.Format {
	case FormatJSON:
		return WriteJSON(out, l.Value, "  ")
	case FormatJSONL:
		rows := l.Rows
		if rows == nil {
			rows = []any{l.Value}
		}
		for _, r := range rows {
			if err := WriteJSON(out, r, ""); err != nil {
				return err
			}
		}
		return nil
	case FormatYAML:
		return writeYAML(out, l.Value)
	}
	return l.Text(a.Format == FormatWide)
}

// Outcome is what became of one thing that a command was asked to change.
type Outcome struct {
	Name, Result, Detail string
	Cluster              string // where, if it matters
	Failure              string // why nothing became of it
}

// printer is an App, or the type of a family of commands that embeds one.
type printer interface{ app() *App }

func (a *App) app() *App { return a }

// PrintOutcomes prints a line for each: on stderr for what failed, and refused is true then.
func PrintOutcomes[T any](to printer, list []T, tell func(T) Outcome) (refused bool, err error) {
	a := to.app()
	rows := make([]any, len(list))
	for i := range list {
		rows[i] = list[i]
	}
	err = a.Print(Listing{Value: list, Rows: rows, Text: func(bool) error {
		for _, r := range list {
			o := tell(r)
			if o.Failure != "" {
				continue
			}
			text := display.Clean(o.Name) + ": " + o.Result
			if o.Detail != "" {
				text += " (" + o.Detail + ")"
			}
			if o.Cluster != "" {
				text += " on " + o.Cluster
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
		if o := tell(r); o.Failure != "" {
			a.Talk("error: %s: %s", display.Clean(o.Name), o.Failure)
			refused = true
		}
	}
	return refused, nil
}

// Grid prints rows under a header, without lines, as kubectl does.
func (a *App) Grid(header []any, rows [][]any) error {
	_, err := io.WriteString(a.Streams.Out, GridText(header, rows))
	return err
}

// GridText is what Grid prints.
func GridText(header []any, rows [][]any) string {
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
				row[i] = display.Clean(text) // a line break would forge a row
			}
		}
		t.AppendRow(row)
	}
	var text strings.Builder
	for line := range strings.Lines(t.Render() + "\n") {
		text.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
	return text.String()
}

// Paragraphs prints rows of key, type, default and meaning for a terminal that is
// too narrow for a table: the meaning is wrapped below the rest.
func (a *App) Paragraphs(rows [][]any, width int) error {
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

// Talk prints a line for people, on stderr.
func (a *App) Talk(format string, args ...any) { fmt.Fprintf(a.Streams.Err, format+"\n", args...) }
