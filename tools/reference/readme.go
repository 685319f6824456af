package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
)

const (
	readmePath      = "README.md"
	performancePath = "docs/reference/performance.md"
	proofPath       = "docs/reference/proof.md"

	// The README has two generated parts. Each lies between its own first mark and the next figuresEnd.
	lossesBegin = "<!-- make gen copies these figures from the proof's page -->\n\n"
	speedBegin  = "<!-- make gen copies these figures from the benchmark's and the proof's pages -->\n\n"
	figuresEnd  = "\n<!-- end of the figures -->"
)

// provenFigures defines the README's figures from the test results. Each follows its label in the row of a promise.
var provenFigures = []struct{ placeholder, promise, label string }{
	{"OUR_LOSS", "kafka-comparison", "Holdfast"},
	{"KAFKA_LOSS", "kafka-comparison", "Kafka's defaults"},
	{"FSYNC_LOSS", "kafka-comparison", "Kafka with fsync"},
	{"KILLED", "failover-pause", "leader killed"},
	{"FROZEN", "failover-pause", "leader paused"},
}

// provenFigure returns a count of lost writes or a duration from the page of test results.
func provenFigure(proof, promise, label string) (string, error) {
	_, row, _ := strings.Cut(proof, "\n| `"+promise+"`")
	row, _, _ = strings.Cut(row, "\n")
	if strings.Contains(row, "| **") { // The promise has not run, or has not passed.
		return "(no result)", nil
	}
	found := regexp.MustCompile(`(?:\| |<br>)` + label + `: ([\d,]+ of [\d,]+|[\d.]+ m?s)`).FindStringSubmatch(row)
	if found == nil {
		return "", fmt.Errorf("the row %s of %s has no figure for %q: adapt provenFigures to the page", promise, proofPath, label)
	}
	return found[1], nil
}

const (
	tableHead = "| | Holdfast | Kafka's defaults | Kafka with fsync |\n|---|--:|--:|--:|\n"
	lossPart  = tableHead + "| acknowledged writes lost in power cuts | OUR_LOSS | KAFKA_LOSS | FSYNC_LOSS |\n\n" +
		"In [this test](docs/reference/proof.md), a client uses `acks=all`, and all three brokers lose power after every 50 s of writes. " +
		"Kafka loses what Linux has not yet written back, so its share depends on that interval.\n"
	rateConditions = "\nThese figures are from [a benchmark without faults](docs/reference/performance.md#method). " +
		"Each system has three brokers, which share two cores with a client that uses `acks=all`. " +
		"The disks are simulated cloud volumes of 125 MB/s, and only Holdfast encrypts replication."
	coldKafka = " Kafka was still getting faster when its warm-up ended, so its rates may be too low."
	failover  = "When a Holdfast leader is killed, a Go producer with short timeouts pauses for KILLED (median); " +
		"when it freezes, for FROZEN. [Other clients take longer](docs/guide/failover.md).\n"
)

// besideKafka returns the rows of the benchmark tables in `page` as load, figure, and the medians of the README's
// three systems. It drops the tables that lack one of them.
func besideKafka(page string) (rows [][]string) {
	var head []string
	for line := range strings.Lines(page) {
		cells := strings.Split(strings.TrimSuffix(strings.TrimPrefix(line, "| "), " |\n"), " | ")
		if cells[0] == "load" || !strings.HasPrefix(line, "|") {
			head = cells
			continue
		}
		var medians []string
		for _, system := range []string{"Holdfast", "Kafka without fsync", "Kafka with fsync"} {
			if i := slices.Index(head, system); i >= 0 && i < len(cells) {
				median, _, _ := strings.Cut(cells[i], " ")
				medians = append(medians, median)
			}
		}
		if len(medians) == 3 {
			rows = append(rows, slices.Concat(cells[:2], medians))
		}
	}
	return rows
}

// benchmarkRows returns the README's table rows with the rate of each load, and the memory under the first load.
func benchmarkRows(page string) string {
	var load, rates, memory string
	for _, row := range besideKafka(page) {
		load = cmp.Or(row[0], load)
		values := strings.Join(row[2:], " | ")
		switch row[1] {
		case "MB/s":
			rates += fmt.Sprintf("| MB/s in %s | %s |\n", load, values)
		case "memory, MB":
			memory = cmp.Or(memory, fmt.Sprintf("| MB of memory in all brokers (Kafka's start script sets a heap of 1 GB each) | %s |\n",
				values))
		}
	}
	return rates + memory
}

// speedPart returns the README's part on rates, memory and failovers, with placeholders for the proven figures.
func speedPart(performance string) string {
	rows := benchmarkRows(performance)
	if rows == "" {
		return failover
	}
	text := tableHead + rows + rateConditions
	if strings.Contains(performance, "Kafka had not levelled off") {
		text += coldKafka
	}
	return text + "\n\n" + failover
}

// withProvenFigures replaces the placeholders of provenFigures in a text.
func withProvenFigures(text, proof string) (string, error) {
	for _, f := range provenFigures {
		figure, err := provenFigure(proof, f.promise, f.label)
		if err != nil {
			return "", err
		}
		text = strings.Replace(text, f.placeholder, figure, 1)
	}
	return text, nil
}

// readme returns the repository's README with its figures updated from the results pages.
func readme(root fs.FS) ([]byte, error) {
	performance, err := fs.ReadFile(root, performancePath)
	if err != nil {
		return nil, err
	}
	proof, err := fs.ReadFile(root, proofPath)
	if err != nil {
		return nil, err
	}
	text, err := fs.ReadFile(root, readmePath)
	if err != nil {
		return nil, err
	}
	for _, part := range []struct{ begin, text string }{{lossesBegin, lossPart}, {speedBegin, speedPart(string(performance))}} {
		figures, err := withProvenFigures(part.text, string(proof))
		if err != nil {
			return nil, err
		}
		before, rest, _ := bytes.Cut(text, []byte(part.begin))
		_, after, isMarked := bytes.Cut(rest, []byte(figuresEnd))
		if !isMarked {
			return nil, fmt.Errorf("the mark %q or the end of its figures is missing", part.begin)
		}
		text = slices.Concat(before, []byte(part.begin+figures+figuresEnd), after)
	}
	return text, nil
}

func writeReadme() error {
	text, err := readme(os.DirFS("."))
	if err != nil {
		return err
	}
	return os.WriteFile(readmePath, text, 0o600) // The file exists, so it keeps its permissions.
}
