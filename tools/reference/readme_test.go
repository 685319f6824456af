package main

import (
	"bytes"
	"io/fs"
	"os"
	"strings"
	"testing"
)

func TestReadme_HasTheMeasuredFigures(t *testing.T) {
	root := os.DirFS("../..")
	want, err := readme(root)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := fs.ReadFile(root, readmePath); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the figures of the README are not those of the last runs (%v): run make gen", err)
	}
}

// A benchmark run with all systems has other columns between those of Holdfast and Kafka.
func TestReadme_TakesKafkasColumn(t *testing.T) {
	const page = "| load | figure | Holdfast | Holdfast without fsync | Kafka without fsync | Kafka with fsync |\n" +
		"|---|---|--:|--:|--:|--:|\n| a to b | MB/s | 1 (0–2) | 2 | 3 | 4 |\n|  | memory, MB | 5 | 6 | 7 | 8 |\n" +
		"| c | MB/s | 9 | 8 | 7 | - |\n|  | memory, MB | 1 | 1 | 1 | 1 |\n\n" +
		"| load | figure | Holdfast | limit broker (fsync) |\n|---|---|--:|--:|\n| d | MB/s | 9 | 10 |\n"
	const want = "| MB/s in a to b | 1 | 3 | 4 |\n| MB/s in c | 9 | 7 | - |\n" +
		"| MB of memory in all brokers (Kafka's start script sets a heap of 1 GB each) | 5 | 7 | 8 |\n"
	if got := benchmarkRows(page); got != want {
		t.Error(got)
	}
}

// The tests of tests/prove render the sample.
func TestReadme_ReadsTheRowsOfTheProof(t *testing.T) {
	sample, err := os.ReadFile("../../tests/prove/testdata/rows.txt")
	if err != nil {
		t.Fatal(err)
	}
	got, err := withProvenFigures(lossPart+speedPart(""), string(sample))
	for _, want := range []string{"| 0 of 1,200 | 1 of 1,200 | 2 of 1,200 |", "for 47 ms (median); when it freezes, for 2.158 s."} {
		if err != nil || !strings.Contains(got, want) {
			t.Errorf("the figures lack %q (%v):\n%s", want, err, got)
		}
	}
}
