package main

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The tables have the medians of Holdfast, of Apache Kafka, and of the limit broker that syncs as Holdfast does.
// The full report has everybody, the floors, and what is not sure enough for the manual.
// A run replaces what a page says of the rows that it has measured, and leaves the others as they are.

// reportOnly are figures that say how long a row took, and not how fast a broker is.
var reportOnly = []string{"rounds", "wraps"}

// What the names of the pages with tables end with.
const (
	oneBroker    = "-one-broker"
	threeBrokers = "-tables"
	onCloud      = "-cloud"
)

// pageOf is a page with tables, given the page that opens them.
func pageOf(front, ending string) string { return strings.TrimSuffix(front, ".md") + ending + ".md" }

// marks are the lines between which a run writes its section of the page.
func marks(brokers int) (start, end string) {
	return fmt.Sprintf("<!-- written by tests/performance/bench -brokers %d; do not edit between these lines -->", brokers),
		fmt.Sprintf("<!-- end of what tests/performance/bench -brokers %d has written -->", brokers)
}

// entry is what a section says of one row.
type entry struct {
	title string
	lines []line
	run   string // command, commit, time and machine
}

// line is one figure of a row.
type line struct {
	label string
	cells map[string]string // by the title of the system
}

// section has the entries by the names of their rows.
type section map[string]*entry

// The first cell of a row's first line, and the line that says which run gave some rows.
var (
	titleCell = regexp.MustCompile("^(.*) \\(`(\\w+)`\\)$")
	runLine   = regexp.MustCompile("^- ([\\w, ]+): (`.*)")
)

// readSection is the reverse of text.
func readSection(text string) section {
	s := section{}
	of := func(name string) *entry {
		s[name] = cmp.Or(s[name], &entry{})
		return s[name]
	}
	var head []string
	var last *entry
	for text := range strings.SplitSeq(text, "\n") {
		if m := runLine.FindStringSubmatch(text); m != nil {
			for name := range strings.SplitSeq(m[1], ", ") {
				of(name).run = m[2]
			}
		}
		if !strings.HasPrefix(text, "| ") {
			continue
		}
		cells := strings.Split(strings.TrimSuffix(text[2:], " |"), " | ")
		if cells[0] == "load" {
			head = cells
		} else if m := titleCell.FindStringSubmatch(cells[0]); m != nil {
			last = of(m[2])
			last.title = m[1]
		}
		if cells[0] == "load" || last == nil {
			continue
		}
		l := line{label: cells[1], cells: map[string]string{}}
		for i := 2; i < min(len(cells), len(head)); i++ {
			if cells[i] != absent {
				l.cells[head[i]] = cells[i]
			}
		}
		last.lines = append(last.lines, l)
	}
	return s
}

// absent stands for a figure that a system lacks.
const absent = "-"

// text has the rows in the order of the table; one that the table does not have any more is left out.
func (s section) text(brokers int) string {
	lines := []string{"", ""}
	for _, h := range []heading{defaultClients, otherLoads, cloudVolumes} {
		lines = append(lines, s.tables(brokers, h)...)
	}
	var runs grouping
	for _, row := range table() {
		if e := s[row.name]; e != nil {
			runs.add(e.run, row.name)
		}
	}
	lines = append(lines, "### The runs behind these figures", "")
	for _, run := range runs.keys {
		lines = append(lines, fmt.Sprintf("- %s: %s", strings.Join(runs.of[run], ", "), run))
	}
	return strings.Join(lines, "\n") + "\n\n"
}

// tables are those below a heading. Rows with the same systems share one, so that no column is empty.
func (s section) tables(brokers int, h heading) (lines []string) {
	var tables grouping
	for _, row := range table() {
		e := s[row.name]
		if e == nil || row.heading() != h {
			continue
		}
		var systems []string
		for _, c := range columns(brokers, h) {
			if slices.ContainsFunc(e.lines, func(l line) bool { return l.cells[c.title] != "" }) {
				systems = append(systems, c.title)
			}
		}
		title := fmt.Sprintf("%s (`%s`)", e.title, row.name)
		for _, l := range e.lines {
			tables.add(tableHead(systems), l.text(title, systems))
			title = ""
		}
	}
	if len(tables.keys) > 0 {
		lines = []string{"### " + string(h), ""}
	}
	for _, head := range tables.keys {
		lines = slices.Concat(lines, []string{head}, tables.of[head], []string{""})
	}
	return lines
}

func tableHead(systems []string) string {
	return "| load | figure | " + strings.Join(systems, " | ") + " |\n|---|---|" + strings.Repeat("--:|", len(systems))
}

func (l line) text(title string, systems []string) string {
	cells := []string{title, l.label}
	for _, s := range systems {
		cells = append(cells, cmp.Or(l.cells[s], absent))
	}
	return "| " + strings.Join(cells, " | ") + " |"
}

// grouping collects texts under keys, which keep the order in which they came.
type grouping struct {
	keys []string
	of   map[string][]string
}

func (g *grouping) add(key, text string) {
	if g.of == nil {
		g.of = map[string][]string{}
	}
	if g.of[key] == nil {
		g.keys = append(g.keys, key)
	}
	g.of[key] = append(g.of[key], text)
}

// heading names a table.
type heading string

const (
	defaultClients heading = "Clients with their default settings"
	otherLoads     heading = "Large batches, single records and other loads"
	cloudVolumes   heading = "Records of 1 KiB, three replicas"
)

func (r row) heading() heading {
	switch {
	case r.cloud:
		return cloudVolumes
	case r.leads:
		return defaultClients
	}
	return otherLoads
}

// columns are the systems that a table may have.
func columns(brokers int, h heading) []*system {
	return slices.DeleteFunc(everybody(brokers), func(s *system) bool {
		switch h {
		case cloudVolumes:
			return s.name == "cached" || s.maker == limitBroker
		case defaultClients:
			return s.maker == limitBroker && s.mode != "journal"
		}
		return s.maker == limitBroker && s.mode != "fsync"
	})
}

// sure reports whether the manual may show what a system did in a row. One round is chance. A Kafka that still gets
// faster would flatter us, and the warm-up does not watch its coordinators or the brokers that a row starts for itself.
func (r *report) sure(row row, s *system) bool {
	rounds := len(r.got[row.name][s.name])
	if rounds > 0 && (row.idle || row.console) { // their one measurement is the median of rounds
		rounds = r.o.blocks
	}
	warm := row.starts || r.f.levelled && !row.alone() && row.coordinated == nil
	return rounds > 1 && (s.maker != apacheKafka || warm)
}

// entry is what the run has to say of a row; nil: nothing that is sure.
func (r *report) entry(row row) *entry {
	e := &entry{title: row.title, run: fmt.Sprintf("`%s`, %s.", r.command(), r.where()) + r.f.warmed}
	for _, n := range r.f.notShown {
		e.run += " NOT SHOWN " + strings.Join(strings.Fields(n), " ")
	}
	for _, fig := range row.figures {
		unit, scale := fig.unit, 1.0
		if unit == "µs" { // all latencies of a page have one unit
			unit, scale = "ms", 1000
		}
		l := line{label: strings.TrimSuffix(fig.title+", "+unit, ", "), cells: map[string]string{}}
		for _, s := range columns(r.f.brokers, row.heading()) {
			if values := r.values(row, fig, s.name); len(values) > 0 && r.sure(row, s) {
				l.cells[s.title] = plain(median(values) / scale)
			}
		}
		if len(l.cells) > 0 && !slices.Contains(reportOnly, fig.key) {
			e.lines = append(e.lines, l)
		}
	}
	if len(e.lines) == 0 {
		return nil
	}
	return e
}

// plain is a number as one reads it, with commas. Large ones are rounded to three digits.
func plain(v float64) string {
	if v < 100 {
		return strconv.FormatFloat(v, 'g', 3, 64)
	}
	step := 1.0
	if v >= 1e4 {
		step = math.Pow(10, math.Floor(math.Log10(v))-2)
	}
	digits := strconv.FormatFloat(math.Round(v/step)*step, 'f', 0, 64)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// cutPage returns what a file has between its marks, and what is around that. A missing file is an empty page.
func cutPage(path string, brokers int) (head, text, tail string, err error) {
	start, end := marks(brokers)
	b, err := os.ReadFile(path)
	if os.IsNotExist(err) {
		b = []byte("# Performance\n\n" + start + "\n" + end + "\n")
	} else if err != nil {
		return "", "", "", err
	}
	head, rest, ok := strings.Cut(string(b), start)
	text, tail, ok2 := strings.Cut(rest, end)
	if !ok || !ok2 {
		return "", "", "", fmt.Errorf("%s has no section between %q and %q", path, start, end)
	}
	return head + start, text, end + tail, nil
}

// writePage puts what the run has measured into its section of the file, or makes the file.
func (r *report) writePage(path string) error {
	head, old, tail, err := cutPage(path, r.f.brokers)
	if err != nil {
		return err
	}
	s := readSection(old)
	for _, row := range r.rows {
		s[row.name] = cmp.Or(r.entry(row), s[row.name])
	}
	return os.WriteFile(path, []byte(head+s.text(r.f.brokers)+tail), 0o644)
}
