package main

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// The page has the medians of Holdfast, of Apache Kafka, and of the limit broker that syncs
// as Holdfast does. The full report has everybody. A run replaces what the page says of the
// rows that it has measured, and leaves the others as they are.

// reportOnly are figures that say how long a row took, and not how fast a broker is.
var reportOnly = []string{"rounds", "wraps"}

// marks are the lines between which a run writes its section of the page.
func marks(brokers int) (start, end string) {
	return fmt.Sprintf("<!-- written by tests/performance/bench -brokers %d; do not edit between these lines -->", brokers),
		fmt.Sprintf("<!-- end of what tests/performance/bench -brokers %d has written -->", brokers)
}

// entry is what a section says of one row.
type entry struct {
	figures, targets []string // lines of the two tables
	run              string   // command, commit, time and machine
}

// section has the entries by the names of their rows.
type section map[string]*entry

// What the lines of a section begin with. A line of figures without a title belongs to the one before.
var (
	figureLine = regexp.MustCompile("^\\| [^|]* \\(`(\\w+)`\\) \\|")
	targetLine = regexp.MustCompile("^\\| `(\\w+)` \\|")
	runLine    = regexp.MustCompile("^- ([\\w, ]+): (`.*)")
)

// readSection is the reverse of text.
func readSection(text string) section {
	s := section{}
	of := func(name string) *entry {
		s[name] = cmp.Or(s[name], &entry{})
		return s[name]
	}
	var last *entry
	for line := range strings.SplitSeq(text, "\n") {
		if m := figureLine.FindStringSubmatch(line); m != nil {
			last = of(m[1])
			last.figures = append(last.figures, line)
		} else if last != nil && strings.HasPrefix(line, "|  |") {
			last.figures = append(last.figures, line)
		} else if m := targetLine.FindStringSubmatch(line); m != nil {
			of(m[1]).targets = append(of(m[1]).targets, line)
		} else if m := runLine.FindStringSubmatch(line); m != nil {
			for name := range strings.SplitSeq(m[1], ", ") {
				of(name).run = m[2]
			}
		}
	}
	return s
}

// text has the rows in the order of the table; one that the table does not have any more is left out.
func (s section) text(brokers int) string {
	var figures, targets, runs []string
	rowsOf := map[string][]string{}
	for _, row := range table() {
		e := s[row.name]
		if e == nil {
			continue
		}
		figures, targets = append(figures, e.figures...), append(targets, e.targets...)
		if rowsOf[e.run] == nil {
			runs = append(runs, e.run)
		}
		rowsOf[e.run] = append(rowsOf[e.run], row.name)
	}
	head := "| load | figure |"
	for _, s := range columns(brokers) {
		head += " " + s.title + " |"
	}
	lines := slices.Concat([]string{"", "", head, "|---|---|" + strings.Repeat("---|", len(columns(brokers)))}, figures, []string{""})
	if len(targets) > 0 {
		lines = append(lines, "| load | figure | compared with | Holdfast | target | limit broker |", "|---|---|---|---|---|---|")
		lines = slices.Concat(lines, targets, []string{""})
	}
	for _, run := range runs {
		lines = append(lines, fmt.Sprintf("- %s: %s", strings.Join(rowsOf[run], ", "), run))
	}
	return strings.Join(lines, "\n") + "\n\n"
}

// columns are the systems on the page, whether a run has measured them or not.
func columns(brokers int) []*system {
	return slices.DeleteFunc(everybody(brokers), func(s *system) bool { return s.maker == limitBroker && s.mode != "fsync" })
}

// entry is what the run has to say of a row; nil: nobody was measured.
func (r *report) entry(row row) *entry {
	if len(r.got[row.name]) == 0 {
		return nil
	}
	e := &entry{run: fmt.Sprintf("`%s`, %s.", r.command(), r.where())}
	for _, n := range r.f.notShown {
		e.run += " NOT SHOWN " + strings.Join(strings.Fields(n), " ")
	}
	title := fmt.Sprintf("%s (`%s`)", row.title, row.name)
	for _, fig := range row.figures {
		if slices.Contains(reportOnly, fig.key) {
			continue
		}
		line := fmt.Sprintf("| %s | %s |", title, strings.TrimSuffix(fig.title+", "+fig.unit, ", "))
		for _, s := range columns(r.f.brokers) {
			line += " " + middle(r.values(row, fig, s.name)) + " |"
		}
		e.figures, e.targets, title = append(e.figures, line), append(e.targets, r.targets(row, fig)...), ""
	}
	return e
}

// middle is the median, or nothing.
func middle(values []float64) string {
	if len(values) == 0 {
		return ""
	}
	return short(median(values))
}

// targets has a line for each floor of a figure that is missed or is a headline, with what the
// limit broker has there.
func (r *report) targets(row row, fig figure) (lines []string) {
	limit := fmt.Sprintf("l%df", r.f.brokers)
	for _, fl := range fig.floors[r.f.brokers] {
		ratios := r.against(row, fig, cmp.Or(fl.ours, "holdfast"), fl)
		if len(ratios) == 0 || fl.holds(median(ratios)) && !fl.headline {
			continue
		}
		ours, rival, theirs := middle(ratios), "", ""
		if !fl.holds(median(ratios)) {
			ours = "**" + ours + "**"
		}
		if fl.ours != "" {
			ours += " (" + r.title(fl.ours) + ")"
		}
		if fl.against != "" {
			rival = r.rival(fl)
		}
		if fl.against != "" && fl.against != limit {
			theirs = middle(r.against(row, fig, limit, fl))
		}
		lines = append(lines, fmt.Sprintf("| `%s` | %s | %s | %s | %s | %s |", row.name, fig.title, rival, ours, fl, theirs))
	}
	return lines
}

// writePage puts what the run has measured into its section of the file, or makes the file.
func (r *report) writePage(path string) error {
	start, end := marks(r.f.brokers)
	b, err := os.ReadFile(path)
	if os.IsNotExist(err) {
		b = []byte("# Performance\n\n" + start + "\n" + end + "\n")
	} else if err != nil {
		return err
	}
	head, rest, ok := strings.Cut(string(b), start)
	old, tail, ok2 := strings.Cut(rest, end)
	if !ok || !ok2 {
		return fmt.Errorf("%s has no section between %q and %q", path, start, end)
	}
	s := readSection(old)
	for _, row := range r.rows {
		s[row.name] = cmp.Or(r.entry(row), s[row.name])
	}
	return os.WriteFile(path, []byte(head+start+s.text(r.f.brokers)+end+tail), 0o644)
}
