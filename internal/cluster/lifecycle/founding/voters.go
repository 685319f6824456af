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

// seating counts the votes that ChooseVoters has given to each rack so far.
type seating struct {
	size   int // size is the number of votes in all.
	byRack map[string]int
}

// isFull reports whether one more vote would let the rack's failure take the majority away. A member without a rack is
// never in a full one.
func (s seating) isFull(rack string) bool { return rack != "" && s.byRack[rack] >= max(1, s.size/2) }

// mostInOneRack returns the highest number of votes that one rack has.
func (s seating) mostInOneRack() (most int) {
	for rack, votes := range s.byRack {
		if rack != "" {
			most = max(most, votes)
		}
	}
	return most
}

// before sorts candidates: by rank; then those in racks that are not full; then who has a vote keeps it; newcomers come
// from racks in which nobody votes yet.
//
// The rank is first, so that no broker displaces a dedicated controller at a third site. A voter that is only away keeps
// its vote and counts for its rack, so that a rolling restart moves no vote. If all racks are full, no vote moves either.
func (c Candidate) before(d Candidate, seats seating) int {
	first := func(x, y bool) int { // those with x before those without
		switch {
		case x == y:
			return 0
		case x:
			return -1
		}
		return 1
	}
	return cmp.Or(c.rank()-d.rank(), first(seats.isFull(d.Rack), seats.isFull(c.Rack)), first(c.Votes, d.Votes), first(d.Away, c.Away),
		first(seats.byRack[d.Rack] > 0, seats.byRack[c.Rack] > 0), cmp.Compare(c.Broker, d.Broker))
}

// ChooseVoters says who votes on metadata, in the order of ids: three where there are so
// many, or five where so many are only controllers. Where have is more, as many as that, as
// long as they are not gone. It is always an odd number, because one more survives no more
// deaths; 0 only without candidates.
//
// The votes are spread over the racks as far as candidates of the same rank allow. If one rack still has most of five votes,
// three voters in different racks replace them. Five dedicated controllers always keep their votes.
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
	least := max(1, odd(min(most, usable)))
	size := max(least, min(odd(have), max(votersTarget, odd(usable))))
	chosen, seats := bestCandidates(all, size)
	if least == votersTarget && seats.mostInOneRack() > len(chosen)/2 {
		three, seats := bestCandidates(all, least)
		if seats.mostInOneRack() == 1 && !slices.ContainsFunc(three, Candidate.isInDoubt) {
			chosen = three
		}
	}
	for _, c := range chosen {
		voters = append(voters, c.Voter)
	}
	slices.SortFunc(voters, func(a, b Voter) int { return cmp.Compare(a.Broker, b.Broker) })
	return voters
}

// bestCandidates returns the best `size` candidates, or all if there are fewer, and their votes by rack.
func bestCandidates(all []Candidate, size int) (chosen []Candidate, seats seating) {
	all, seats = slices.Clone(all), seating{size: size, byRack: map[string]int{}}
	for i := range all {
		if size == 1 && all[i].Role == kafka.RoleController {
			all[i].Role = kafka.RoleBroker // who has the data had better have the only vote: one disk to lose, not two
		}
	}
	for len(chosen) < size && len(all) > 0 {
		best := slices.MinFunc(all, func(a, b Candidate) int { return a.before(b, seats) })
		all = slices.DeleteFunc(all, func(c Candidate) bool { return c.Voter == best.Voter })
		chosen = append(chosen, best)
		seats.byRack[best.Rack]++
	}
	return chosen, seats
}

// isInDoubt reports whether the candidate is not live, or its rack is unknown, as that of a founder that has not registered yet.
func (c Candidate) isInDoubt() bool { return c.Away || c.Gone || c.Rack == "" }

// odd is n, or one less.
func odd(n int) int { return n - 1 + n%2 }
