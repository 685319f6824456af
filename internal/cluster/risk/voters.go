package risk

import (
	"fmt"
	"slices"

	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// enoughVoters is the fewest of which one can be missing.
const enoughVoters = 3

// Majority is the fewest of so many that are more than half.
func Majority(of int) int { return of/2 + 1 }

// judgeVoters finds the failure that leaves the cluster without a controller.
func (a *assessment) judgeVoters(noController bool) {
	voters := a.members.where(func(m Member) bool { return m.Votes })
	up := a.members.running(voters)
	down := a.members.where(func(m Member) bool { return m.Votes && m.Down })
	need := Majority(len(voters))
	switch {
	case noController, len(voters) > 0 && len(up) < need:
		a.majority = new(happened())
		a.ofVoters = []Finding{{Level: Stopped, Cause: VotersDown, What: "writes are stopped", Why: "there is no active controller",
			Advice: "start the voters that are down, until a majority of them reach each other", Commands: []string{awaitHealth}}}
		return
	case len(voters) == 0:
		a.unknown = append(a.unknown, "which controllers vote is not known")
		return
	}
	a.majority = &Failure{Count: len(up) - need + 1, Of: up}
	for _, id := range up {
		if m := a.members[id]; m.Doubt != "" && m.OnlyController {
			a.unknown = append(a.unknown, fmt.Sprintf("controller %d cannot be counted on: %s", id, m.Doubt))
		}
	}
	if linked := a.overLinks(*a.majority, need); !linked.equals(*a.majority) {
		a.majority = &linked
		if linked.Count <= 1 {
			a.ofVoters = []Finding{a.votersApart(linked, up)}
			return
		}
	}
	exposed := exposures(*a.majority, CanStop, a.places)
	if len(exposed) == 0 || len(a.members) == 1 { // a single broker has one copy, which says it all
		return
	}
	var f Finding
	rule := fmt.Sprintf("%d of the %d controllers that vote must run", need, len(voters))
	f.What, f.Level = effect(exposed)
	switch {
	case len(down) > 0:
		why, advice := a.members.whyDown(down)
		f.Cause, f.Why = VotersDown, rule+", and "+why
		f.Advice, f.Commands = advice, []string{awaitHealth}
	case len(voters) < enoughVoters:
		f.Cause, f.Why = FewVoters, "writes need a controller, and only "+counted(len(voters), "member votes", "members vote")
		f.Advice, f.Commands = a.otherVoters(voters)
	default:
		f.Cause, f.Why = VotersTogether, rule+", and too many of them fail together"
		f.Advice, f.Commands = a.otherVoters(voters)
	}
	a.ofVoters = []Finding{f}
}

// otherVoters is the fix for too few voters, or for too many in one place.
func (a *assessment) otherVoters(voters []kafka.BrokerID) (advice string, commands []string) {
	wanted := slices.Concat(voters, a.members.where(func(m Member) bool { return !m.Down && !m.NeverVotes }))
	count := max(enoughVoters, len(voters))
	chosen := sorted(a.members.spread(wanted, count))
	if len(chosen) == 0 || len(exposures(Failure{Count: count - count/2, Of: chosen}, CanStop, a.places)) > 0 {
		return "start brokers or controllers until three hosts, in different racks, have one that may vote", nil
	}
	return "", []string{shell.Holdfast("cluster controllers").With("--set", commas(chosen)).String()}
}
