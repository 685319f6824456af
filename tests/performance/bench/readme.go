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

// headlines lists the benchmarks whose rate the README shows, whoever wins.
var headlines = []string{"cloud1m", "cloud16k100", "cloud16k1", "local16k100"}

// result is one figure of a benchmark.
type result struct {
	*entry
	line
}

// readmeTable formats the README's comparison: the headlines, the largest losses, and the memory.
func readmeTable(s section) string {
	var rates, memory []result
	for _, name := range headlines {
		if e := s[name]; e.isHeadline() {
			rates = append(rates, e.results(rateLabel)...)
			memory = append(memory, e.results(memoryLabel)...)
		}
	}
	lines := []string{"", "", "| load | disks | figure | Holdfast | Kafka's defaults | Kafka with fsync |", "|---|---|---|--:|--:|--:|"}
	isKafkaCold := false
	for _, r := range slices.Concat(rates, largestLosses(s), memory[:min(len(memory), 1)]) {
		text := fmt.Sprintf("| %s | %s | %s | %s | %s | %s |",
			r.title, r.disks(), r.label, r.median(ourTitle), r.median(kafkaTitle), r.median(kafkaFsyncTitle))
		if !slices.Contains(lines, text) {
			lines = append(lines, text)
		}
		isKafkaCold = isKafkaCold || strings.Contains(r.conditions, notLevelledWords)
	}
	if isKafkaCold {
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

// ratio divides the median of one system by that of another. It returns 0 unless both are above 0.
func (l line) ratio(dividend, divisor string) float64 {
	var values [2]float64
	for i, title := range []string{dividend, divisor} {
		value, err := strconv.ParseFloat(strings.ReplaceAll(l.median(title), ",", ""), 64)
		if err != nil || value <= 0 {
			return 0
		}
		values[i] = value
	}
	return values[0] / values[1]
}
