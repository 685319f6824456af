package main

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The page has the medians of Holdfast, of Apache Kafka, and of the limit broker that syncs
// as Holdfast does. The full report has everybody, and the floors.
// A run replaces what the page says of the
// rows that it has measured, and leaves the others as they are.

// reportOnly are figures that say how long a row took, and not how fast a broker is.
var reportOnly = []string{"rounds", "wraps"}

// oneBroker ends the name of the page for one broker.
const oneBroker = "-one-broker"

// pageOf is the page for the number of brokers, given that for three.
func pageOf(three string, brokers int) string {
	if brokers == 1 {
		return strings.TrimSuffix(three, ".md") + oneBroker + ".md"
	}
	return three
}

// marks are the lines between which a run writes its section of the page.
func marks(brokers int) (start, end string) {
	return fmt.Sprintf("<!-- written by tests/performance/bench -brokers %d; do not edit between these lines -->", brokers),
		fmt.Sprintf("<!-- end of what tests/performance/bench -brokers %d has written -->", brokers)
}

// entry is what a section says of one row.
type entry struct {
	figures []string // lines of the table
	run     string   // command, commit, time and machine
}

// section has the entries by the names of their rows.
type section map[string]*entry

// What the lines of a section begin with. A line of figures without a title belongs to the one before.
var (
	figureLine = regexp.MustCompile("^\\| [^|]* \\(`(\\w+)`\\) \\|")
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
	var runs []string
	figures, rowsOf := map[heading][]string{}, map[string][]string{}
	for _, row := range table() {
		e := s[row.name]
		if e == nil {
			continue
		}
		figures[row.heading()] = append(figures[row.heading()], e.figures...)
		if rowsOf[e.run] == nil {
			runs = append(runs, e.run)
		}
		rowsOf[e.run] = append(rowsOf[e.run], row.name)
	}
	lines := []string{"", ""}
	for _, h := range []heading{defaultClients, otherLoads, cloudVolumes} {
		lines = append(lines, pageTable(string(h), columns(brokers, h), figures[h])...)
	}
	for _, run := range runs {
		lines = append(lines, fmt.Sprintf("- %s: %s", strings.Join(rowsOf[run], ", "), run))
	}
	return strings.Join(lines, "\n") + "\n\n"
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

// pageTable is a table with its heading, or nothing if it has no figures.
func pageTable(heading string, systems []*system, figures []string) []string {
	if len(figures) == 0 {
		return nil
	}
	head := "| load | figure |"
	for _, s := range systems {
		head += " " + s.title + " |"
	}
	head += " ratio to Kafka without fsync | ratio to Kafka with fsync |"
	rule := "|" + strings.Repeat("---|", strings.Count(head, "|")-1)
	return slices.Concat([]string{"### " + heading, "", head, rule}, figures, []string{""})
}

// columns are the systems of a table, whether a run has measured them or not.
func columns(brokers int, h heading) []*system {
	return slices.DeleteFunc(everybody(brokers), func(s *system) bool {
		switch h {
		case cloudVolumes:
			return s.name == "cached" || s.maker == limitBroker
		case defaultClients:
			return s.name == "cached" || s.maker == limitBroker && s.mode != "journal"
		}
		return s.maker == limitBroker && s.mode != "fsync"
	})
}

// entry is what the run has to say of a row; nil: nobody was measured.
func (r *report) entry(row row) *entry {
	if len(r.got[row.name]) == 0 {
		return nil
	}
	e := &entry{run: fmt.Sprintf("`%s`, %s.", r.command(), r.where()) + r.f.warmed}
	for _, n := range r.f.notShown {
		e.run += " NOT SHOWN " + strings.Join(strings.Fields(n), " ")
	}
	title := fmt.Sprintf("%s (`%s`)", row.title, row.name)
	for _, fig := range row.figures {
		if slices.Contains(reportOnly, fig.key) {
			continue
		}
		line := fmt.Sprintf("| %s | %s |", title, strings.TrimSuffix(fig.title+", "+fig.unit, ", "))
		cells := map[string]string{}
		for _, s := range columns(r.f.brokers, row.heading()) {
			cells[s.name] = middle(r.values(row, fig, s.name))
			line += " " + cells[s.name] + " |"
		}
		for _, rival := range []string{"kafka", "kafkaf"} {
			line += " " + ratio(fig, cells["holdfast"], cells[rival]) + " |"
		}
		e.figures, title = append(e.figures, line), ""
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

// ratio divides two cells as they are printed, so that a reader who does the same gets the same. It is empty where
// a cell is, and for a figure that is a ratio itself.
func ratio(fig figure, ours, theirs string) string {
	units := strings.NewReplacer(" k", "e3", " M", "e6")
	a, errOurs := strconv.ParseFloat(units.Replace(ours), 64)
	b, errTheirs := strconv.ParseFloat(units.Replace(theirs), 64)
	if errOurs != nil || errTheirs != nil || b == 0 || strings.HasSuffix(fig.key, "ratio") {
		return ""
	}
	return strconv.FormatFloat(a/b, 'f', 2, 64)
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
