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

// The tests of tests/prove render the sample.
func TestReadme_ReadsTheRowsOfTheProof(t *testing.T) {
	sample, err := os.ReadFile("../../tests/prove/testdata/rows.txt")
	if err != nil {
		t.Fatal(err)
	}
	got, err := withProvenFigures(lossPart+failover, string(sample))
	for _, want := range []string{"| 0 of 1,200 | 1 of 1,200 | 2 of 1,200 |", "for 47 ms (median); when it freezes, for 2.158 s."} {
		if err != nil || !strings.Contains(got, want) {
			t.Errorf("the figures lack %q (%v):\n%s", want, err, got)
		}
	}
}

const speedSample = `Conditions: one disk; 3 rounds.

| load | figure | Holdfast | Holdfast without fsync | Kafka without fsync | Kafka with fsync |
|---|---|--:|--:|--:|--:|
| large ('prod1k') | MB/s | 236 (215–400) | 1 | 231 (118–253) | - |
|  | memory, MB | 453 (380–461) | 1 | 3,857 | 3,000 (2,997–6,000) |
| old ('history') | CPU seconds per GB | 0.7 (0.1–0.716) | 1 | 0.456 | 0.5 |
| with lz4 ('lz4large') | MB/s | 181 | 1 | 238 | 100 |
`

func TestSpeedLines(t *testing.T) {
	const measured = 3 // The sample lacks the other headlines.
	for name, c := range map[string]struct {
		old, new, want string
		lines          int // beside the headlines
	}{
		"a bad round of a rate": {want: "(1 MB), MB/s | 236 | 231 (118–253) | - |"},
		"a bad round of a cost": {want: "batches, MB | 151 | 1,286 | 1,000 (999–2,000) |"},
		"a good round":          {want: "old records | 0.7 | 0.456 | 0.5 |"},
		"a larger loss":         {"| 181 |", "| 100 |", "| with lz4, MB/s | 100 | 238 | 100 |", 1},
		"a cold Kafka":          {"rounds.", "rounds. Kafka had not levelled off", "still getting faster", 2},
	} {
		got, err := speedLines(strings.NewReplacer("'", "`").Replace(strings.Replace(speedSample, c.old, c.new, 1)))
		if err != nil || !strings.Contains(got, c.want) || strings.Count(got, "\n") != measured+c.lines {
			t.Errorf("%s: want %q and %d lines beside the headlines, got (%v):\n%s", name, c.want, c.lines, err, got)
		}
	}
	if _, err := speedLines(strings.NewReplacer("'", "`", "memory", "heap").Replace(speedSample)); err == nil {
		t.Error("a headline whose label has changed is not reported")
	}
}
