package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
)

// The column titles of the systems on the summary page.
const (
	ourTitle        = "Holdfast"
	trustedTitle    = "Holdfast without encryption"
	kafkaTitle      = "Kafka without fsync"
	kafkaFsyncTitle = "Kafka with fsync"
	kafkaTLSTitle   = "Kafka with TLS"
)

// The labels of the throughput figures on cloud volumes.
const (
	rateLabel     = "MB/s"
	readLabel     = "MB/s read by all groups"
	cpuLabel      = "CPU seconds per GB"
	memoryLabel   = "memory, MB"
	compilerLabel = "cores used by JIT compilers"
)

// headlines lists the benchmarks of the summary page. tools/reference copies their rates into the README.
var headlines = []struct{ load, row string }{
	{"batches of 1 MB to 6 partitions", "cloud1m"},
	{"batches of 16 KB to 100 partitions", "cloud16k100"},
	{"batches of 16 KB to 1 partition", "cloud16k1"},
	{"batches of 16 KB with lz4", "cloudlz4"},
	{"batches of 16 KB with zstd", "cloudzstd"},
	{"batches of 16 KB with TLS and three consumer groups", "cloudtls3"},
}

// frontTable formats the generated part of the summary page.
func frontTable(s section) string {
	systems := []string{ourTitle, kafkaTitle, kafkaFsyncTitle}
	var lines, costs []string
	var conditions grouping
	for _, h := range headlines {
		e := s[h.row]
		if !e.isHeadline() {
			continue
		}
		conditions.add(e.conditions, h.load)
		load := h.load
		for _, l := range e.lines {
			if slices.Contains([]string{rateLabel, cpuLabel, memoryLabel}, l.label) {
				lines, load = append(lines, l.text(load, systems)), ""
			}
			if l.label == cpuLabel && l.cells[trustedTitle] != "" {
				costs = append(costs, l.ratio(ourTitle, trustedTitle)+" with "+h.load)
			}
		}
	}
	if lines == nil {
		return "\n\nThe results are in [the performance tables](performance-tables.md).\n\n"
	}
	blocks := []string{tableHead(systems) + "\n" + strings.Join(lines, "\n")}
	for _, text := range conditions.keys {
		if len(conditions.keys) > 1 {
			text = "with " + strings.Join(conditions.of[text], " and ") + ", " + text
		}
		blocks = append(blocks, conditionsPrefix+text)
	}
	if s["cloud1m"].isHeadline() {
		blocks = append(blocks, "![Megabytes acknowledged in each second](plots/"+throughputPlot.file+")")
	}
	if costs != nil {
		blocks = append(blocks, "Compared with `broker.network.trusted`, encryption multiplies Holdfast's CPU time per GB by "+
			strings.Join(costs, ", and by ")+".")
	}
	return "\n\n" + strings.Join(blocks, "\n\n") + "\n\n"
}

// median returns a system's value without its range.
func (l line) median(title string) string {
	value, _, _ := strings.Cut(l.cells[title], " ")
	return cmp.Or(value, absent)
}

// ratio divides the median of one system by that of another.
func (l line) ratio(dividend, divisor string) string {
	var values [2]float64
	for i, title := range []string{dividend, divisor} {
		if _, err := fmt.Sscan(strings.ReplaceAll(l.median(title), ",", ""), &values[i]); err != nil {
			return absent
		}
	}
	return fmt.Sprintf("%.2f", values[0]/values[1])
}

// writeFront updates the summary in the file `front` from the three-broker results in the tables.
func writeFront(front string) error {
	_, figures, _, err := cutPage(tablesOf(front), 3)
	if err != nil {
		return err
	}
	head, _, tail, err := cutPage(front, 3)
	if err != nil {
		return err
	}
	return os.WriteFile(front, []byte(head+frontTable(readSection(figures))+tail), 0o644)
}
