package compat

import (
	"cmp"
	"fmt"
	"strings"
	"unicode/utf8"

	"holdfast/internal/ops/display"
)

// nameWidth is the minimum width of most table columns.
const nameWidth = 15

// heading is the title and width of a table column. The width grows to fit the cells, except that a column of width
// 0 is not padded.
type heading struct {
	title string
	width int
}

// table is laid out like the tables of kafka-consumer-groups. An empty cell is printed as a dash, so that awk finds
// every column.
type table struct {
	headings []heading
	rows     [][]string
}

func (t *table) add(cells ...any) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = cmp.Or(display.Clean(fmt.Sprint(cell)), "-")
		t.fit(i, row[i])
	}
	t.rows = append(t.rows, row)
}

func (t *table) fit(column int, cell string) {
	if h := &t.headings[column]; h.width > 0 {
		h.width = max(h.width, utf8.RuneCountInString(cell))
	}
}

func (t *table) String() string {
	var titles []string
	for _, h := range t.headings {
		titles = append(titles, h.title)
	}
	var text strings.Builder
	for _, row := range append([][]string{titles}, t.rows...) {
		padded := make([]string, len(t.headings))
		for i, cell := range row {
			padded[i] = fmt.Sprintf("%-*s", t.headings[i].width, cell)
		}
		fmt.Fprintln(&text, strings.Join(padded, " "))
	}
	return text.String()
}
