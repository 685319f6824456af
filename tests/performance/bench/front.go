package main

import (
	"os"
	"slices"
	"strings"
)

// The titles of the systems on the front page.
const (
	ourTitle   = "Holdfast"
	kafkaTitle = "Kafka without fsync"
)

// headlines are the figures of the front page, in words that need no other table. Without a load they belong to the one before.
var headlines = []struct{ load, row, label string }{
	{"records of 1 KiB in large batches, for 30 s", "prod1k", "records/s"},
	{"", "prod1k", "CPU seconds per GB"},
	{"", "prod1k", "memory under load, MB"},
	{"records of 100 B in large batches, for 30 s", "prod100", "records/s"},
	{"Java's producer with its defaults, 6 partitions", "javaprod6", "records/s"},
	{"10,000 records of 1 KiB a second", "lat10k", "produce p99, ms"},
	{"batches of 16 KB to 100 partitions, on cloud volumes", "cloud16k100", "MB/s"},
	{"from empty directories to the first acknowledged record", "first", "time, s"},
}

// frontTable has those headlines that the section has figures for.
func frontTable(s section) string {
	systems := []string{ourTitle, kafkaTitle}
	lines := []string{"", "", tableHead(systems)}
	for _, h := range headlines {
		if e := s[h.row]; e != nil {
			if i := slices.IndexFunc(e.lines, func(l line) bool { return l.label == h.label }); i >= 0 {
				lines = append(lines, e.lines[i].text(h.load, systems))
			}
		}
	}
	return strings.Join(lines, "\n") + "\n\n"
}

// writeFront copies figures from the pages for three brokers to the page that opens them.
func writeFront(front string) error {
	var figures string
	for _, ending := range []string{threeBrokers, onCloud} {
		_, text, _, err := cutPage(pageOf(front, ending), 3)
		if err != nil {
			return err
		}
		figures += text
	}
	head, _, tail, err := cutPage(front, 3)
	if err != nil {
		return err
	}
	return os.WriteFile(front, []byte(head+frontTable(readSection(figures))+tail), 0o644)
}
