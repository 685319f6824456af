package founding

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
)

// rackedCluster has one letter for each member: its rack, or "-" for none. In a set of members, bit i stands for member i.
type rackedCluster string

// nextVoters returns the set that ChooseVoters names, if the set `voters` votes now and the set `away` is restarting.
func (c rackedCluster) nextVoters(voters, away uint) (next uint) {
	var all []Candidate
	for i, rack := range c {
		x := Candidate{Voter: Voter{Broker: kafka.BrokerID(i)}, Rack: strings.Trim(string(rack), "-"), Votes: voters>>i&1 == 1,
			Away: away>>i&1 == 1}
		if x.Votes || !x.Away {
			all = append(all, x)
		}
	}
	for _, v := range ChooseVoters(all, bits.OnesCount(voters)) {
		next |= 1 << v.Broker
	}
	return next
}

func (c rackedCluster) countIn(rack rune, set uint) (n int) {
	for i, own := range c {
		if own == rack && set>>i&1 == 1 {
			n++
		}
	}
	return n
}

// survivesAnyRack reports whether a majority of the voters is left without any one rack.
func (c rackedCluster) survivesAnyRack(voters uint) bool {
	return !slices.ContainsFunc([]rune("abc"), func(rack rune) bool { return c.countIn(rack, voters) > bits.OnesCount(voters)/2 })
}

// checkVotes returns an error if the choice breaks a rule about racks. The cluster has an odd number of voters, at least three.
func (c rackedCluster) checkVotes(voters uint) error {
	next, size := c.nextVoters(voters, 0), bits.OnesCount(voters)
	room := c.countIn('-', ^uint(0))
	for _, rack := range "abc" {
		room += min(c.countIn(rack, ^uint(0)), size/2)
	}
	hasThreeRacks := !slices.ContainsFunc([]rune("abc"), func(rack rune) bool { return c.countIn(rack, ^uint(0)) == 0 })
	if room < size && hasThreeRacks {
		size = 3
	}
	switch {
	case bits.OnesCount(next) != size:
		return fmt.Errorf("the next voters are %b, want %d of them", next, size)
	case room >= size && !c.survivesAnyRack(next):
		return fmt.Errorf("one rack has most of the next voters %b, although others have room", next)
	case c.survivesAnyRack(voters) && next != voters:
		return fmt.Errorf("votes move to %b, although no rack had most of them", next)
	}
	for i := range c {
		if again := c.nextVoters(next, 1<<i); again != next {
			return fmt.Errorf("the votes move from %b to %b while member %d restarts", next, again, i)
		}
	}
	return nil
}

// The test tries every cluster of five members, and random ones of up to nine.
func TestChooseVoters_NoRackKeepsAMajorityNeedlessly(t *testing.T) {
	const racks = "abc-"
	check := func(c rackedCluster, voters uint) {
		if size := bits.OnesCount(voters); size != 3 && size != 5 {
			return
		}
		if err := c.checkVotes(voters); err != nil {
			t.Fatalf("racks %s, voters %b (the first member last): %v", c, voters, err)
		}
	}
	layout := func(members int, code uint) (c rackedCluster) {
		for i := range members {
			c += rackedCluster(racks[code>>(2*i)&3])
		}
		return c
	}
	for code := range uint(1 << 10) {
		for voters := range uint(1 << 5) {
			check(layout(5, code), voters)
		}
	}
	dice := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		members := 6 + dice.IntN(4)
		check(layout(members, dice.Uint()), dice.UintN(1<<members))
	}
}

func TestChooseVoters_RankComesBeforeRacks(t *testing.T) {
	member := func(id kafka.BrokerID, role kafka.Role, rack string, votes bool) Candidate {
		return Candidate{Voter: Voter{Broker: id}, Role: role, Rack: rack, Votes: votes}
	}
	const both, controller = kafka.RoleBoth, kafka.RoleController
	for name, x := range map[string]struct {
		all  []Candidate
		have int
		want []Voter
	}{
		"dedicated controllers in one rack keep their votes": {
			[]Candidate{member(1, controller, "a", true), member(2, controller, "a", true), member(3, controller, "a", true),
				member(4, both, "b", false), member(5, both, "c", false)}, 3, []Voter{{Broker: 1}, {Broker: 2}, {Broker: 3}}},
		"a witness and one broker of each site vote": {
			[]Candidate{member(1, both, "a", true), member(2, both, "a", true), member(3, both, "b", false),
				member(4, controller, "w", true)}, 3, []Voter{{Broker: 1}, {Broker: 3}, {Broker: 4}}},
		"five dedicated controllers keep their votes in uneven racks": {
			[]Candidate{member(1, controller, "a", true), member(2, controller, "a", true), member(3, controller, "a", true),
				member(4, controller, "b", true), member(5, controller, "c", true)}, 5,
			[]Voter{{Broker: 1}, {Broker: 2}, {Broker: 3}, {Broker: 4}, {Broker: 5}}},
		"five voters become three if a controller's rack would keep a majority": {
			[]Candidate{member(1, both, "b", true), member(2, both, "c", true), member(3, both, "c", true),
				member(4, both, "a", true), member(5, controller, "c", true)}, 5, []Voter{{Broker: 1}, {Broker: 4}, {Broker: 5}}},
		"five voters stay while one of the three would be away": {
			[]Candidate{member(1, both, "a", true), member(2, both, "a", true), member(3, both, "a", true),
				member(4, both, "b", true), {Voter: Voter{Broker: 5}, Rack: "c", Votes: true, Away: true}}, 5,
			[]Voter{{Broker: 1}, {Broker: 2}, {Broker: 3}, {Broker: 4}, {Broker: 5}}},
		"the only vote does not go to a broker without a rack": {
			[]Candidate{member(1, both, "a", true), member(2, both, "", false)}, 1, []Voter{{Broker: 1}}},
	} {
		if got := ChooseVoters(x.all, x.have); !slices.Equal(got, x.want) {
			t.Errorf("%s: voters = %v, want %v", name, got, x.want)
		}
	}
}
