package founding

import (
	"slices"
	"testing"

	"holdfast/internal/protocol/kafka"
)

// soul is a member of a small world.
type soul struct {
	role  kafka.Role
	state int // 0 live, 1 away, 2 gone for good
}

// choose lets the members with an id in have vote, and returns the ids that vote next.
func choose(all []soul, have []int) (want []int) {
	var list []Candidate
	for i, m := range all {
		c := Candidate{Voter: Voter{Broker: kafka.BrokerID(i)}, Role: m.role, Votes: slices.Contains(have, i), Away: m.state > 0, Gone: m.state == 2}
		if c.Votes || m.state == 0 && m.role.MayVote() {
			list = append(list, c)
		}
	}
	for _, v := range ChooseVoters(list, len(have)) {
		want = append(want, int(v.Broker))
	}
	return want
}

// TestChooseVoters_EveryWorld looks at all clusters of up to four members, each with one of
// three roles, live, just away or gone for good, and every set of voters among them.
func TestChooseVoters_EveryWorld(t *testing.T) {
	worlds, moved := 0, 0
	for n := 1; n <= 4; n++ {
		choices := 1
		for range n {
			choices *= 9
		}
		for x := range choices {
			all := make([]soul, n)
			for i := range all {
				all[i] = soul{kafka.Role(x % 3), x / 3 % 3}
				x /= 9
			}
			for mask := 1; mask < 1<<n; mask++ {
				var have []int
				for i := range n {
					if mask>>i&1 == 1 {
						have = append(have, i)
					}
				}
				want := choose(all, have)
				if worlds++; !slices.Equal(want, have) {
					moved++
				}
				if wrong := judge(all, have, want); wrong != "" {
					t.Fatalf("%v, voters %v: %v: %s", all, have, want, wrong)
				}
				// Another look changes nothing, and takes away a leader that had to stay
				// until another one could lead.
				for _, i := range append(have, want[0]) {
					next := want
					if !slices.Contains(want, i) {
						next = append(slices.Clone(want), i)
						slices.Sort(next)
					}
					if again := choose(all, next); !slices.Equal(again, want) {
						t.Fatalf("%v, voters %v: %v, and then of %v %v", all, have, want, next, again)
					}
				}
			}
		}
	}
	t.Logf("%d worlds, in %d of them votes move", worlds, moved)
}

// judge says what is wrong with a choice.
func judge(all []soul, have, want []int) string {
	rank := func(i int) int { return Candidate{Role: all[i].role, Gone: all[i].state == 2}.rank() }
	live := func(list []int) (n int) {
		for _, i := range list {
			if all[i].state == 0 {
				n++
			}
		}
		return n
	}
	for _, i := range want {
		if slices.Contains(have, i) {
			continue
		}
		for _, j := range have {
			if !slices.Contains(want, j) && rank(i) >= rank(j) && len(want) > 1 {
				return "a vote moves for nothing"
			}
		}
	}
	switch {
	case len(want)%2 == 0:
		return "an even number of voters"
	case len(have)%2 == 1 && len(want) < len(have):
		return "fewer voters"
	case live(have) > len(have)/2 && live(want) <= len(want)/2:
		return "no majority lives any more"
	}
	return ""
}

// TestChooseVoters_Larger has clusters that are too large to try them all.
func TestChooseVoters_Larger(t *testing.T) {
	const both, broker, controller = kafka.RoleBoth, kafka.RoleBroker, kafka.RoleController
	live := func(roles ...kafka.Role) (all []soul) {
		for _, r := range roles {
			all = append(all, soul{role: r})
		}
		return all
	}
	gone := func(all []soul, ids ...int) []soul {
		for _, id := range ids {
			all[id].state = 2
		}
		return all
	}
	for _, x := range []struct {
		name string
		all  []soul
		have []int
		want []int
	}{
		{"a lone controller", live(both, controller), []int{0}, []int{0}},
		{"five that founded together", live(both, both, both, both, both), []int{0, 1, 2, 3, 4}, []int{0, 1, 2, 3, 4}},
		{"a sixth one does not change them", live(both, both, both, both, both, both), []int{0, 1, 2, 3, 4}, []int{0, 1, 2, 3, 4}},
		{"three controllers vote alone", live(both, both, both, both, both, controller, controller, controller), []int{0, 1, 2, 3, 4}, []int{5, 6, 7}},
		{"five controllers", live(broker, broker, controller, controller, controller, controller, controller), []int{2, 3, 4}, []int{2, 3, 4, 5, 6}},
		{"four controllers", live(broker, broker, controller, controller, controller, controller), []int{2, 3, 4}, []int{2, 3, 4}},
		{"two of five are gone for good", gone(live(broker, controller, controller, controller, controller, controller), 2, 4), []int{1, 2, 3, 4, 5}, []int{1, 3, 5}},
		{"two of five brokers are gone for good", gone(live(both, both, both, both, both), 0, 1), []int{0, 1, 2, 3, 4}, []int{2, 3, 4}},
		{"one of five is", gone(live(both, both, both, both, both), 0), []int{0, 1, 2, 3, 4}, []int{1, 2, 3}},
		{"one of five is, and there is a sixth", gone(live(both, both, both, both, both, both), 0), []int{0, 1, 2, 3, 4}, []int{1, 2, 3, 4, 5}},
	} {
		if got := choose(x.all, x.have); !slices.Equal(got, x.want) {
			t.Errorf("%s: %v vote, want %v", x.name, got, x.want)
		}
	}
}
