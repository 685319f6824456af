package schemapages

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/console"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/security/access"
)

type subjectPage struct {
	// Shown is the displayed version and Other the version it is compared with. Other.Number is 0 if there is
	// nothing to compare.
	Shown, Other schemainfo.Version
	Settings     schema.Settings
	Versions     []schemainfo.Version // Versions lists the page's versions, newest first.
	Pager        console.Pager
	Text, Diff   excerpt
	Command      string
}

// excerpt holds the lines of a text that fit on a page. More counts the omitted lines.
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
	// Ignore "not found", because a version that another schema references outlives its subject.
	if err != nil && !schemainfo.IsNotFound(err) {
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
	from, to := len(numbers)-data.Pager.To, len(numbers)-data.Pager.From+1 // Pages are counted from the newest version.
	if data.Versions, err = at.History(ctx, subject, numbers[from:to], from, schemainfo.WithDeleted); err != nil {
		return err
	}
	slices.Reverse(data.Versions)
	query, aclName := "?subject="+url.QueryEscape(subject), access.SubjectPrefix+subject
	return r.Render(console.Page{Title: shell.Visible(subject), Section: listURL, Template: "schema", Data: data, Actions: []console.Link{
		{Title: "Set the compatibility level", URL: levelPath + query, If: console.Allowed(access.AlterConfigs, access.Topic, aclName)},
		{Title: "Register a new version", URL: registerPath + query, Class: "primary",
			If: console.Allowed(access.Write, access.Topic, aclName)}}})
}

// numberIn parses the named query parameter as a version number. It returns 0 if the parameter is missing.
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
	p.Diff = excerptOf(fold(diff(diffableLines(p.Other), diffableLines(p.Shown))))
	return nil
}

// linesOf splits the formatted schema into at most 50,000 lines. Any remaining text stays in the last line.
func linesOf(v schemainfo.Version) []string {
	return strings.SplitN(strings.NewReplacer("\r\n", "\n", "\t", "    ").Replace(v.Indented()), "\n", 50_000)
}

// diffableLines returns the lines to diff for a schema version: its type, references and metadata, followed by the
// schema text.
func diffableLines(v schemainfo.Version) []string {
	lines := []string{"Type: " + string(v.Type)}
	for _, to := range v.References {
		lines = append(lines, fmt.Sprintf("Refers to: %s, which is version %d of %s", to.Name, to.Version, to.Subject))
	}
	if len(v.Metadata) > 0 {
		lines = append(lines, "Metadata: "+string(v.Metadata))
	}
	return append(lines, linesOf(v)...)
}
