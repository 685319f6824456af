package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/cli/command"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/config"
	"holdfast/internal/platform/units"
)

// These limit the length of the report, unless -O wide or --topic asks for all of it.
const (
	topicsShown   = 30
	findingsShown = 15
	fixesShown    = 3 // fixesShown is the number of topics for which one finding prints its fix commands.
)

// text formats the risk report for people. If `whole` is set, nothing is left out. `withCodes` adds each finding's code.
func text(report *risk.Report, whole, withCodes bool) string {
	var out strings.Builder
	rest, isLocal := report.WithoutLocalhost()
	if isLocal {
		fmt.Fprintf(&out, "%s.\nThe exit status counts that as a risk. Apart from it:\n\n", risk.LocalText)
	}
	r := &rest
	fmt.Fprintf(&out, "%s\n%s.\n%s.\n", headline(r), r.LossText(), r.StopText())
	if r.ThreeDisks != nil {
		fmt.Fprintf(&out, "%s.\n", r.ThreeDisks)
	}
	topics := slices.SortedStableFunc(slices.Values(r.Topics), func(a, b risk.TopicReport) int { return cmp.Compare(b.Level, a.Level) })
	switch {
	case whole:
		for _, t := range topics {
			writeFailures(&out, t)
		}
	case len(topics) > 0:
		writeTable(&out, topics)
	}
	findings := append(r.Summary(), r.AllAdvice()...)
	for i, f := range findings {
		if i == findingsShown && !whole {
			fmt.Fprintf(&out, "\nand %s; -O wide shows all\n", units.Plural(len(findings)-i, "more finding"))
			break
		}
		writeFinding(&out, f, whole)
		if withCodes {
			fmt.Fprintf(&out, "  code: %s\n", f.Kind.Code)
		}
	}
	if report.Replacement != nil {
		writeReplacement(&out, report.Replacement)
	}
	if report.NoEstimate != "" {
		fmt.Fprintf(&out, "\nThe time to replace a lost broker is not known: %s.\n", report.NoEstimate)
	}
	writeUnknown(&out, r, whole)
	fmt.Fprintf(&out, "\nAssumed: %s.\n", strings.Join(r.Assumed, "; "))
	return out.String()
}

// slowReplacementSeconds is the time to replace a broker from which the doctor suggests a higher rate.
const slowReplacementSeconds = 600

// writeReplacement says how long the replicas of a dead broker would take to copy, and how to shorten a long time.
func writeReplacement(out *strings.Builder, x *risk.Replacement) {
	receivers := "the other brokers"
	if x.NeedsNewBroker {
		receivers = "a broker that you add"
	}
	fmt.Fprintf(out, "\nIf broker %d is lost, copying its %s to %s takes %s at best (%s is %s).\n", x.Broker,
		units.Size(x.Bytes), receivers, units.Estimate(x.Seconds), config.MoveRateKey, units.Rate(x.Rate))
	if x.Seconds >= slowReplacementSeconds {
		fmt.Fprintf(out, "Its partitions are a replica short meanwhile. If disks and network allow, raise the rate:\n"+
			"  holdfast cluster config set %s=%dMiB\n", config.MoveRateKey, max(1, x.Rate>>20)*2)
	}
}

// headline returns the report's first line, such as "can lose: 12 topics; 1 can lose, 2 can stop, 9 safe".
func headline(r *risk.Report) string {
	line, separator := fmt.Sprintf("%s: %s", r.Level, units.Plural(len(r.Topics), "topic")), "; "
	for _, level := range slices.Backward(risk.Levels()) {
		if count := r.Count(level); count > 0 {
			line, separator = fmt.Sprintf("%s%s%d %s", line, separator, count, level), ", "
		}
	}
	return line
}

// writeTable writes a table of the topics most at risk, each with the smallest failure that would lose records or
// stop writes.
func writeTable(out *strings.Builder, topics []risk.TopicReport) {
	var rows [][]any
	for _, t := range topics[:min(len(topics), topicsShown)] {
		rows = append(rows, []any{t.Name, t.Level.String(), cmp.Or(t.OneEvent(), mildest(t.Loses)), mildest(t.Stops)})
	}
	out.WriteString("\n" + command.GridText([]any{"TOPIC", "VERDICT", "A RECORD IS LOST IF", "WRITES STOP IF"}, rows))
	if more := len(topics) - len(rows); more > 0 {
		fmt.Fprintf(out, "and %s, none of them worse; -O wide shows all\n", units.Plural(more, "more topic"))
	}
}

func mildest(list []risk.Failure) string {
	switch {
	case len(list) == 0:
		return "?"
	case len(list) > 1 && !list[1].Later && list[1].Count == list[0].Count:
		return list[0].String() + ", or ..."
	}
	return list[0].String()
}

// writeFailures lists every failure that would lose records of the topic or stop its writes.
func writeFailures(out *strings.Builder, t risk.TopicReport) {
	fmt.Fprintf(out, "\n%s: %s\n", t.Name, t.Level)
	if event := t.OneEvent(); event != "" {
		fmt.Fprintf(out, "  a record is lost if %s\n", event)
	}
	for _, f := range t.Loses {
		fmt.Fprintf(out, "  a record is lost if %s (%s)\n", f, risk.PartitionsText(f.Partitions))
	}
	for _, f := range t.Stops {
		text := "writes are stopped now"
		if f.Count > 0 {
			text = "writes stop if " + f.String()
		}
		fmt.Fprintf(out, "  %s (%s)\n", text, risk.PartitionsText(f.Partitions))
	}
}

func writeFinding(out *strings.Builder, f risk.SharedFinding, whole bool) {
	about := "topics " + healthcheck.ListNames(f.Topics)
	switch {
	case f.OfCluster:
		about, f.Fixes = "the cluster", [][]string{f.Commands}
	case len(f.Topics) == 1 && len(f.Partitions) > 0:
		about = fmt.Sprintf("topic %s, %s", f.Topics[0], risk.PartitionsText(f.Partitions))
	case len(f.Topics) == 1:
		about = "topic " + f.Topics[0]
	}
	heading := strings.ToUpper(f.Severity.String())
	if f.Severity == finding.Passing {
		heading = "ADVICE"
	}
	fmt.Fprintf(out, "\n%s: %s\n  what: %s\n  why:  %s\n", heading, about, f.Text, f.Why)
	label := "  fix:  "
	say := func(line string) {
		out.WriteString(label + line + "\n")
		label = "        "
	}
	if f.Fix != "" {
		say(f.Fix)
	}
	fixes := slices.CompactFunc(slices.Clone(f.Fixes), slices.Equal)
	for i, commands := range fixes {
		if i == fixesShown && !whole {
			say(fmt.Sprintf("and likewise for %s; -O wide shows all", units.Plural(len(fixes)-i, "more topic")))
			break
		}
		for _, line := range commands {
			say(line)
		}
	}
}

func writeUnknown(out *strings.Builder, r *risk.Report, whole bool) {
	topics := map[string][]string{}
	for i := range r.Topics {
		for _, why := range r.Topics[i].Unknown {
			topics[why] = append(topics[why], r.Topics[i].Name)
		}
	}
	lines := slices.Clone(r.Unknown)
	for _, why := range slices.Sorted(maps.Keys(topics)) {
		lines = append(lines, fmt.Sprintf("%s: %s", healthcheck.ListNames(topics[why]), why))
	}
	if len(lines) > 0 {
		out.WriteString("\nUNKNOWN, and so not counted as safe:\n")
	}
	for i, line := range lines {
		if i == findingsShown && !whole {
			fmt.Fprintf(out, "  and %d more; -O wide shows all\n", len(lines)-i)
			break
		}
		fmt.Fprintf(out, "  - %s\n", line)
	}
}
