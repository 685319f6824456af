package schemapages

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/console"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/schema"
)

type subjectPage struct {
	Shown, Other schemainfo.Version // Other has no number where there is nothing to compare with
	Settings     schema.Settings
	Versions     []schemainfo.Version // the newest first
	Pager        console.Pager
	Text, Diff   excerpt
	Command      string
}

// excerpt is as many lines as a page takes.
type excerpt struct {
	Lines []line
	More  int
}

func excerptOf(lines []line) excerpt {
	const linesMax = 5000
	n := min(len(lines), linesMax)
	return excerpt{lines[:n], len(lines) - n}
}

func showSubject(r *console.Request) error {
	ctx, at, subject := r.Context(), registryOf(r), r.FormValue("subject")
	shown, badShown := numberIn(r, "version")
	other, badOther := numberIn(r, "from")
	if err := cmp.Or(schema.CheckSubject(subject), badShown, badOther); err != nil {
		return err
	}
	numbers, err := at.Numbers(ctx, subject, schemainfo.WithDeleted)
	if err != nil && !schemainfo.IsNotFound(err) { // a version that a schema refers to outlives its subject
		return err
	}
	if shown == 0 && len(numbers) > 0 {
		shown = slices.Max(numbers)
	}
	if i := slices.Index(numbers, shown); other == 0 && i > 0 {
		other = numbers[i-1]
	}
	data := subjectPage{Command: shell.Holdfast("schema get", subject).With("--version", shown).String()}
	if err := data.compare(ctx, at, subject, cmp.Or(shown, schema.Latest), other); err != nil {
		return err
	}
	if data.Settings, err = at.Settings(ctx, subject); err != nil {
		return err
	}
	_, data.Pager = console.Paginate(r, numbers)
	from, to := len(numbers)-data.Pager.To, len(numbers)-data.Pager.From+1 // counted from the end
	if data.Versions, err = at.History(ctx, subject, numbers[from:to], from, schemainfo.WithDeleted); err != nil {
		return err
	}
	slices.Reverse(data.Versions)
	return r.Render(console.Page{Title: shell.Visible(subject), Section: listURL, Template: "schema", Data: data})
}

// numberIn is 0 where the parameter is missing.
func numberIn(r *console.Request, name string) (int32, error) {
	n, err := strconv.ParseUint(cmp.Or(r.FormValue(name), "0"), 10, 31)
	if err != nil {
		return 0, failure.Usagef("%.40q is not the number of a version", r.FormValue(name))
	}
	return int32(n), nil
}

func (p *subjectPage) compare(ctx context.Context, at schemainfo.Registry, subject string, shown, other int32) (err error) {
	fetch := func(number int32) (schemainfo.Version, error) {
		v, err := at.Version(ctx, subject, number, schemainfo.WithDeleted)
		if schema.CodeOf(err) == schema.NoSchema {
			return schemainfo.Version{Subject: subject, Number: number, Lost: err.Error()}, nil
		}
		return v, err
	}
	if p.Shown, err = fetch(shown); err != nil || p.Shown.Lost != "" {
		return err
	}
	p.Text = excerptOf(marked(kept, linesOf(p.Shown)))
	if other == 0 {
		return nil
	}
	if p.Other, err = fetch(other); err != nil {
		return err
	}
	p.Diff = excerptOf(fold(diff(withFacts(p.Other), withFacts(p.Shown))))
	return nil
}

// linesOf leaves what is beyond 50,000 lines in the last one.
func linesOf(v schemainfo.Version) []string {
	return strings.SplitN(strings.NewReplacer("\r\n", "\n", "\t", "    ").Replace(v.Indented()), "\n", 50_000)
}

// withFacts adds what else two versions may differ in.
func withFacts(v schemainfo.Version) []string {
	lines := []string{"Type: " + string(v.Type)}
	for _, to := range v.References {
		lines = append(lines, fmt.Sprintf("Refers to: %s, which is version %d of %s", to.Name, to.Version, to.Subject))
	}
	if len(v.Metadata) > 0 {
		lines = append(lines, "Metadata: "+string(v.Metadata))
	}
	return append(lines, linesOf(v)...)
}
