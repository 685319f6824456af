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
