package verify

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
	"holdfast/internal/trial/verifier"
)

const timeLayout = "2006-01-02 15:04:05 UTC"

// rangesShown is the number of offset ranges that the text report lists without -O wide.
const rangesShown = 30

// report prints the verdict and returns the exit status as an error. A bad or undecided verdict sets the status
// even when printing fails, for example on a closed pipe.
func (a *app) report(v verifier.Verdict) error {
	err := a.Print(command.Listing{Value: v, Text: func(wide bool) error {
		_, err := io.WriteString(a.Streams.Out, verdictText(v, wide))
		return err
	}})
	if v.Result == verifier.OK {
		return err
	}
	if err != nil && !command.IsBrokenPipe(err) {
		a.Talk("error: print the verdict: %v", err)
	}
	if v.Result == verifier.Broken {
		return command.Exit(command.ExitBad)
	}
	return command.Exit(command.ExitUnknown)
}

func verdictText(v verifier.Verdict, wide bool) string {
	var b strings.Builder
	row := func(name string, value any) { fmt.Fprintf(&b, "%-18s %v\n", name, value) }
	fmt.Fprintf(&b, "%s\n\n", headline(v))
	row("topic", display.Clean(v.Topic))
	row("acknowledged", fmt.Sprintf("%d (acks=%s)", v.Acknowledged, display.Clean(v.Acks)))
	row("present", v.Present)
	row("lost", v.Lost)
	row("undecided", v.Undecided)
	if v.Duplicates > 0 && !v.Idempotent {
		row("doubled", fmt.Sprintf("%d (allowed without idempotence)", v.Duplicates))
	} else {
		row("doubled", v.Duplicates)
	}
	row("reordered", v.Reordered)
	for _, what := range slices.Sorted(maps.Keys(v.Other)) {
		row(what, v.Other[what])
	}
	row("longest pause", pauseText(v.LongestPause))
	if len(v.Offsets) > 0 {
		b.WriteString("\n" + offsetsText(v.Offsets, wide))
	}
	if len(v.Unverified)+len(v.Notes) > 0 {
		b.WriteString("\n")
	}
	for _, reason := range v.Unverified {
		fmt.Fprintf(&b, "undecided: %s\n", display.Clean(reason))
	}
	for _, note := range v.Notes {
		fmt.Fprintf(&b, "note: %s\n", display.Clean(note))
	}
	return b.String()
}

func headline(v verifier.Verdict) string {
	switch {
	case v.Lost > 0:
		return fmt.Sprintf("LOST: %d of %s gone",
			v.Lost, units.PluralAs(v.Acknowledged, "acknowledged record is", "acknowledged records are"))
	case v.Result == verifier.Broken:
		return "BROKEN: the log is not what writers and readers were told"
	case v.Result == verifier.Undecided:
		return "UNDECIDED: no loss was found, but not everything could be checked"
	}
	return fmt.Sprintf("OK: all %d acknowledged records are there", v.Acknowledged)
}

func pauseText(p verifier.Pause) string {
	if p.Millis == 0 {
		return "0s"
	}
	return fmt.Sprintf("%s, in partition %d, until %s", time.Duration(p.Millis)*time.Millisecond, p.Partition, p.Ended.Format(timeLayout))
}

func offsetsText(ranges []verifier.Range, wide bool) string {
	var rows [][]any
	for _, r := range ranges {
		if len(rows) == rangesShown && !wide {
			break
		}
		offsets := command.Offset(r.First)
		if r.Last != r.First {
			offsets += fmt.Sprintf("-%d", r.Last)
		}
		rows = append(rows, []any{r.What, r.Partition, offsets})
	}
	text := command.GridText([]any{"RECORDS", "PARTITION", "OFFSETS"}, rows)
	if left := len(ranges) - len(rows); left > 0 {
		text += fmt.Sprintf("and %s, which -O wide shows\n", units.Plural(left, "more row"))
	}
	return text
}
