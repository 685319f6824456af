package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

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
	compilerLabel = "cores used by JIT compilers"
)

// headline is a figure that the README shows, whoever wins, under a name for readers who do not know the benchmark.
type headline struct{ row, label, name string }

// headlines are all measured on the local disk.
var headlines = []headline{
	{"prod1k", rateLabel, "writing large batches (1 MB), MB/s"},
	{"local16k100", rateLabel, "writing small batches (16 KB) to 100 partitions, MB/s"},
	{"lz4large", rateLabel, "writing with lz4, MB/s before compression"},
	{"zstdlarge", rateLabel, "writing with zstd, MB/s before compression"},
	{"history", rateLabel, "reading old records from the disk, MB/s"},
	{"history", cpuLabel, "CPU seconds to read 1 GB of those records"},
	{"lat1k", "produce p50, ms", "median time to acknowledge, at 1,000 writes a second, ms"},
	{"lat1k", "produce p99, ms", "99th percentile of that time, ms"},
	{"prod1k", memoryLabel, "memory of each broker while writing large batches, MB"},
}

// result is one figure of a benchmark.
type result struct {
	*entry
	line
}

// readmeTable formats the README's comparison: the headlines, and then the largest losses that are not among them.
func readmeTable(s section) string {
	lines := []string{"", "", "| | Holdfast | Kafka's defaults |", "|---|--:|--:|"}
	var shown []result
	add := func(name string, r result) {
		if !slices.ContainsFunc(shown, func(other result) bool { return other.entry == r.entry && other.label == r.label }) {
			shown = append(shown, r)
			lines = append(lines, fmt.Sprintf("| %s | %s | %s |", name, r.headlineCell(ourTitle), r.headlineCell(kafkaTitle)))
		}
	}
	for _, h := range headlines {
		for _, r := range cmp.Or(s[h.row], &entry{}).results(h.label) {
			add(h.name, r)
		}
	}
	for _, r := range largestLosses(s) {
		name := r.title + ", " + r.label
		if r.disks() == "cloud" {
			name = "on simulated cloud volumes, " + name
		}
		add(name, r)
	}
	if slices.ContainsFunc(shown, func(r result) bool { return strings.Contains(r.conditions, notLevelledWords) }) {
		lines = append(lines, "", "Kafka was still getting faster when its warm-up ended, so its rates may be too low.")
	}
	return strings.Join(lines, "\n") + "\n\n"
}

// results returns the figures that have the label.
func (e *entry) results(label string) (found []result) {
	for _, l := range e.lines {
		if l.label == label {
			found = append(found, result{e, l})
		}
	}
	return found
}

// figureKind groups the figures whose losses are comparable.
type figureKind int

const (
	rateKind figureKind = iota
	latencyKind
	cpuKind
	otherKind
)

func (f figure) kind() figureKind {
	switch {
	case f.isRate():
		return rateKind
	case f.unit == "ms" || f.unit == "µs":
		return latencyKind
	case strings.HasPrefix(f.key, "brokerCPU"):
		return cpuKind
	}
	return otherKind
}

// largestLosses returns the rate, the latency and the CPU time in which Holdfast is furthest behind Kafka's defaults.
// It leaves out a kind in which Holdfast never loses.
func largestLosses(s section) []result {
	var losses [otherKind]result
	var factors [otherKind]float64
	for _, row := range table() {
		for _, fig := range row.figures {
			for _, r := range cmp.Or(s[row.name], &entry{}).results(fig.label()) {
				factor := r.ratio(ourTitle, kafkaTitle)
				if fig.isRate() {
					factor = r.ratio(kafkaTitle, ourTitle)
				}
				kind := fig.kind()
				if kind != otherKind && factor > max(1, factors[kind]) {
					losses[kind], factors[kind] = r, factor
				}
			}
		}
	}
	return slices.DeleteFunc(losses[:], func(r result) bool { return r.entry == nil })
}

// median returns a system's value without its range.
func (l line) median(title string) string {
	value, _, _ := strings.Cut(l.cells[title], " ")
	return cmp.Or(value, absent)
}

// number returns a system's median, or 0 if it has none.
func (l line) number(title string) float64 {
	value, _ := strconv.ParseFloat(strings.ReplaceAll(l.median(title), ",", ""), 64) // An absent figure gives 0.
	return value
}

// headlineCell is like median, but gives the memory of one of the three brokers instead of their total.
func (l line) headlineCell(title string) string {
	if total := l.number(title); l.label == memoryLabel && total > 0 {
		return plain(total / 3)
	}
	return l.median(title)
}

// ratio divides the median of one system by that of another. It returns 0 unless both are above 0.
func (l line) ratio(dividend, divisor string) float64 {
	if l.number(dividend) <= 0 || l.number(divisor) <= 0 {
		return 0
	}
	return l.number(dividend) / l.number(divisor)
}
