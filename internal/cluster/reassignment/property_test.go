package reassignment_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	faulty "holdfast/internal/cluster/controller/mutant"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

func (c *cluster) someBroker() kafka.BrokerID { return kafka.BrokerID(1 + c.r.IntN(len(c.disks))) }

func (c *cluster) someTopic() *meta.Topic { return c.image.Topics()[c.r.IntN(c.image.TopicCount())] }

func (c *cluster) someSize() int64 {
	return []int64{0, 100, mib, 10 * mib}[c.r.IntN(4)] * (1 + c.r.Int64N(10))
}

// storm applies random events to a random cluster during reassignments, and then runs until the cluster is stable.
func (c *cluster) storm() {
	racks := [][]string{{""}, {""}, {"a", "b"}, {"a", "b", "c"}, {"a", "b", "c", "d"}, {"a", "b", "c", ""}}[c.r.IntN(6)]
	grow := func() { c.add([]int64{ample, 2000 * mib, 500 * mib}[c.r.IntN(3)], racks[c.r.IntN(len(racks))]) }
	fill := func() {
		c.create(controller.NewTopic{Partitions: 1 + c.r.IntN(12), ReplicationFactor: []int{1, 2, 3, 3, 3}[c.r.IntN(5)]}, c.someSize)
	}
	for range 3 + c.r.IntN(4) {
		grow()
	}
	for range 1 + c.r.IntN(4) {
		fill()
	}
	if c.r.IntN(5) == 0 {
		c.settings.ReplaceAfter = -1
	}
	events := append(c.events(), grow, fill)
	for range 40 {
		events[c.r.IntN(len(events))]()
		c.planOnce()
		if c.r.IntN(2) == 0 {
			c.replicate()
		}
	}
	for _, b := range c.image.Hosts() {
		if c.disks[b.ID].silent = false; b.Fenced && c.r.IntN(3) > 0 {
			c.start(b.ID, b.Rack)
		}
	}
	c.wait()
	c.settle()
}

func (c *cluster) wait() {
	for id := range c.down {
		c.down[id] += 20 * time.Minute
	}
}

// events returns the random events of a simulation. The controller may reject their commands, which is a valid
// outcome.
func (c *cluster) events() []func() {
	try := func(command controller.Command) { _, _ = c.try(command) }
	restart := func() {
		if missed := c.missed(); len(missed) > 0 {
			c.start(missed[0], c.image.Broker(missed[0]).Rack)
		}
	}
	mark := func() { try(controller.MarkBrokers{Brokers: ids{c.someBroker()}, Stage: meta.Stage(c.r.IntN(3))}) }
	return []func(){c.wait, c.wait, restart, mark, mark,
		func() { c.stop(0, c.someBroker()) },
		func() { try(controller.SetBalancing{On: c.r.IntN(4) > 0}) },
		func() { try(controller.CancelReassignments{}) },
		func() { try(controller.DeleteTopics{Topics: []controller.TopicRef{{ID: c.someTopic().ID}}}) },
		func() {
			try(controller.UndeleteTopic{ID: c.someTopic().ID, Name: fmt.Sprint("back", c.image.Offset())})
		},
		func() { c.disks[c.someBroker()].foreign = c.r.Int64N(400 * mib) },
		func() { c.disks[c.someBroker()].silent = c.r.IntN(3) == 0 },
		func() {
			t, move := c.someTopic(), controller.Reassignment{}
			for _, n := range c.r.Perm(len(c.disks))[:t.Partitions[0].TargetReplicas] {
				move.Topic, move.Replicas = t.Name, append(move.Replicas, kafka.BrokerID(n+1))
			}
			try(controller.AlterReassignments{Reassignments: []controller.Reassignment{move}})
		},
	}
}

// growth adds brokers to a cluster whose partitions are small relative to a broker's load, balances it, and checks
// the result.
func (c *cluster) growth() {
	racks := [][]string{{"", "", ""}, {"a", "b", "c"}, {"a", "b", "c", "d"}}[c.r.IntN(3)]
	for range 1 + c.r.IntN(2) {
		c.add(ample, racks...)
	}
	for topics := 1 + c.r.IntN(4); c.image.TopicCount() < topics; {
		size := (1 + c.r.Int64N(4)) * mib
		c.create(controller.NewTopic{Partitions: 160 / topics, ReplicationFactor: 3}, func() int64 { return size + c.r.Int64N(size) })
	}
	before := len(c.disks)
	groups := map[string]ids{}
	for _, rack := range racks {
		c.add(ample, slices.Repeat([]string{rack}, map[bool]int{true: c.r.IntN(3), false: 1}[len(racks) == 3])...)
	}
	for _, b := range c.image.Hosts() {
		tied := map[bool]string{true: b.Rack}[len(racks) == 3] // with three racks, each rack has one replica of every partition
		groups[tied] = append(groups[tied], b.ID)
	}
	c.balance()
	for _, group := range groups {
		c.checkEven(group)
	}
	for t := range c.image.EachTopic() {
		old := 0
		for _, p := range t.Partitions {
			old += len(having(p.Replicas, func(id kafka.BrokerID) bool { return int(id) <= before }))
		}
		if off := float64(old)/float64(3*len(t.Partitions)) - float64(before)/float64(len(c.disks)); off < -0.3 {
			failf("the first %d of %d brokers have %d replicas of the %d partitions of %s", before, len(c.disks), old,
				len(t.Partitions), t.Name)
		}
	}
	var needed int64
	for at, bytes := range c.held {
		if int(at.Broker) > before {
			needed += bytes
		}
	}
	if c.copied > needed+needed/5 && len(c.disks) > before {
		failf("%d MiB were copied to give the new brokers %d", c.copied/mib, needed/mib)
	}
	c.do(controller.SetBalancing{On: true})
	if plan := c.plan(); !plan.IsBalanced() {
		failf("the next balance has %d moves", len(plan.Moves))
	}
}

// explore runs `life` on one cluster per seed, and returns the first invariant violation, or "".
func explore(seeds uint64, life func(*cluster), m mutant, seen map[string]int) string {
	for seed := range seeds {
		c := newCluster(seed)
		c.mutant, c.seen = m, seen
		if found := catch(func() { life(c) }); found != "" {
			return fmt.Sprintf("seed %d: %.2000s", seed, found)
		}
	}
	return ""
}

func TestProperty_EveryStepKeepsTheRulesAndPlansEnd(t *testing.T) {
	seen := map[string]int{}
	if found := explore(sizetest.Pick[uint64](150, 5000), (*cluster).storm, mutant{}, seen); found != "" {
		t.Fatal(found)
	}
	t.Log(seen)
	if want := int(reassignment.TooFewCopies) + int(meta.ReassignBalance) + 2; len(seen) < want {
		t.Errorf("not every obstacle, cause, cancel and resumption has occurred: %v", seen)
	}
}

func TestProperty_ABalanceEndsEven(t *testing.T) {
	if found := explore(sizetest.Pick[uint64](15, 1000), (*cluster).growth, mutant{}, map[string]int{}); found != "" {
		t.Fatal(found)
	}
}

// The cluster grows from three brokers to six and shrinks back, with so few partitions that a single replica
// affects the balance.
func TestBalance_ThreeBrokersBecomeSixAndThree(t *testing.T) {
	for partitions := 12; partitions <= 48; partitions++ {
		for seed := range sizetest.Pick[uint64](2, 40) {
			c, racks := newCluster(seed), [][]string{{"", "", ""}, {"a", "b", "c"}}[seed%2]
			found := catch(func() {
				c.add(ample, racks...)
				c.create(controller.NewTopic{Partitions: partitions, ReplicationFactor: 3},
					func() int64 { return 100*mib + c.r.Int64N(mib) })
				c.add(ample, racks...)
				c.balance()
				c.checkEven(ids{1, 2, 3, 4, 5, 6})
				c.mark(meta.Leaving, 1, 3, 5)
				if c.settle(); c.image.LoadOf(2).Replicas+c.image.LoadOf(4).Replicas+c.image.LoadOf(6).Replicas != 3*partitions {
					failf("the brokers are not empty")
				}
			})
			if found != "" {
				t.Errorf("%d partitions, seed %d: %s", partitions, seed, found)
			}
		}
	}
}

// mutant is a deliberate bug in the planner's input, in the choice of reassignments to start, or in the controller.
type mutant struct {
	input  func(*reassignment.Input)
	next   func(plan *reassignment.Plan, next []reassignment.Move) []reassignment.Move
	decide func(*meta.Image, controller.Inputs, controller.Command) ([]meta.Record, controller.Reply, error)
	grows  bool // the bug shows only when a grown cluster is balanced
}

// seeing returns an input mutation that rewrites each record of the planner's metadata image with `edit`.
func seeing(edit func(meta.Record) meta.Record) func(*reassignment.Input) {
	return func(in *reassignment.Input) {
		records := in.Image.Records()
		for n, r := range records {
			records[n] = edit(r)
		}
		in.Image, _, _ = meta.Empty().Apply(in.Image.Offset(), records)
	}
}

func eachDisk(edit func(*reassignment.Disk)) func(*reassignment.Input) {
	return func(in *reassignment.Input) {
		for _, d := range in.Disks {
			edit(d)
		}
	}
}

var mutants = map[string]mutant{
	"every disk is empty": {input: eachDisk(func(d *reassignment.Disk) { d.Free = d.Total })},
	"disks fill to 90 %":  {input: func(in *reassignment.Input) { in.Settings.MoveFill = 90 }},
	"disks fill to 50 %":  {input: func(in *reassignment.Input) { in.Settings.MoveFill = 50 }},
	"dead at once":        {input: func(in *reassignment.Input) { in.Settings.ReplaceAfter = 0 }},
	"never dead":          {input: func(in *reassignment.Input) { in.Down = nil }},
	"a balance forgets":   {input: func(in *reassignment.Input) { in.Arrived = nil }},
	"there are no racks": {input: seeing(func(r meta.Record) meta.Record {
		if b, is := r.(*meta.Broker); is {
			nowhere := *b
			nowhere.Rack, r = "", &nowhere
		}
		return r
	})},
	"all moves at once": {next: func(plan *reassignment.Plan, _ []reassignment.Move) []reassignment.Move { return plan.Moves }},
	"a dead broker stays": {next: func(_ *reassignment.Plan, next []reassignment.Move) []reassignment.Move {
		for _, m := range next {
			if m.Cause == meta.ReassignReplace && m.To != nil {
				copy(m.To, m.Partition.Target())
			}
		}
		return next
	}},
	"a move ends early":  {decide: faulty.CompleteEarly},
	"bytes do not count": {grows: true, input: eachDisk(func(d *reassignment.Disk) { d.Topics = nil })},
	"leaders never change": {grows: true, next: func(_ *reassignment.Plan, next []reassignment.Move) []reassignment.Move {
		return slices.DeleteFunc(next, func(m reassignment.Move) bool { return len(m.NewReplicas()) == 0 })
	}},
}

func TestProperty_MutantsAreRefuted(t *testing.T) {
	sizetest.Slow(t)
	sizetest.SkipSweep(t)
	for name, m := range mutants {
		life := (*cluster).storm
		if m.grows {
			life = (*cluster).growth
		}
		found := explore(2000, life, m, map[string]int{})
		if found == "" {
			t.Errorf("mutant %q has survived", name)
		}
		t.Logf("%s: %.120s", name, found)
	}
}
