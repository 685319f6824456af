package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
)

const (
	readmePath = "README.md"
	tablesPath = "docs/reference/performance-tables.md"
	proofPath  = "docs/reference/proof.md"

	figuresBegin = "<!-- make gen copies these figures from the benchmark's and the proof's pages -->\n\n"
	figuresEnd   = "\n<!-- end of the figures -->"
	// pair matches the Holdfast cell and the Kafka cell of a table row in the output of besideKafka.
	pair = ` \| ([\d,.]+) \| ([\d,.]+) \|`
)

// headlines defines the README's performance figures. Each pattern is matched against a generated results page, and
// its captures are substituted into the text.
var headlines = []struct{ page, pattern, text string }{
	{tablesPath, "`prod1k`\\) \\| records/s" + pair,
		"- **With fsync on every write, Holdfast stores $1 records of 1 KiB a second** in large batches; Kafka without fsync stores $2."},
	{tablesPath, "`prod16k100`\\) \\| records/s" + pair,
		" With small batches to 100 partitions, Holdfast stores $1 records a second and Kafka stores $2.\n"},
	{tablesPath, "`prod1k`.*\n(?:\\|  \\|.*\n)*?\\|  \\| memory under load, MB" + pair,
		"- **Three Holdfast brokers use $1 MB of memory** while storing large batches; three Kafka brokers use $2 MB.\n"},
	{proofPath, `(?:\| |<br>)leader killed: p50 ([\d.]+)(m?s)`, "- **When a leader is killed, writes pause for $1 $2** (median)."},
	{proofPath, `(?:\| |<br>)leader paused: p50 ([\d.]+)(m?s)`, " When a leader freezes, writes pause for $1 $2.\n"},
}

// besideKafka reduces the benchmark tables in `page` to the label columns and the columns of Holdfast and Kafka. It
// drops the tables that lack either system.
func besideKafka(page string) string {
	var rows strings.Builder
	ours, theirs := -1, -1
	for line := range strings.Lines(page) {
		cells := strings.Split(strings.TrimSuffix(line, " |\n"), " | ")
		switch {
		case cells[0] == "| load":
			ours, theirs = slices.Index(cells, "Holdfast"), slices.Index(cells, "Kafka without fsync")
		case min(ours, theirs) > 0 && len(cells) > max(ours, theirs):
			rows.WriteString(strings.Join([]string{cells[0], cells[1], cells[ours], cells[theirs]}, " | ") + " |\n")
		}
	}
	return rows.String()
}

// readme returns the repository's README with its performance figures updated from the results pages.
func readme(root fs.FS) ([]byte, error) {
	figures := []byte(figuresBegin)
	for _, h := range headlines {
		page, err := fs.ReadFile(root, h.page)
		if err != nil {
			return nil, err
		}
		if h.page == tablesPath {
			page = []byte(besideKafka(string(page)))
		}
		pattern := regexp.MustCompile(h.pattern)
		found := pattern.FindSubmatchIndex(page)
		if found == nil {
			return nil, fmt.Errorf("%s has no figure for %q: repeat its run", h.page, h.pattern)
		}
		figures = pattern.Expand(figures, []byte(h.text), page, found)
	}
	old, err := fs.ReadFile(root, readmePath)
	if err != nil {
		return nil, err
	}
	before, rest, _ := bytes.Cut(old, []byte(figuresBegin))
	_, after, isMarked := bytes.Cut(rest, []byte(figuresEnd))
	if !isMarked {
		return nil, errors.New("the marks around the figures are missing")
	}
	return slices.Concat(before, figures, []byte(figuresEnd), after), nil
}

func writeReadme() error {
	text, err := readme(os.DirFS("."))
	if err != nil {
		return err
	}
	return os.WriteFile(readmePath, text, 0o600) // The file exists, so it keeps its permissions.
}
