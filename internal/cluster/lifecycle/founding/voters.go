package founding

import (
	"cmp"
	"slices"

	"holdfast/internal/protocol/kafka"
)

const (
	// VotersMax is how many voters a cluster gets without being asked for more.
	VotersMax = 5
	// votersTarget is how many brokers get a vote once a cluster is founded, and how many
	// members that are only controllers can do without brokers.
	votersTarget = 3
)

// Candidate is a member that votes on metadata, or could.
type Candidate struct {
	Voter
	Role  kafka.Role
	Rack  string
	Votes bool // has a vote now
	Away  bool
	Gone  bool // away for good
}

// The ranks of candidates, the best first.
const (
	rankController = iota // started for nothing else
	rankBoth
	rankBroker // does not want to vote, but does
	rankGone
)

func (c Candidate) rank() int {
	switch {
	case c.Gone:
		return rankGone
	case c.Role == kafka.RoleController:
		return rankController
	case c.Role == kafka.RoleBroker:
		return rankBroker
	}
	return rankBoth
}

// before sorts candidates: by rank; then who has a vote keeps it; newcomers come from racks
// in which nobody votes yet.
func (c Candidate) before(d Candidate, taken map[string]bool) int {
	first := func(x, y bool) int { // those with x before those without
		switch {
		case x == y:
			return 0
		case x:
			return -1
		}
		return 1
	}
	return cmp.Or(c.rank()-d.rank(), first(c.Votes, d.Votes), first(d.Away, c.Away), first(taken[d.Rack], taken[c.Rack]), cmp.Compare(c.Broker, d.Broker))
}

// ChooseVoters says who votes on metadata, in the order of ids: three where there are so
// many, or five where so many are only controllers. Where have is more, as many as that, as
// long as they are not gone. It is always an odd number, because one more survives no more
// deaths; 0 only without candidates.
func ChooseVoters(all []Candidate, have int) (voters []Voter) {
	controllers, usable, most := 0, 0, votersTarget
	for _, c := range all {
		switch c.rank() {
		case rankController:
			controllers++
			usable++
		case rankBoth:
			usable++
		}
	}
	if controllers >= votersTarget {
		usable = controllers // they vote alone
	}
	if controllers >= VotersMax {
		most = VotersMax
	}
	size := max(1, odd(min(most, usable)), min(odd(have), max(votersTarget, odd(usable))))
	all, taken := slices.Clone(all), map[string]bool{}
	for i := range all {
		if size == 1 && all[i].Role == kafka.RoleController {
			all[i].Role = kafka.RoleBroker // who has the data had better have the only vote: one disk to lose, not two
		}
	}
	for len(voters) < size && len(all) > 0 {
		best := slices.MinFunc(all, func(a, b Candidate) int { return a.before(b, taken) })
		all = slices.DeleteFunc(all, func(c Candidate) bool { return c.Voter == best.Voter })
		voters, taken[best.Rack] = append(voters, best.Voter), true
	}
	slices.SortFunc(voters, func(a, b Voter) int { return cmp.Compare(a.Broker, b.Broker) })
	return voters
}

// odd is n, or one less.
func odd(n int) int { return n - 1 + n%2 }
