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

// This file writes the benchmark tables of the manual. The tables show the medians of Holdfast, of Apache Kafka,
// and of the limit broker (a minimal reference server) that fsyncs as Holdfast does. The full report also has the
// other systems, the thresholds, and the results that are too uncertain for the manual. A run replaces the results
// of the benchmarks that it has measured, and keeps the others. tools/reference reads the README's figures from
// these tables, by their titles and labels.

// The column titles of the systems.
const (
	ourTitle        = "Holdfast"
	trustedTitle    = "Holdfast without encryption"
	kafkaTitle      = "Kafka without fsync"
	kafkaFsyncTitle = "Kafka with fsync"
	kafkaTLSTitle   = "Kafka with TLS"
)

// The labels of the figures that many rows share.
const (
	rateLabel     = "MB/s"
	readLabel     = "MB/s read by all groups"
	cpuLabel      = "CPU seconds per GB"
	memoryLabel   = "memory, MB"
	coresLabel    = "cores used by the brokers"
	compilerLabel = "cores used by JIT compilers"
)

// reportOnly lists the metrics that are left out of the manual, because they describe the length of a run and not a
// broker's speed.
var reportOnly = []string{"rounds", "wraps"}

// sectionMarkers returns the two HTML comments that enclose the generated section of a results page.
func sectionMarkers(brokers int) (start, end string) {
	return fmt.Sprintf("<!-- written by tests/performance/bench -brokers %d; do not edit between these lines -->", brokers),
		fmt.Sprintf("<!-- end of what tests/performance/bench -brokers %d has written -->", brokers)
}

// entry holds the results of one benchmark, as shown on a results page.
type entry struct {
	title string
	lines []line
	run   string // run describes the run that gave the results: command, commit, time and machine.

	conditions string
}

// line is one metric of a benchmark, shown as one table line.
type line struct {
	label string
	cells map[string]string // cells holds the formatted values, keyed by the system's title.
}

// section holds the generated part of a results page, keyed by benchmark name.
type section map[string]*entry

// titleCell matches the first cell of a benchmark's first table line. runLine matches the code line that says which
// run measured which benchmarks.
var (
	titleCell = regexp.MustCompile("^(.*) \\(`(\\w+)`\\)$")
	runLine   = regexp.MustCompile(`^    ([\w, ]+): (go run .*)`)
)

// readSection parses the Markdown that section.text has written.
func readSection(text string) section {
	s := section{}
	of := func(name string) *entry {
		s[name] = cmp.Or(s[name], &entry{})
		return s[name]
	}
	var head []string
	var last *entry
	var conditions string
	for text := range strings.SplitSeq(text, "\n") {
		if rest, ok := strings.CutPrefix(text, conditionsPrefix); ok {
			conditions = rest
		}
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
			last.title, last.conditions = m[1], conditions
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

// absent is the table cell for a metric that a system has no value for.
const absent = "-"

// text formats the section as Markdown. Results of benchmarks that table() does not list are dropped.
func (s section) text(brokers int) string {
	lines := []string{"", ""}
	var runs grouping
	for _, row := range table() {
		if e := s[row.name]; e != nil {
			runs.add(e.run, row.name)
		}
	}
	if len(runs.keys) > 0 && brokers == 1 {
		lines = append(lines, "## One broker", "")
	}
	for _, run := range runs.keys {
		var conditions grouping
		for _, name := range runs.of[run] {
			conditions.add(s[name].conditions, name)
		}
		for _, text := range conditions.keys {
			lines = slices.Concat(lines, []string{conditionsPrefix + text, ""}, s.tables(brokers, conditions.of[text]))
		}
		lines = append(lines, descriptions(runs.of[run])...)
		lines = append(lines, fmt.Sprintf("    %s: %s", strings.Join(runs.of[run], ", "), run), "")
	}
	return strings.Join(lines, "\n") + "\n"
}

// descriptions returns a paragraph for each of the named benchmarks whose title does not say enough.
func descriptions(names []string) (lines []string) {
	for _, row := range table() {
		if row.about != "" && slices.Contains(names, row.name) {
			lines = append(lines, fmt.Sprintf("In `%s`, %s", row.name, row.about), "")
		}
	}
	return lines
}

// tables returns the Markdown tables of the named benchmarks. Those with results for the same systems share a table,
// so that no column is empty.
func (s section) tables(brokers int, names []string) (lines []string) {
	var tables grouping
	for _, name := range names {
		e := s[name]
		var systems []string
		for _, c := range everybody(brokers) {
			if slices.ContainsFunc(e.lines, func(l line) bool { return l.cells[c.title] != "" }) {
				systems = append(systems, c.title)
			}
		}
		title := fmt.Sprintf("%s (`%s`)", e.title, name)
		for _, l := range e.lines {
			tables.add(tableHead(systems), l.text(title, systems))
			title = ""
		}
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

// grouping collects strings under keys, and remembers the order in which the keys were first added.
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

// columns returns the systems whose results in a benchmark may appear in the manual.
func columns(brokers int, r row) []*system {
	return slices.DeleteFunc(everybody(brokers), func(s *system) bool {
		switch {
		case r.cloud:
			return s.name == "cached" || s.maker == limitBroker
		case r.leads:
			return s.maker == limitBroker && s.mode != "journal"
		}
		return s.maker == limitBroker && s.mode != "fsync"
	})
}

// isReliable reports whether a system's result in a benchmark is reliable enough for the manual. A single round is
// too noisy. Apache Kafka must also be fully warmed up, or the comparison would favor Holdfast.
func (r *report) isReliable(row row, s *system) bool {
	rounds := len(r.got[row.name][s.name])
	// These benchmarks store one measurement, which is already the median of several rounds.
	if rounds > 0 && (row.idle || row.console) {
		rounds = r.o.blocks
	}
	warm := row.starts || (r.f.levelled || r.f.warmTime >= warmMax || r.o.warmFixed) && row.isWarmedUp()
	return rounds > 1 && (s.maker != apacheKafka || warm)
}

// entry returns this run's results for a benchmark, or nil if none of them is reliable.
func (r *report) entry(row row) *entry {
	e := &entry{title: row.title, run: fmt.Sprintf("%s  # %s.", r.command(), r.where()), conditions: r.conditions(row)}
	for _, n := range r.f.notShown {
		e.run += " NOT SHOWN " + strings.Join(strings.Fields(n), " ")
	}
	figures := row.figures
	if row.args != nil || row.client != nil || row.replay == replayOverflow {
		figures = append(slices.Clone(figures), diskRate)
	}
	for _, fig := range figures {
		scale := 1.0
		if fig.unit == "µs" {
			scale = 1000
		}
		l := line{label: fig.label(), cells: map[string]string{}}
		for _, s := range columns(r.f.brokers, row) {
			if values := r.values(row, fig, s.name); len(values) > 0 && r.isReliable(row, s) {
				shown, isBest := r.bestRound(row, fig, s.name)
				if !isBest {
					shown = median(values)
				}
				l.cells[s.title] = withRange(shown, values, scale)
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

// withRange formats one value, followed by the range of all values. All are divided by `scale`.
func withRange(shown float64, values []float64, scale float64) string {
	middle, low, high := plain(shown/scale), plain(slices.Min(values)/scale), plain(slices.Max(values)/scale)
	if low == high {
		return middle
	}
	return fmt.Sprintf("%s (%s–%s)", middle, low, high)
}

// plain formats a number with thousands separators. Numbers from 100 to 9,999 are rounded to integers, and all
// others to three significant digits.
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

// cutPage splits a file into the text before, inside and after its generated section. A missing file is treated as
// a page with an empty section.
func cutPage(path string, brokers int) (head, text, tail string, err error) {
	start, end := sectionMarkers(brokers)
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

// writePage merges this run's results into the generated section of the file, and creates the file if necessary.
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
