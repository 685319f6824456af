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
