package main

import (
	"fmt"
	"strings"
)

// mark is the first line of every generated page.
const mark = "<!-- `make gen` writes this page from the code, with tools/reference; never edit it by hand. -->"

// page is a Markdown page under construction. Its blocks are joined with empty lines.
type page struct{ blocks []string }

func render(write func(*page) error) (string, error) {
	p := &page{blocks: []string{mark}}
	if err := write(p); err != nil {
		return "", err
	}
	return strings.Join(p.blocks, "\n\n") + "\n", nil
}

// add appends a heading or a paragraph.
func (p *page) add(format string, args ...any) {
	p.blocks = append(p.blocks, fmt.Sprintf(format, args...))
}

// verbatim appends text as a code block, which preserves its line breaks and spaces.
func (p *page) verbatim(text string) { p.add("```text\n%s\n```", strings.Trim(text, "\n")) }

// list appends a bulleted list, unless it has no items.
func (p *page) list(items []string) {
	if len(items) > 0 {
		p.add("- %s", strings.Join(items, "\n- "))
	}
}

// table appends a table, unless it has no rows.
func (p *page) table(columns []string, rows [][]string) {
	if len(rows) == 0 {
		return
	}
	lines := []string{tableRow(columns), strings.Repeat("|---", len(columns)) + "|"}
	for _, row := range rows {
		lines = append(lines, tableRow(row))
	}
	p.add("%s", strings.Join(lines, "\n"))
}

var inCell = strings.NewReplacer("|", `\|`, "\n", " ")

func tableRow(cells []string) string {
	row := "|"
	for _, c := range cells {
		row += " " + inCell.Replace(c) + " |"
	}
	return row
}

// code formats each non-empty text as a Markdown code span, and joins the spans with commas.
func code(texts ...string) string {
	var spans []string
	for _, text := range texts {
		if text != "" {
			spans = append(spans, "`"+text+"`")
		}
	}
	return strings.Join(spans, ", ")
}

var markup = strings.NewReplacer(`\`, `\\`, "*", `\*`, "<", `\<`, "__", `\_\_`, "$", `\$`)

// prose escapes terminal help text for Markdown, so that, for example, "__consumer_offsets" does not become bold.
// Text in backquotes is left unchanged.
func prose(text string) string {
	parts := strings.Split(text, "`")
	for i := 0; i < len(parts); i += 2 {
		parts[i] = markup.Replace(parts[i])
	}
	return strings.Join(parts, "`")
}
