package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// The column titles of the two systems that the summary page of the benchmark results compares.
const (
	ourTitle   = "Holdfast"
	kafkaTitle = "Kafka without fsync"
)

// headlines selects the results for the summary page, with descriptions that can be understood without the full
// tables. An entry with an empty `load` continues the previous entry's workload.
var headlines = []struct{ load, row, label string }{
	{"records of 1 KiB in large batches", "prod1k", "records/s"},
	{"", "prod1k", "CPU seconds per GB"},
	{"", "prod1k", "memory under load, MB"},
	{"records of 100 B in large batches", "prod100", "records/s"},
	{"Java's producer with its defaults, 100 partitions", "javaprod100", "records/s"},
	{"batches of 16 KB to 100 partitions", "prod16k100", "records/s"},
	{"writes, while three groups follow", "groups3", "MB/s"},
	{"a second reader of the same history", "second", "MB/s"},
	{"10,000 records of 1 KiB a second, after a heavy load", "latafter", "produce p99, ms"},
	{"from empty directories to the first acknowledged record", "first", "time, s"},
}

// frontTable formats the summary table. It shows each headline result as the ratio of Holdfast to Kafka, because
// the absolute values are in the full tables.
func frontTable(s section) string {
	lines := []string{"", "", "| load | figure | Holdfast ÷ Kafka | better is |", "|---|---|--:|---|"}
	for _, h := range headlines {
		if e := s[h.row]; e != nil {
			if i := slices.IndexFunc(e.lines, func(l line) bool { return l.label == h.label }); i >= 0 {
				figure, _, _ := strings.Cut(h.label, ", ")
				lines = append(lines, fmt.Sprintf("| %s | %s | %s | %s |", h.load, figure, e.lines[i].ratio(), better(h.label)))
			}
		}
	}
	return strings.Join(lines, "\n") + "\n\n"
}

func better(label string) string {
	if strings.HasSuffix(label, "/s") {
		return "more"
	}
	return "less"
}

func (l line) ratio() string {
	var values [2]float64
	for i, title := range []string{ourTitle, kafkaTitle} {
		if _, err := fmt.Sscan(strings.ReplaceAll(l.cells[title], ",", ""), &values[i]); err != nil {
			return absent
		}
	}
	return fmt.Sprintf("%.2f", values[0]/values[1])
}

// writeFront updates the summary table in the file `front` from the page with the three-broker results.
func writeFront(front string) error {
	_, figures, _, err := cutPage(pageOf(front, threeBrokers), 3)
	if err != nil {
		return err
	}
	head, _, tail, err := cutPage(front, 3)
	if err != nil {
		return err
	}
	return os.WriteFile(front, []byte(head+frontTable(readSection(figures))+tail), 0o644)
}
