package table_test

import (
	"strings"
	"testing"

	"holdfast/tests/compat/table"
)

// TestMarkdown_CountsAndExplains: the last verdict of a feature counts, what a
// client lacks is not held against the broker, and a failure keeps its reason.
func TestMarkdown_CountsAndExplains(t *testing.T) {
	rows, err := table.Read(strings.NewReader(`{"client":"c","version":"1","feature":"produce none","verdict":"failed","why":"first try"}
{"client":"c","version":"1","feature":"produce none","verdict":"passed"}
{"client":"c","version":"1","feature":"produce zstd","verdict":"unsupported","why":"no codec"}
{"client":"c","version":"1","feature":"group join","verdict":"failed","why":"a|b"}
{"client":"s","version":"1","feature":"suite TestA","verdict":"differs","why":"it is skipped"}
{"client":"s","version":"1","feature":"suite TestB","verdict":"differs","why":"it is skipped"}
{"client":"d","version":"","feature":"everything","verdict":"not run","why":"no toolchain"}
`))
	if err != nil {
		t.Fatal(err)
	}
	got := table.Clients.Replace("", rows, "")
	for _, want := range []string{
		"| c | 1 | 1/1 |  |  |  | 0/1 |",
		"Skips *produce zstd*: no codec", "Holdfast failed in *group join*: a/b",
		"Did not run *everything*: no toolchain",
		"Holdfast differs in *suite TestA*: it is skipped (also *suite TestB*)",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in\n%s", want, got)
		}
	}
	if strings.Contains(got, "first try") {
		t.Errorf("an earlier verdict is shown:\n%s", got)
	}
	if _, err := table.Read(strings.NewReader("no json\n")); err == nil {
		t.Error("a broken line is read")
	}
}

func TestReplace_LeavesTheOtherPart(t *testing.T) {
	one := func(client, feature string) []table.Row {
		return []table.Row{{Client: client, Version: "1", Feature: feature, Verdict: "passed"}}
	}
	page := func(client string) string {
		return table.Programs.Replace(table.Clients.Replace("", one(client, "produce x"), ""), one("p", "KIP-848 x"), "")
	}
	got := table.Clients.Replace(page("old"), one("new", "produce x"), "")
	if got != page("new") || !strings.Contains(got, "| p | 1 |  | 1/1 |  |") {
		t.Errorf("the page is\n%s", got)
	}
}
