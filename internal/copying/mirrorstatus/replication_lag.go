package mirrorstatus

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/units"
)

// lagFindings reports a standby whose replication lag (RPO) is unknown or too large. The finding is severe if any
// topic or group has had no complete copy for longer than mirror.window.max.ms.
func lagFindings(s mirrorcall.Status) []occurrence {
	var f occurrence
	isWide := s.Exposure() > s.WindowMax
	switch {
	case s.Pattern == "", s.Window != mirrorcall.Never && !isWide:
		return nil
	case s.Stale:
		return []occurrence{{kind: finding.MirrorUnanswered, cause: Unanswered,
			predicate: "the replication lag (RPO) is not known: the controller has not said whether this broker's metadata is current"}}
	case s.Window != mirrorcall.Never:
		f = occurrence{kind: finding.StandbyBehind, cause: WideWindow,
			predicate: fmt.Sprintf("the replication lag (RPO) is %s, and mirror.window.max.ms allows %s", units.DurationRoundedUp(s.Window),
				units.Duration(s.WindowMax))}
	case s.PartialWindow > 0:
		f = occurrence{kind: finding.StandbyLagUnknown, severity: severityAfter(s.Exposure()), cause: UnknownWindow,
			predicate: "the replication lag (RPO) is not known: " +
				describeOmitted(s)}
	default:
		f = occurrence{kind: finding.StandbyIncomplete, cause: NoRound, predicate: "the standby has no complete copy yet"}
		if s.Exposure() >= mirrorcall.GracePeriod {
			f.predicate += fmt.Sprintf(", after %s", units.Duration(s.Exposure()))
		}
	}
	if isWide {
		f.severity = finding.Problem
	}
	if s.Controller != nil && len(s.Controller.WaitsFor) > 0 {
		var places []string
		for _, n := range s.Controller.WaitsFor {
			places = append(places, n.Resource())
		}
		f.detail = fmt.Sprintf("the round waits for %s (%s)", joinFirst(places), s.Controller.WaitsFor[0].Text)
	}
	return []occurrence{f}
}

// describeOmitted returns a sentence that names the topics and groups that the standby has not copied completely,
// oldest omission first.
func describeOmitted(s mirrorcall.Status) string {
	if len(s.Omitted) == 0 {
		return "some topics or groups are outside the last round"
	}
	var places []string
	oldestFirst := func(a, b mirrorcall.Omitted) int { return cmp.Compare(b.For, a.For) }
	for _, o := range slices.SortedStableFunc(slices.Values(s.Omitted), oldestFirst) {
		places = append(places, fmt.Sprintf("%s (%s)", o.Resource(), o.Cause))
	}
	return fmt.Sprintf("no complete copy of %s for %s, and mirror.window.max.ms allows %s", joinFirst(places),
		units.Duration(s.Exposure()), units.Duration(s.WindowMax))
}

// leftOut returns what a link cannot follow: the omissions stored in the metadata, and those that only the
// controller knows. Omissions that the next sync round clears are not included.
func leftOut(s mirrorcall.Status) (notes []mirrorcall.Note) {
	stored := map[string]bool{}
	for _, o := range s.Omitted {
		stored[o.Resource()] = s.Pattern != ""
		// A list of groups is incomplete during every election at the source.
		if s.Pattern != "" && (o.Cause != mirrorsource.GroupsUnlisted || o.For >= mirrorcall.GracePeriod) {
			notes = append(notes, o.Note)
		}
	}
	if s.Controller != nil {
		notes = append(notes,
			slices.DeleteFunc(slices.Clone(s.Controller.Listed), func(n mirrorcall.Note) bool { return stored[n.Resource()] })...)
	}
	return slices.DeleteFunc(notes, func(n mirrorcall.Note) bool { return endsByItself(n.Cause) })
}

func endsByItself(c mirrorsource.Cause) bool {
	return c == mirrorcall.FirstCopy || c == mirrorcall.DeletedHere
}

// Outside returns the mirrors of a standby link that its pattern has never matched. A failover promotes them, but
// no sync round waits for their records or copies their groups' offsets.
func Outside(s mirrorcall.Status) (topics []string) {
	for _, t := range s.Topics {
		if s.Pattern != "" && t.Phase == "mirror" {
			topics = append(topics, t.Name)
		}
	}
	return topics
}
