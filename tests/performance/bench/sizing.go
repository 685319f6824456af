package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
)

// sizingGuide repeats some results.
const sizingGuide = "docs/guide/sizing.md"

// sizingRows lists the benchmarks on a local disk that the sizing guide shows, beside those on cloud volumes.
var sizingRows = []string{"prod1k", "lat1k", "local16k100", "history"}

// sizingTable formats Holdfast's results for the sizing guide, with one line per load.
func sizingTable(s section) string {
	lines := []string{"", "", "| load | disks | three brokers |", "|---|---|---|"}
	for _, r := range table() {
		e := s[r.name]
		if e == nil || !r.cloud && !slices.Contains(sizingRows, r.name) {
			continue
		}
		var figures []string
		for _, l := range e.lines {
			if slices.Contains([]string{memoryLabel, coresLabel, compilerLabel, diskRate.label()}, l.label) {
				continue
			}
			if title, isLatency := strings.CutSuffix(l.label, ", ms"); isLatency {
				figures = append(figures, title+" "+l.median(ourTitle)+" ms")
			} else {
				figures = append(figures, l.median(ourTitle)+" "+l.label)
			}
		}
		lines = append(lines, fmt.Sprintf("| %s | %s | %s |", e.title, e.disks(), strings.Join(figures, ", ")))
	}
	return strings.Join(lines, "\n") + "\n\n"
}

// median returns a system's value without its range.
func (l line) median(title string) string {
	value, _, _ := strings.Cut(l.cells[title], " ")
	return cmp.Or(value, absent)
}

// writeSizing replaces the generated section of `guide` with the three-broker results in `page`.
func writeSizing(page, guide string) error {
	_, figures, _, err := cutPage(page, 3)
	if err != nil {
		return err
	}
	head, _, tail, err := cutPage(guide, 3)
	if err != nil {
		return err
	}
	return os.WriteFile(guide, []byte(head+sizingTable(readSection(figures))+tail), 0o644)
}
