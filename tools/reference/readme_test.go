package main

import (
	"bytes"
	"io/fs"
	"os"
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
		"|---|---|--:|--:|--:|--:|\n| a (`a`) | records/s | 1 | 2 | 3 | 4 |\n|  | memory | 5 | 6 | 7 | 8 |\n\n" +
		"| load | figure | Holdfast | limit broker (fsync) |\n|---|---|--:|--:|\n| b (`b`) | records/s | 9 | 10 |\n"
	const want = "| a (`a`) | records/s | 1 | 3 |\n|  | memory | 5 | 7 |\n"
	if got := besideKafka(page); got != want {
		t.Error(got)
	}
}
