package risk

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// enoughVoters is the smallest number of voters that tolerates the failure of one.
const enoughVoters = 3

// Majority returns the smallest number that is more than half of `of`.
func Majority(of int) int { return of/2 + 1 }

// assessVoters determines the smallest failure that leaves the cluster without an active controller, and records
// the findings about the voters.
func (a *assessment) assessVoters(noController bool) {
	voters := a.members.where(func(m Member) bool { return m.Votes })
	up := a.members.running(voters)
	down := a.members.where(func(m Member) bool { return m.Votes && m.Down })
	need := Majority(len(voters))
	switch {
	case noController, len(voters) > 0 && !Suffices(up, need):
		a.majority = new(alreadyStopped())
		a.voterFindings = []finding.Finding{finding.VotersDown.With(finding.Finding{Severity: finding.Stopped, Text: "writes are stopped",
			Why: "there is no active controller",
			Fix: "start the voters that are down, until a majority of them reach each other", Commands: []string{awaitHealth}})}
		return
	case len(voters) == 0:
		a.unknown = append(a.unknown, "which controllers vote is not known")
		return
	}
	a.majority = new(ToStop(up, need))
	for _, id := range up {
		if m := a.members[id]; m.Unreliable != "" && m.OnlyController {
			a.unknown = append(a.unknown, fmt.Sprintf("controller %d cannot be counted on: %s", id, m.Unreliable))
		}
	}
	if linked := a.withBrokenLinks(*a.majority, need); !linked.equals(*a.majority) {
		a.majority = &linked
		if linked.Count <= 1 {
			a.voterFindings = []finding.Finding{a.voterLinkFinding(linked, up)}
			return
		}
	}
	exposed := exposures(*a.majority, finding.CanStop, a.domains)
	if len(exposed) == 0 || len(a.members) == 1 { // A single-broker cluster already gets a finding for having only one replica.
		return
	}
	rule := fmt.Sprintf("%d of the %s must run", need, units.PluralAs(len(voters), "controller that votes", "controllers that vote"))
	f := describeWorst(exposed)
	switch {
	case len(down) > 0:
		why, advice := a.members.whyDown(down)
		f.Kind, f.Why = finding.VotersDown, rule+", and "+why
		f.Fix, f.Commands = advice, []string{awaitHealth}
	case len(voters) < enoughVoters:
		f.Kind, f.Why = finding.FewVoters, "writes need a controller, and only "+units.PluralAs(len(voters), "member votes", "members vote")
		f.Fix, f.Commands = a.votersFix(voters)
	default:
		f.Kind, f.Why = finding.VotersTogether, rule+", and too many of them fail together"
		f.Fix, f.Commands = a.votersFix(voters)
	}
	a.voterFindings = []finding.Finding{f}
}

// VotersCommand returns the doctor's command that spreads the votes of the `voters`, or "" if no better choice exists.
func VotersCommand(c Cluster, voters []kafka.BrokerID) string {
	_, commands := newAssessment(c).votersFix(sorted(voters))
	return strings.Join(commands, " && ")
}

// votersFix returns the advice or the command that fixes having too few voters, or too many on one host or rack.
func (a *assessment) votersFix(voters []kafka.BrokerID) (advice string, commands []string) {
	wanted := slices.Concat(voters, a.members.where(func(m Member) bool { return !m.NeverVotes }))
	wanted = slices.DeleteFunc(wanted, func(id kafka.BrokerID) bool { return !a.members.runs(id) || a.members[id].Unreliable != "" })
	count := max(enoughVoters, len(voters))
	chosen := sorted(a.members.spread(wanted, count))
	if len(chosen) == 0 || len(exposures(ToStop(chosen, Majority(count)), finding.CanStop, a.domains)) > 0 {
		return "start brokers or controllers until three hosts, in different racks, have one that may vote", nil
	}
	return "", []string{shell.Holdfast("cluster controllers").With("--set", commas(chosen)).String()}
}
