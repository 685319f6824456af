package verifier

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/platform/units"
	"holdfast/internal/trial/history"
)

// Result is the overall outcome of a verification, in one word.
type Result string

// These are the possible results. If any guarantee was violated the result is Broken, even if other records are
// undecided.
const (
	OK        Result = "ok"
	Broken    Result = "broken"
	Undecided Result = "undecided"
)

// Verdict reports what happened to the records of a run. Each acknowledged record is present, lost or undecided.
type Verdict struct {
	Result       Result `json:"result"`
	Topic        string `json:"topic"`
	Acks         string `json:"acks"`
	Idempotent   bool   `json:"idempotent"`
	Acknowledged int64  `json:"acknowledged"`
	Present      int64  `json:"present"`
	Lost         int64  `json:"lost"`
	Undecided    int64  `json:"undecided"`
	Duplicates   int64  `json:"doubled"` // Duplicates violate the guarantees only if the producer was idempotent.
	Reordered    int64  `json:"reordered"`
	// Other counts the rarer kinds of violation, keyed by the labels used in Range.What.
	Other        map[string]int64 `json:"other"`
	Offsets      []Range          `json:"offsets"`
	LongestPause Pause            `json:"longest_pause"`
	Unverified   []string         `json:"doubts"` // Unverified says what could not be decided, and why.
	Notes        []string         `json:"notes"`
}

// Range is a span of offsets in one partition, from First to Last inclusive, with one kind of finding. Both are -1
// for records that were acknowledged without an offset.
type Range struct {
	What      string `json:"what"`
	Partition int32  `json:"partition"`
	First     int64  `json:"first"`
	Last      int64  `json:"last"`
}

// Pause is a period in which a partition had writes outstanding and acknowledged none.
type Pause struct {
	Millis    int64     `json:"ms"`
	Partition int32     `json:"partition"`
	Ended     time.Time `json:"ended,omitzero"`
}

// kindLabel is the text shown to users for one kind of finding.
type kindLabel struct {
	kind history.Kind
	text string
}

// kindLabels lists the kinds of findings in the order in which a verdict shows them.
var kindLabels = []kindLabel{
	{history.LostWrite, "lost"}, {history.Duplicate, "doubled"}, {history.Repeat, "doubled"}, {history.Reorder, "reordered"},
	{history.Withdrawn, "withdrawn"}, {history.Corrupt, "corrupt"}, {history.Phantom, "never sent"},
	{history.InconsistentOffsets, "offset used twice"}, {history.PollSkip, "skipped"}, {history.NonmonotonicPoll, "read backwards"},
	{history.Undecided, "undecided"},
}

func rankOf(kind history.Kind) int {
	return slices.IndexFunc(kindLabels, func(w kindLabel) bool { return w.kind == kind })
}

func labelOf(kind history.Kind) string {
	if rank := rankOf(kind); rank >= 0 {
		return kindLabels[rank].text
	}
	return string(kind)
}

// finding is the result of the final read of one partition.
type finding struct {
	history.Tally
	partition int32
	coverage  history.Coverage
	failure   error
}

// unverifiedReason returns why the partition could not be fully verified, or "" if it could.
func (f finding) unverifiedReason() string {
	switch {
	case f.failure != nil:
		return fmt.Sprintf("partition %d was not read from offset %d on: %v", f.partition, f.coverage.End, f.failure)
	case f.Undecided > 0:
		return fmt.Sprintf("partition %d now starts at offset %d: retention or a trim has deleted %s checked",
			f.partition, f.coverage.Start, units.PluralAs(f.Undecided, "record before it was", "records before they were"))
	case f.Present+f.Lost == 0:
		return fmt.Sprintf("partition %d has acknowledged no record, so nothing was tested there", f.partition)
	}
	return ""
}

func (w *Verifier) verdictLocked(findings []finding) Verdict {
	report := w.checker.Report()
	v := Verdict{
		Topic: w.header.Topic, Acks: w.header.Acks, Idempotent: w.header.Idempotent, Acknowledged: report.Acknowledged,
		Duplicates: report.Count(history.Duplicate) + report.Repeats, Reordered: report.Count(history.Reorder),
		LongestPause: Pause{Millis: w.longest.Length.Milliseconds(), Partition: w.longest.Partition, Ended: w.longest.Ended.UTC()},
		Unverified:   append([]string{}, w.unverified...), Notes: append([]string{}, w.notes...), Other: map[string]int64{},
	}
	var spans []history.Span
	for _, f := range findings {
		v.Present += f.Present
		v.Lost += f.Lost
		v.Undecided += f.Undecided
		if f.Withdrawn > 0 {
			v.Other[labelOf(history.Withdrawn)] += f.Withdrawn
		}
		if reason := f.unverifiedReason(); reason != "" {
			v.Unverified = append(v.Unverified, reason)
		}
		spans = append(spans, f.Spans...)
	}
	// The final reads have already listed the lost records. Reporting that their offsets were reused would add
	// nothing.
	isCovered := func(k history.Kind) bool {
		return k == history.LostWrite || k == history.InconsistentOffsets && v.Lost > 0
	}
	for kind, n := range report.Counts {
		if !isCovered(kind) && kind != history.Duplicate && kind != history.Reorder {
			v.Other[labelOf(kind)] = n
		}
	}
	v.Offsets = rangesOf(append(spans, slices.DeleteFunc(report.Spans, func(s history.Span) bool { return isCovered(s.Kind) })...))
	switch {
	case !report.OK():
		v.Result = Broken
	case len(v.Unverified) > 0:
		v.Result = Undecided
	default:
		v.Result = OK
	}
	return v
}

func rangesOf(spans []history.Span) []Range {
	slices.SortStableFunc(spans, func(a, b history.Span) int {
		return cmp.Or(cmp.Compare(rankOf(a.Kind), rankOf(b.Kind)), cmp.Compare(a.Partition.Partition, b.Partition.Partition))
	})
	ranges := make([]Range, len(spans))
	for i, s := range spans {
		ranges[i] = Range{What: labelOf(s.Kind), Partition: int32(s.Partition.Partition), First: int64(s.First), Last: int64(s.Last)}
	}
	return ranges
}
