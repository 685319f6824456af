package connect

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"holdfast/internal/cli/command"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
)

// Page collects a command's text output for stdout.
type Page struct{ strings.Builder }

// Line appends one formatted line. The text is sanitised, because names from a cluster may contain control
// characters.
func (p *Page) Line(format string, args ...any) {
	p.WriteString(display.Clean(fmt.Sprintf(format, args...)) + "\n")
}

// Grid appends a table, unless it has no rows.
func (p *Page) Grid(header []any, rows [][]any) {
	if len(rows) > 0 {
		p.WriteString(command.GridText(header, rows))
	}
}

// addTargetFlags adds this command's ClusterFlags to the commands suggested in `text`. The user may be
// working with two clusters, and a suggested command must not reach the wrong one.
func (a *App) addTargetFlags(text string) string {
	if a.naming.flags.Load() != nil {
		return text // The output streams add the flags to every command.
	}
	return mirrorstatus.WithTargetFlags(text, shellWords(a.ClusterFlags()))
}

// RetargetFix adds this command's ClusterFlags to the commands suggested in an error's fix, so that they
// address the same cluster.
func (a *App) RetargetFix(err error) error {
	if f, is := errors.AsType[*failure.Failure](err); is {
		f.Fix = a.addTargetFlags(f.Fix)
	}
	return err
}

// Say prints one line to stderr, with control characters escaped and with this command's ClusterFlags added to
// suggested commands.
func (a *App) Say(format string, args ...any) {
	a.Talk("%s", a.addTargetFlags(display.Clean(fmt.Sprintf(format, args...))))
}

// Show prints `value` for JSON or YAML output, and otherwise the text page that `write` fills.
func (a *App) Show(value any, write func(p *Page, wide bool)) error {
	return a.Print(command.Listing{Value: value, Text: func(wide bool) error {
		var p Page
		write(&p, wide)
		_, err := io.WriteString(a.Streams.Out, a.addTargetFlags(p.String()))
		return err
	}})
}

// IsText reports whether the output format is text for people, rather than JSON or YAML.
func (a *App) IsText() bool { return a.Format == command.FormatText || a.Format == command.FormatWide }

// Preview shows a plan that is about to be carried out. With JSON or YAML output the plan goes to stderr, and only
// if the user will be asked to confirm it.
func (a *App) Preview(yes bool, write func(p *Page, wide bool)) error {
	if a.IsText() {
		return a.Show(nil, write)
	}
	var p Page
	if write(&p, false); yes {
		return nil
	}
	_, err := io.WriteString(a.Streams.Err, a.addTargetFlags(p.String()))
	return err
}
