package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
)

const (
	readmePath = "README.md"
	proofPath  = "docs/reference/proof.md"

	// The README has two generated parts. Each lies between its own first mark and the next figuresEnd.
	tableBegin  = "<!-- make gen copies these figures from the pages of the proof and the benchmark -->\n\n"
	pausesBegin = "<!-- make gen copies these pauses from the proof's page -->\n\n"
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
	lossPart  = tableHead + "| acknowledged writes lost in power cuts | OUR_LOSS | KAFKA_LOSS | FSYNC_LOSS |\n"
	failover  = "When a Holdfast leader is killed, a Go producer with short timeouts pauses for KILLED (median); " +
		"when it freezes, for FROZEN. [Other clients take longer](docs/guide/failover.md).\n"
)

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

// readme returns the repository's README with its figures updated from the pages of test results and of the benchmark.
func readme(root fs.FS) ([]byte, error) {
	proof, err := fs.ReadFile(root, proofPath)
	if err != nil {
		return nil, err
	}
	page, err := fs.ReadFile(root, speedPath)
	if err != nil {
		return nil, err
	}
	speeds, err := speedLines(string(page))
	if err != nil {
		return nil, err
	}
	text, err := fs.ReadFile(root, readmePath)
	if err != nil {
		return nil, err
	}
	for _, part := range []struct{ begin, text string }{{tableBegin, lossPart + speeds}, {pausesBegin, failover}} {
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
