package mirrorstatus

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/units"
)

// longTransactionWait is how long a mirror waits for a transaction at the source before health warns. Flink keeps a
// transaction open between checkpoints. The mirror does not know its timeout, so this is Kafka's default limit.
const longTransactionWait = 15 * time.Minute

// These causes are not reported by any broker. This package derives them from a link's status.
const (
	Unanswered      mirrorsource.Cause = "unanswered" // a local leader or the controller did not reply
	Unchecked       mirrorsource.Cause = "unchecked"
	OpenTransaction mirrorsource.Cause = "open-transaction"
	Withheld        mirrorsource.Cause = "withheld" // the source sends no records although it has more
	WideWindow      mirrorsource.Cause = "wide-window"
	UnknownWindow   mirrorsource.Cause = "unknown-window"
	NoRound         mirrorsource.Cause = "no-round"
	LeftOut         mirrorsource.Cause = "left-out"
	Tombstones      mirrorsource.Cause = "tombstones"
	LateWrites      mirrorsource.Cause = "late-writes"
	Held            mirrorsource.Cause = "held"
)

// occurrence is a finding in one topic, partition or group. Occurrences with the same severity, cause, predicate and
// command are merged into one finding, which uses the detail of the first.
type occurrence struct {
	kind      *finding.Kind
	severity  finding.Severity // zero to use the severity of the kind
	cause     mirrorsource.Cause
	predicate string
	topic     string
	resource  string // empty if the finding is about the whole link
	detail    string
	fix       string // empty to use the default advice for the cause
	command   string // replaces COMMAND in the advice
}

func problemsOf(s mirrorcall.Status) []finding.Finding {
	found := slices.Concat(lagFindings(s), partitionFindings(s), tombstoneFindings(s), lossFindings(s), promotedFindings(s),
		failbackFindings(s), schemaFindings(s), untieredFindings(s), evictionFindings(s))
	return gather(s.Name, append(found, controllerFindings(s, found)...))
}

func gather(name string, found []occurrence) []finding.Finding {
	keyOf := func(f occurrence) occurrence {
		return occurrence{kind: f.kind, severity: cmp.Or(f.severity, f.kind.Severity), cause: f.cause, predicate: f.predicate,
			command: f.command}
	}
	var firsts []occurrence
	places, topics := map[occurrence][]string{}, map[occurrence][]string{}
	for _, f := range found {
		key := keyOf(f)
		if places[key] == nil {
			firsts = append(firsts, f)
		}
		places[key] = append(places[key], f.resource)
		if f.topic != "" {
			topics[key] = append(topics[key], f.topic)
		}
	}
	problems := []finding.Finding{}
	for _, f := range firsts {
		parts := slices.DeleteFunc([]string{joinFirst(places[keyOf(f)]), f.predicate, f.detail}, func(s string) bool { return s == "" })
		fix := cmp.Or(withLinkName(f.fix, name), Fix(name, f.cause))
		if f.command != "" {
			fix = strings.Replace(fix, "COMMAND", f.command, 1)
		}
		problems = append(problems,
			f.kind.With(finding.Finding{Severity: f.severity, Cause: string(f.cause), Text: strings.Join(parts, ": "),
				Topics: slices.Compact(slices.Sorted(slices.Values(topics[keyOf(f)]))),
				Fix:    fix}))
	}
	finding.Sort(problems)
	return problems
}

const resourcesShown = 4

func joinFirst(places []string) string {
	if len(places) <= resourcesShown {
		return strings.Join(places, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(places[:resourcesShown], ", "), len(places)-resourcesShown)
}

func resourceOf(n mirrorcall.Note) string { return n.Resource() }

func severityAfter(d time.Duration) finding.Severity {
	return finding.WarningAfter(d, mirrorcall.GracePeriod)
}

func partitionFindings(s mirrorcall.Status) (found []occurrence) {
	for _, t := range s.Topics {
		for _, p := range t.Partitions {
			if f := partitionFinding(p); f.cause != "" {
				f.topic, f.resource = t.Name, resourceOf(mirrorcall.Note{Topic: t.Name, Partition: p.Partition})
				found = append(found, f)
			}
		}
	}
	return found
}

func partitionFinding(p mirrorcall.Progress) occurrence {
	why := cmp.Or(p.Problem, &mirrorsource.Error{Cause: mirrorsource.Failed})
	switch state := stateOf(p); {
	case state == Diverged:
		return occurrence{kind: finding.MirrorDiverged, cause: mirrorsource.Diverged, predicate: "diverged from the source",
			detail: why.Text}
	// This counts as severe, because the leader that did not reply may have detected anything, even a divergence.
	case state == Unknown:
		return occurrence{kind: finding.MirrorUnanswered, cause: Unanswered, predicate: "no leader here has said how far the copy is"}
	case p.Withheld >= mirrorcall.GracePeriod:
		return occurrence{kind: finding.SourceWithholds, cause: Withheld,
			predicate: "the source sends no records, although it has more offsets",
			detail:    fmt.Sprintf("for %s; it ends at %d, and the copy at %d", units.Duration(p.Withheld), p.SourceEnd, p.End)}
	case state == Checking && p.Problem == nil:
		return occurrence{kind: finding.MirrorChecking, severity: severityAfter(p.Stopped), cause: Unchecked,
			predicate: "waiting for the check against the source",
			detail:    fmt.Sprintf("nothing was copied for %s", units.Duration(p.Stopped.Round(time.Second)))}
	case state == Paused, state == Checking:
		return occurrence{kind: finding.MirrorPaused, severity: severityAfter(p.Stopped), cause: why.Cause,
			predicate: fmt.Sprintf("paused (%s)", why.Cause),
			detail:    fmt.Sprintf("%s; nothing was copied for %s", why.Text, units.Duration(p.Stopped.Round(time.Second)))}
	case p.Blocked >= longTransactionWait:
		return occurrence{kind: finding.SourceTransactionOpen, cause: OpenTransaction, predicate: "waiting for a transaction at the source",
			detail: fmt.Sprintf("it has been open at offset %d for %s", p.End, units.Duration(p.Blocked))}
	}
	return occurrence{}
}

// controllerFindings returns the problems that the controller reports, except for those that the findings in
// `known` already cover.
func controllerFindings(s mirrorcall.Status, known []occurrence) (found []occurrence) {
	w := s.Controller
	if w == nil {
		return []occurrence{{kind: finding.MirrorUnanswered, cause: Unanswered,
			predicate: "the controller has not said what it sees at the source"}}
	}
	said := map[occurrence]bool{}
	for _, f := range known {
		if cmp.Or(f.severity, f.kind.Severity) != finding.Passing {
			said[occurrence{cause: f.cause}], said[occurrence{cause: f.cause, topic: f.topic}] = true, true
		}
	}
	if w.Problem != nil && w.Problem.Cause != mirrorcall.SchemasUnread && !said[occurrence{cause: w.Problem.Cause}] {
		f := occurrence{kind: finding.MirrorPaused, severity: severityAfter(w.PollAge), cause: w.Problem.Cause, detail: w.Problem.Text,
			predicate: fmt.Sprintf("the controller cannot follow the source (%s)", w.Problem.Cause)}
		if w.PollAge == mirrorcall.Never {
			f.severity = finding.Warning
		}
		if f.cause == mirrorsource.Unreachable && hasFailedOver(s) {
			f.kind = finding.SourceDown
			f.predicate, f.fix = "the source does not answer, as expected after a forced promotion while the old site is down", siteDown
		}
		found = append(found, f)
	}
	notes := leftOut(s)
	for _, n := range notes {
		f := occurrence{kind: finding.MirrorLeftOut, cause: n.Cause, topic: n.Topic, resource: resourceOf(n), detail: n.Text,
			predicate: fmt.Sprintf("left out (%s)", n.Cause)}
		if n.Cause == mirrorsource.NameTaken {
			f.kind = finding.MirrorNameTaken
		}
		if n.Topic == "" || !said[occurrence{cause: n.Cause, topic: n.Topic}] {
			found = append(found, f)
		}
	}
	// Not all omissions are stored in the metadata, and the controller's own list is truncated or was lost when the
	// controller changed.
	if s.Pattern != "" && s.Listed > max(len(w.Listed), len(s.Omitted)) {
		found = append(found, occurrence{kind: finding.MirrorLeftOut, cause: LeftOut,
			predicate: fmt.Sprintf("the last round has left out %s",
				units.PluralAs(s.Listed, "topic, partition or group", "topics, partitions or groups"))})
	}
	return found
}

func hasFailedOver(s mirrorcall.Status) bool {
	return s.Pattern == "" && !slices.ContainsFunc(s.Topics, mirrorcall.Topic.IsCopying) &&
		slices.ContainsFunc(s.Topics, func(t mirrorcall.Topic) bool { return t.Phase == "forced" })
}
