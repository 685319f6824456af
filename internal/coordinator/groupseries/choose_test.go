package groupseries

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"holdfast/internal/protocol/kafka"
)

const (
	minute = 60_000
	now    = 10_000 * minute
)

func names(groups []Group) (list []string) {
	for _, g := range groups {
		list = append(list, g.Name)
	}
	slices.Sort(list)
	return list
}

func TestChoose_TakesTheMostUsefulGroups(t *testing.T) {
	one := Size{Topics: 1, Offsets: 10}
	groups := []Group{
		{Name: "a-idle", ActiveAt: now - 60*minute, Size: one},
		{Name: "b-older", ActiveAt: now - 59*minute, Size: one},
		{Name: "c-crashed", ActiveAt: now - minute, Size: one},
		{Name: "d-named", IsNamed: true, Size: one},
		{Name: "e-running", Members: 1, Size: one},
	}
	for limit, want := range map[int]string{
		2:  "[d-named e-running] without [b-older c-crashed]",
		3:  "[c-crashed d-named e-running] without [b-older]",
		9:  "[b-older c-crashed d-named e-running] without []",
		10: "[a-idle b-older c-crashed d-named e-running] without []",
	} {
		c := Choose(slices.Values(groups), Size{Topics: limit, Offsets: 25}, now, Choice{})
		if got := fmt.Sprint(names(c.Shown), " without ", names(c.LeftOut)); got != want {
			t.Errorf("with room for %d: %s, want %s", limit, got, want)
		}
		hidden := Size{Topics: len(groups) - len(c.Shown), Offsets: 30}
		if c.Hidden != hidden || !c.HasPartitions("e-running") || c.HasPartitions("c-crashed") {
			t.Errorf("with room for %d: hidden %+v and partitions of %v, want %+v and those of the first two",
				limit, c.Hidden, c.detailed, hidden)
		}
	}
}

func TestChoose_KeepsTheNewestIdleGroups(t *testing.T) {
	var groups []Group
	for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(1000) {
		groups = append(groups, Group{Name: fmt.Sprint(i), ActiveAt: kafka.Timestamp(i), Size: Size{Topics: 1, Offsets: 1}})
	}
	c := Choose(slices.Values(groups), Size{Topics: 30, Offsets: 10}, now, Choice{})
	if got, want := names(c.Shown), []string{"997", "998", "999"}; !slices.Equal(got, want) || len(c.detailed) != 1 {
		t.Errorf("shown %v, with partitions %v; want %v, and the partitions of one", got, c.detailed, want)
	}
}

func TestChoose_ABurstOfNewGroupsDisplacesNoneThatWasRunning(t *testing.T) {
	const crashedAt = now - 3*minute
	one := Size{Topics: 1, Offsets: 1}
	for name, c := range map[string]struct{ crashed, burst Group }{
		"commits after a brief member":   {Group{FirstAt: crashedAt, HadMembers: true}, Group{FirstAt: now}},
		"commits after a lasting job":    {Group{}, Group{FirstAt: now}},
		"members after a lasting job":    {Group{}, Group{FirstAt: now, HadMembers: true}},
		"members after a lasting member": {Group{HadMembers: true}, Group{FirstAt: now, HadMembers: true}},
		"jobs after a lasting member":    {Group{HadMembers: true}, Group{}},
	} {
		c.crashed.Name, c.crashed.ActiveAt, c.crashed.Size = "crashed", crashedAt, one
		groups := []Group{c.crashed}
		for i := range 101 {
			c.burst.Name, c.burst.ActiveAt, c.burst.Size = fmt.Sprint(i), now, one
			groups = append(groups, c.burst)
		}
		// A new coordinator has no previous choice.
		got := Choose(slices.Values(groups), Size{Topics: 100, Offsets: 100}, now, Choice{})
		if !got.HasPartitions("crashed") {
			t.Errorf("%s: shown %v, want the crashed group with its partitions", name, names(got.Shown))
		}
	}
}

func TestChoose_AConsumerThatHasJustCrashedDisplacesOlderIdleGroups(t *testing.T) {
	briefMember := func(name string, at kafka.Timestamp) Group {
		return Group{Name: name, FirstAt: at, ActiveAt: at, HadMembers: true, Size: Size{Topics: 1, Offsets: 1}}
	}
	var groups []Group
	for i := range 11 {
		groups = append(groups, briefMember(fmt.Sprint(i), now-minute))
	}
	limit := Size{Topics: 100, Offsets: 100}
	c := Choose(slices.Values(groups), limit, now, Choice{})
	groups = append(groups, briefMember("crashed", now))
	const want = "[0 1 10 2 3 4 5 6 7 crashed]"
	for i := range 90 {
		c = Choose(slices.Values(groups), limit, kafka.Timestamp(now+i*minute), c)
		if got := fmt.Sprint(names(c.Shown)); got != want || !c.HasPartitions("crashed") {
			t.Fatalf("after %d minutes: shown %s, with partitions %v; want %s for both", i, got, c.detailed, want)
		}
	}
}

// Flink and Spark commit without joining their groups.
func TestChoose_GroupsThatCommitInTurnKeepTheirSeries(t *testing.T) {
	var groups []Group
	for i := range 5 {
		groups = append(groups, Group{Name: fmt.Sprint(i), ActiveAt: now, Size: Size{Topics: 1, Offsets: 1}})
	}
	limit := Size{Topics: 3, Offsets: 2}
	first := Choose(slices.Values(groups), limit, now, Choice{})
	c := first
	for i := range 100 {
		at := kafka.Timestamp(now + i*minute)
		groups[i%len(groups)].ActiveAt = at
		c = Choose(slices.Values(groups), limit, at, c)
		if !reflect.DeepEqual(c.summed, first.summed) || !reflect.DeepEqual(c.detailed, first.detailed) {
			t.Fatalf("after %d minutes: sums %v and partitions %v, want %v and %v", i, c.summed, c.detailed, first.summed, first.detailed)
		}
	}
	groups = append(groups, Group{Name: "running", Members: 1, Size: Size{Topics: 1, Offsets: 1}})
	c = Choose(slices.Values(groups), limit, now+99*minute, c)
	if !c.HasPartitions("running") {
		t.Errorf("partitions of %v, want a new group with members among them", c.detailed)
	}
}

// Each of four groups takes every combination of a use and a size.
func TestChoose_EverySmallCaseIsBoundedAndStable(t *testing.T) {
	var kinds []Group
	for _, g := range []Group{{Members: 1}, {ActiveAt: now}, {ActiveAt: now, FirstAt: now}, {ActiveAt: now - 30*minute}, {}} {
		for _, g.Size = range []Size{{1, 1}, {4, 7}, {7, 4}} {
			kinds = append(kinds, g)
		}
	}
	limit, n := Size{Topics: 10, Offsets: 10}, len(kinds)
	for i := range n * n * n * n {
		groups := []Group{kinds[i%n], kinds[i/n%n], kinds[i/n/n%n], kinds[i/n/n/n]}
		var total Size
		for j := range groups {
			groups[j].Name = "abcd"[j : j+1]
			total = Size{total.Topics + groups[j].Topics, total.Offsets + groups[j].Offsets}
		}
		c := Choose(slices.Values(groups), limit, now, Choice{})
		if total.Topics-c.Hidden.Topics > limit.Topics || total.Offsets-c.Hidden.Offsets > limit.Offsets {
			t.Fatalf("%+v: hidden %+v, want the rest within %+v", groups, c.Hidden, limit)
		}
		slices.Reverse(groups)
		again := Choose(slices.Values(groups), limit, now, c)
		if !reflect.DeepEqual(again.summed, c.summed) || !reflect.DeepEqual(again.detailed, c.detailed) {
			t.Fatalf("%+v: the second choice is %+v, want %+v", groups, again, c)
		}
		running := slices.DeleteFunc(groups, func(g Group) bool { return g.Members == 0 })
		for _, g := range Choose(slices.Values(running), limit, now, Choice{}).Shown {
			if !c.summed[g.Name] {
				t.Fatalf("case %d: shown %v, want %s too, which fits without the groups that have no members", i, c.summed, g.Name)
			}
		}
	}
}
