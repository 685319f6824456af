package table_test

import (
	"regexp"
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
	got := table.Page([]table.Run{{Clients: table.Summarise(rows)}})
	for _, want := range []string{
		"| c † | 1 | 1/1 |  | 0/1 |",
		"skipped |\n|---|---|\n| c | no codec |", "Holdfast failed in *group join*: a|b",
		"Did not run *everything*: no toolchain",
		"Holdfast differs in *suite TestA*, *suite TestB*: it is skipped",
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

func passedRun(suite, client, version, feature string) table.Run {
	row := table.Row{Client: client, Version: version, Feature: feature, Verdict: "passed"}
	return table.Run{Suite: suite, Clients: table.Summarise([]table.Row{row})}
}

func TestReplace_LeavesTheOtherPart(t *testing.T) {
	runs := func(client string) []table.Run {
		return []table.Run{passedRun("compat", client, "1", "produce x"), passedRun("programs", "p", "1", "consume x")}
	}
	got := table.Page(table.Replace(runs("old"), runs("new")[0]))
	if got != table.Page(runs("new")) || !strings.Contains(got, "| p | 1 |  | 1/1 |  |") {
		t.Errorf("the page is\n%s", got)
	}
}

func TestPage_HasOneRowForEachClientAndTheMostUsedFirst(t *testing.T) {
	got := table.Page([]table.Run{passedRun("a", "a new client", "1", "produce x"), passedRun("b", "aiokafka", "1", "produce x"),
		passedRun("c", "sarama", "1", "produce x"), passedRun("d", "sarama", "2", "produce y")})
	if !regexp.MustCompile(`-\|\n\| sarama \| 1, 2 \| 2/2 .*\n\| aiokafka .*\n\| a new client .*\n\n`).MatchString(got) {
		t.Errorf("the page is\n%s", got)
	}
}
