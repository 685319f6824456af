package main

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// speedPath is the page that tests/performance/bench writes.
const speedPath = "docs/reference/performance.md"

// speedColumns are the page's titles of the README's columns.
var speedColumns = [3]string{"Holdfast", "Kafka without fsync", "Kafka with fsync"}

// The page's labels of some figures.
const (
	rateLabel   = "MB/s"
	cpuLabel    = "CPU seconds per GB"
	memoryLabel = "memory, MB"
)

// headline is a figure that the README shows, whoever wins, under a name for readers who do not know the benchmark.
type headline struct{ row, label, name string }

var headlines = []headline{
	{"prod1k", rateLabel, "writing large batches (1 MB), MB/s"},
	{"local16k100", rateLabel, "writing small batches (16 KB) to 100 partitions, MB/s"},
	{"cloudlat1k", "produce p50, ms", "median time to acknowledge on a simulated cloud volume, ms"},
	{"cloudlat1k", "produce p99, ms", "99th percentile of that time, ms"},
	{"prod1k", memoryLabel, "memory of each broker while writing large batches, MB"},
	{"history", cpuLabel, "CPU seconds to read 1 GB of old records"},
}

// speedFigure is one line of the page's tables.
type speedFigure struct {
	headline
	cells       [len(speedColumns)]speedCell
	isKafkaCold bool
}

// speedCell has the rounds of one system. It is zero if the system was not measured.
type speedCell struct{ median, low, high float64 }

var (
	loadTitle   = regexp.MustCompile("^(.*) \\(`(\\w+)`\\)$")
	speedNumber = regexp.MustCompile(`[\d,.]+(?:e[-+]\d+)?`)
)

// readSpeeds returns the figures of three brokers.
func readSpeeds(page string) (all []speedFigure) {
	page, _, _ = strings.Cut(page, "<!-- end of what tests/performance/bench -brokers 3 has written -->")
	var head, load []string
	var conditions string
	for line := range strings.SplitSeq(page, "\n") {
		if strings.HasPrefix(line, "Conditions: ") {
			conditions = line
		}
		if !strings.HasPrefix(line, "| ") {
			continue
		}
		cells := strings.Split(strings.TrimSuffix(line[2:], " |"), " | ")
		if cells[0] == "load" {
			head = cells
			continue
		}
		if cells[0] != "" {
			load = loadTitle.FindStringSubmatch(cells[0])
		}
		if load == nil || len(cells) != len(head) {
			continue
		}
		f := speedFigure{headline: headline{row: load[2], label: cells[1], name: load[1] + ", " + cells[1]},
			isKafkaCold: strings.Contains(conditions, "Kafka had not levelled off")}
		if strings.Contains(conditions, "cloud volume") {
			f.name = "on simulated cloud volumes, " + f.name
		}
		for i, title := range speedColumns {
			if at := slices.Index(head, title); at >= 0 {
				f.cells[i] = readSpeedCell(cells[at])
			}
		}
		all = append(all, f)
	}
	return all
}

// readSpeedCell parses "-", "1,066" or "1,066 (1,049–1,143)".
func readSpeedCell(text string) speedCell {
	var numbers []float64
	for _, word := range speedNumber.FindAllString(text, -1) {
		if v, err := strconv.ParseFloat(strings.ReplaceAll(word, ",", ""), 64); err == nil {
			numbers = append(numbers, v)
		}
	}
	if numbers == nil {
		return speedCell{}
	}
	return speedCell{median: numbers[0], low: slices.Min(numbers), high: slices.Max(numbers)}
}

func (f speedFigure) isRate() bool { return f.label == rateLabel || f.label == "requests/s" }

// behind returns the factor by which Holdfast's rate or CPU time is worse than that of Kafka's defaults, or 0.
func (f speedFigure) behind() float64 {
	ours, theirs := f.cells[0].median, f.cells[1].median
	switch {
	case ours == 0 || theirs == 0:
		return 0
	case f.isRate():
		return theirs / ours
	case strings.HasPrefix(f.label, "CPU "):
		return ours / theirs
	}
	return 0
}

// badRound is the factor by which a round must be worse than the median for the README to show the range.
const badRound = 1.25

// text formats the figure as a line of the README's table.
func (f speedFigure) text() string {
	number := func(v float64) string {
		if f.label == memoryLabel { // The page has the total of three brokers.
			v /= 3
		}
		if v < 100 {
			return strconv.FormatFloat(v, 'g', 3, 64)
		}
		digits := strconv.FormatFloat(v, 'f', 0, 64)
		for i := len(digits) - 3; i > 0; i -= 3 {
			digits = digits[:i] + "," + digits[i:]
		}
		return digits
	}
	line := "| " + f.name + " |"
	for _, c := range f.cells {
		switch {
		case c.median == 0:
			line += " - |"
		case f.isRate() && c.low*badRound < c.median || !f.isRate() && c.high > c.median*badRound:
			line += fmt.Sprintf(" %s (%s–%s) |", number(c.median), number(c.low), number(c.high))
		default:
			line += " " + number(c.median) + " |"
		}
	}
	return line + "\n"
}

// speedLines returns the lines of the README's table that come from the page: the measured headlines, and the rate or CPU
// time in which Holdfast is furthest behind, unless that is among them.
func speedLines(page string) (text string, err error) {
	all := readSpeeds(page)
	var shown []speedFigure
	for _, h := range headlines {
		if i := slices.IndexFunc(all, func(f speedFigure) bool { return f.row == h.row && f.label == h.label }); i >= 0 {
			f := all[i]
			f.headline = h
			shown = append(shown, f)
		} else if slices.ContainsFunc(all, func(f speedFigure) bool { return f.row == h.row }) {
			return "", fmt.Errorf("the row %s of %s has no figure %q: adapt headlines to the page", h.row, speedPath, h.label)
		}
	}
	var worst speedFigure
	for _, f := range slices.Concat(shown, all) {
		if f.behind() > max(1, worst.behind()) {
			worst = f
		}
	}
	if worst.behind() > 0 && !slices.Contains(shown, worst) {
		shown = append(shown, worst)
	}
	for _, f := range shown {
		text += f.text()
	}
	if slices.ContainsFunc(shown, func(f speedFigure) bool { return f.isKafkaCold }) {
		text += "\nKafka was still getting faster when its warm-up ended, so its rates may be too low.\n"
	}
	return text, nil
}
