package risk

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/shell"
)

// groupReport holds the findings about one group in one topic.
type groupReport struct {
	group    string
	findings []finding.Finding
}

// retentionFindings returns the findings about the groups that have missed records of a topic, or are about to. If
// several groups may be abandoned, they share one finding.
func retentionFindings(t *Topic) (list []finding.Finding) {
	reports := slices.Concat(consumerFindings(t), missedFindings(t))
	inUse := groupsWithMembers(t)
	for _, r := range reports {
		warns := slices.ContainsFunc(r.findings, func(f finding.Finding) bool { return f.Severity != finding.Passing })
		inUse[r.group] = inUse[r.group] || warns || t.waitsFor(r.group)
	}
	var abandoned []groupReport
	for _, r := range reports {
		if inUse[r.group] {
			list = append(list, r.findings...)
		} else if len(r.findings) > 0 {
			abandoned = append(abandoned, r)
		}
	}
	if slices.ContainsFunc(abandoned, func(r groupReport) bool { return r.group != abandoned[0].group }) {
		return append(list, abandonedFinding(t, abandoned))
	}
	for _, r := range abandoned {
		list = append(list, r.findings...)
	}
	return list
}

// groupsWithMembers returns the groups that have a member in some partition of t.Readers.
func groupsWithMembers(t *Topic) map[string]bool {
	groups := map[string]bool{}
	for _, r := range t.Readers {
		if !r.HasNoMember {
			groups[r.Group] = true
		}
	}
	return groups
}

// abandonedFinding sums up the advice about several groups. It has the first kind that any of them has, and no
// command, because only the operator knows which of the groups will return.
func abandonedFinding(t *Topic, reports []groupReport) finding.Finding {
	groups, byKind := map[string]bool{}, map[*finding.Kind][]string{}
	for _, r := range reports {
		groups[r.group] = true
		for _, f := range r.findings {
			byKind[f.Kind] = append(byKind[f.Kind], strconv.QuoteToGraphic(r.group))
		}
	}
	sum := finding.Finding{Severity: finding.Passing,
		Text: fmt.Sprintf("%d groups that may be abandoned have not read all records", len(groups)),
		Fix:  "`holdfast group describe GROUP` shows what a group has not read"}
	var kinds []*finding.Kind
	var reasons []string
	for _, x := range []struct {
		kind *finding.Kind
		what string
	}{
		{finding.BehindRetention, "offsets are below the log start for "},
		{finding.MissedRecords, "records were missed by "},
		{finding.NearRetention, "retention may soon delete records that were not read by "},
	} {
		if names := byKind[x.kind]; len(names) > 0 {
			slices.Sort(names)
			kinds, reasons = append(kinds, x.kind), append(reasons, x.what+joinNames(slices.Compact(names), "and"))
		}
	}
	sum.Why = strings.Join(reasons, "; ")
	if byKind[finding.NearRetention] != nil && t.canWaitForMore() && !t.IsMirror {
		sum.Fix += fmt.Sprintf(". If one will return, `%s` has retention wait for it", waitCommand(t, "GROUP"))
	}
	return kinds[0].With(sum)
}

// waitCommand adds one group to retention.groups, and leaves the other groups in that list. An operator can therefore
// run any of these commands, in any order.
func waitCommand(t *Topic, group string) string {
	return shell.Holdfast("topic alter", t.Name).With("--append", "retention.groups="+group).String()
}
