package groupassignor

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func sorted(result [][]Partition) string {
	for _, ps := range result {
		slices.SortFunc(ps, func(a, b Partition) int { return int(cmp.Or(a.Topic-b.Topic, a.Index-b.Index)) })
	}
	return fmt.Sprint(result)
}

// randomGroup returns a group whose members own random partitions, including some that do not exist.
func randomGroup(r *rand.Rand, alike bool) Group {
	var g Group
	racks := []string{"", "a", "b", "c"}
	for i := range 1 + r.IntN(7) {
		g.Members = append(g.Members, Member{ID: fmt.Sprint("m", i), Rack: racks[r.IntN(4)]})
	}
	for t := range int32(1 + r.IntN(4)) {
		topic := Topic{Partitions: 1 + r.IntN(12)}
		for i := range g.Members {
			if alike || r.IntN(2) == 0 {
				g.Members[i].Topics = append(g.Members[i].Topics, t)
			}
		}
		for p := range int32(topic.Partitions + 1) {
			topic.Racks = append(topic.Racks, []string{racks[1+r.IntN(3)]})
			m := &g.Members[r.IntN(1+r.IntN(len(g.Members)))]
			switch r.IntN(5) {
			case 0:
			case 1:
				m.Promised = append(m.Promised, Partition{t, p})
			default:
				m.Owned = append(m.Owned, Partition{t, p})
			}
		}
		g.Topics = append(g.Topics, topic)
	}
	return g
}

func checkComplete(t *testing.T, g Group, result [][]Partition) {
	t.Helper()
	want, seen := map[int32]int{}, map[Partition]bool{}
	for i, m := range g.Members {
		for _, topic := range m.Topics {
			want[topic] = g.Topics[topic].Partitions
		}
		for _, p := range result[i] {
			if seen[p] || !slices.Contains(m.Topics, p.Topic) || int(p.Index) >= g.Topics[p.Topic].Partitions {
				t.Fatalf("%s gets %v in %v of %+v", m.ID, p, result, g)
			}
			seen[p] = true
		}
	}
	total := 0
	for _, n := range want {
		total += n
	}
	if len(seen) != total {
		t.Fatalf("%d of %d partitions are given out: %+v", len(seen), total, g)
	}
}

func TestAssign_IsCompleteAndLeavesItsResultAlone(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for i := range 2000 {
		name := []string{NameUniform, NameRange}[i%2]
		g := randomGroup(r, i%3 == 0)
		first := Assign(name, g)
		checkComplete(t, g, first)
		for m := range g.Members {
			g.Members[m].Owned, g.Members[m].Promised = first[m], nil
		}
		if again := Assign(name, g); sorted(again) != sorted(first) {
			t.Fatalf("%s changes %v to %v", name, first, again)
		}
	}
}

func TestUniform_IsBalanced(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 2))
	for range 2000 {
		g := randomGroup(r, false)
		result := Assign(NameUniform, g)
		for _, has := range result {
			for other, m := range g.Members {
				could := slices.ContainsFunc(has, func(p Partition) bool { return slices.Contains(m.Topics, p.Topic) })
				if could && len(result[other])+2 <= len(has) {
					t.Fatalf("%s could take one of %v: %v", m.ID, has, result)
				}
			}
		}
	}
}

func TestUniform_MovesTheFewestPartitions(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 3))
	for range 2000 {
		g := randomGroup(r, true)
		result := Assign(NameUniform, g)
		total, kept := 0, 0
		var held []int
		for i, m := range g.Members {
			gone := func(p Partition) bool { return int(p.Index) >= g.Topics[p.Topic].Partitions }
			exist := slices.DeleteFunc(slices.Clone(m.Owned), gone)
			held = append(held, len(exist))
			total += len(result[i])
			kept += len(slices.DeleteFunc(exist, func(p Partition) bool { return !slices.Contains(result[i], p) }))
		}
		// Compute the most partitions that can stay in place: the members that own the most get the larger quotas.
		slices.SortFunc(held, func(a, b int) int { return b - a })
		most := 0
		for i, n := range held {
			most += min(n, (total+len(held)-1-i)/len(held))
		}
		if kept != most {
			t.Fatalf("%d partitions stay, %d could: %+v", kept, most, g)
		}
	}
}

func BenchmarkUniform_EverySubscriptionDiffers(b *testing.B) {
	r := rand.New(rand.NewPCG(4, 4))
	g := Group{Topics: slices.Repeat([]Topic{{Partitions: 100}}, 100), Members: make([]Member, 1000)}
	for t := range int32(len(g.Topics)) {
		for m := range g.Members {
			if m == 0 || r.IntN(2) == 0 {
				g.Members[m].Topics = append(g.Members[m].Topics, t)
			}
		}
		for p := range int32(100) {
			g.Members[0].Owned = append(g.Members[0].Owned, Partition{t, p})
		}
	}
	for b.Loop() {
		Assign(NameUniform, g)
	}
}

func TestUniform_PrefersRacks(t *testing.T) {
	racks := []string{"a", "b", "c"}
	g := Group{Topics: []Topic{{Partitions: 36}}}
	for p := range 36 {
		g.Topics[0].Racks = append(g.Topics[0].Racks, []string{racks[p/12]})
	}
	for i := range 6 {
		g.Members = append(g.Members, Member{ID: fmt.Sprint(i), Rack: racks[i%3], Topics: []int32{0}})
	}
	check := func(what string) {
		for i, has := range Assign(NameUniform, g) {
			far := slices.ContainsFunc(has, func(p Partition) bool { return racks[p.Index/12] != g.Members[i].Rack })
			if len(has) != 6 || far {
				t.Errorf("%s: a member in %s gets %v", what, g.Members[i].Rack, has)
			}
		}
	}
	check("all join at once")
	for p := range int32(36) {
		g.Members[0].Owned = append(g.Members[0].Owned, Partition{0, p})
	}
	check("the first holds everything")
}

func TestUniform_KeepsPromises(t *testing.T) {
	g := Group{Topics: []Topic{{Partitions: 3}}, Members: []Member{
		{ID: "a", Topics: []int32{0}, Promised: []Partition{{0, 1}}},
		{ID: "b", Topics: []int32{0}, Promised: []Partition{{0, 0}, {0, 2}}},
	}}
	if got := sorted(Assign(NameUniform, g)); got != "[[{0 1}] [{0 0} {0 2}]]" {
		t.Error(got)
	}
}

func TestRange_CopartitionsAndKeepsThePlaceOfStaticMembers(t *testing.T) {
	both := []int32{0, 1}
	g := Group{Topics: []Topic{{Partitions: 4}, {Partitions: 4}}, Members: []Member{
		{ID: "a", Topics: both}, {ID: "b", Instance: "y", Topics: both}, {ID: "c", Instance: "x", Topics: both},
	}}
	const want = "[[{0 3} {1 3}] [{0 2} {1 2}] [{0 0} {0 1} {1 0} {1 1}]]"
	for _, id := range []string{"c", "0"} {
		g.Members[2].ID = id
		if got := sorted(Assign(NameRange, g)); got != want {
			t.Errorf("with id %s: %s", id, got)
		}
	}
}
