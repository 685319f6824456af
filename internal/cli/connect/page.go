package connect

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/mirrored"
	"holdfast/internal/platform/shell"
)

// Page is text for stdout.
type Page struct{ strings.Builder }

// Line adds one, whatever strangers have put into it.
func (p *Page) Line(format string, args ...any) {
	p.WriteString(display.Clean(fmt.Sprintf(format, args...)) + "\n")
}

// Grid adds a table, unless that has no rows.
func (p *Page) Grid(header []any, rows [][]any) {
	if len(rows) > 0 {
		p.WriteString(command.GridText(header, rows))
	}
}

// aimed leads the commands in a text to the cluster of this one. Two clusters may be at hand, and a hint must not go to the other.
func (a *App) aimed(text string) string {
	var flags []string
	if a.Profile != "" {
		flags = append(flags, "--profile", shell.Word(a.Profile))
	}
	if len(a.Brokers) > 0 {
		flags = append(flags, "-b", shell.Word(strings.Join(a.Brokers, ",")))
	}
	return mirrored.Aimed(text, strings.Join(flags, " "))
}

// Aim leads the commands in the fix of an error to this cluster.
func (a *App) Aim(err error) error {
	if f, is := errors.AsType[*failure.Failure](err); is {
		f.Fix = a.aimed(f.Fix)
	}
	return err
}

// Say is one line on stderr, whatever strangers have put into it.
func (a *App) Say(format string, args ...any) {
	a.Talk("%s", a.aimed(display.Clean(fmt.Sprintf(format, args...))))
}

// Show prints the value, or the page that write fills.
func (a *App) Show(value any, write func(p *Page, wide bool)) error {
	return a.Print(command.Listing{Value: value, Text: func(wide bool) error {
		var p Page
		write(&p, wide)
		_, err := io.WriteString(a.Streams.Out, a.aimed(p.String()))
		return err
	}})
}

// IsText reports whether a person reads stdout.
func (a *App) IsText() bool { return a.Format == command.FormatText || a.Format == command.FormatWide }

// Preview shows a plan that is about to be carried out. Where a program reads the result, only a person who is asked sees it.
func (a *App) Preview(yes bool, write func(p *Page, wide bool)) error {
	if a.IsText() {
		return a.Show(nil, write)
	}
	var p Page
	if write(&p, false); yes {
		return nil
	}
	_, err := io.WriteString(a.Streams.Err, a.aimed(p.String()))
	return err
}
