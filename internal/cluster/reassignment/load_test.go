package reassignment_test

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

// spec describes a partition to create.
type spec struct {
	replicas ids
	size     int64
	rate     reassignment.Rate
}

// load creates one topic with these partitions, and sets their traffic.
func (c *cluster) load(specs ...spec) *meta.Topic {
	t, name := controller.NewTopic{Partitions: controller.Default, ReplicationFactor: controller.Default}, fmt.Sprint("t", c.image.Offset())
	for n, s := range specs {
		t.Assignments = append(t.Assignments, controller.Assignment{Partition: kafka.PartitionIndex(n), Brokers: s.replicas})
	}
	n := -1
	c.create(t, func() int64 { n++; return specs[n].size })
	if c.traffic == nil {
		c.traffic = reassignment.Traffic{}
	}
	for n, p := range c.image.TopicByName(name).Partitions {
		c.traffic[idOf(p)] = specs[n].rate
	}
	return c.image.TopicByName(name)
}

func alike(n int, size, in int64, replicas ...kafka.BrokerID) []spec {
	return slices.Repeat([]spec{{replicas, size, reassignment.Rate{In: in}}}, n)
}

func (c *cluster) set(t *meta.Topic, key, value string) {
	c.do(controller.AlterConfigs{Resources: []controller.ResourceChange{{Resource: meta.TopicResource(t.Name),
		Changes: []controller.ConfigChange{{Key: key, Op: controller.ConfigSet, Value: &value}}}}})
}

// measure returns each broker's writes, the traffic of its leaders, and its disk usage in percent.
func (c *cluster) measure() (writes, led, disks []float64) {
	writes, led = make([]float64, len(c.disks)), make([]float64, len(c.disks))
	for _, p := range c.partitions() {
		rate := c.traffic[idOf(p)]
		led[p.Leader-1] += float64(rate.In + rate.Out)
		for _, id := range p.Replicas {
			writes[id-1] += float64(rate.In)
		}
	}
	for id := range kafka.BrokerID(len(c.disks)) {
		disks = append(disks, c.fill(id+1, 0))
	}
	return writes, led, disks
}

// peak returns the highest value divided by the mean.
func peak(values []float64) float64 {
	var sum float64
	for _, v := range values {
		sum += v
	}
	return slices.Max(values) * float64(len(values)) / sum
}

func (c *cluster) checkLoad() {
	writes, led, disks := c.measure()
	if peak(writes) > 1.15 || slices.Max(disks)-slices.Min(disks) > 10 {
		failf("the writes are %.0f (%.2f), and the disks %.0f", writes, peak(writes), disks)
	}
	if peak(led) > 1.15 {
		failf("the leaders' traffic is %.0f (%.2f)", led, peak(led))
	}
}

func (c *cluster) checkSecondBalance() {
	c.do(controller.SetBalancing{On: true})
	if plan := c.plan(); !plan.IsBalanced() {
		failf("a second balance moves %+v", plan.Status().Planned)
	}
	c.do(controller.SetBalancing{})
}

// evenLayout adds brokers with unequal disks, and returns partitions that load them evenly. Broker n is in column
// n % 3, which is its rack if there are racks.
func (c *cluster) evenLayout() (specs []spec) {
	racks, rows := [][]string{{"", "", ""}, {"a", "b", "c"}}[c.r.IntN(2)], 2+c.r.IntN(3)
	for range rows {
		c.add((1+c.r.Int64N(3))*10_000*mib, racks...)
	}
	used := map[kafka.BrokerID]int64{}
	add := func(s spec) {
		for _, id := range s.replicas {
			used[id] += s.size
		}
		specs = append(specs, s)
	}
	for range 4 + c.r.IntN(8) { // Each round gives every broker the same traffic. The rates span two orders of magnitude.
		in := int64(10_000 * math.Pow(100, c.r.Float64()))
		rate, size, b, d := reassignment.Rate{In: in, Out: in * c.r.Int64N(4)}, (1+c.r.Int64N(100))*mib, c.r.Perm(rows), c.r.Perm(rows)
		for row := range rows {
			x, y, z := kafka.BrokerID(3*row+1), kafka.BrokerID(3*b[row]+2), kafka.BrokerID(3*d[row]+3)
			for _, replicas := range []ids{{x, y, z}, {y, z, x}, {z, x, y}} {
				add(spec{replicas, size, rate})
			}
		}
	}
	byFill := func(a, b kafka.BrokerID) int {
		return cmp.Compare(used[a]*1000/c.disks[a].total, used[b]*1000/c.disks[b].total)
	}
	for { // Idle partitions fill the disks to 40 %.
		var replicas ids
		for column := range kafka.BrokerID(3) {
			inColumn := having(slices.Sorted(maps.Keys(c.disks)), func(id kafka.BrokerID) bool { return id%3 == column })
			replicas = append(replicas, slices.MinFunc(inColumn, byFill))
		}
		if used[replicas[0]] > c.disks[replicas[0]].total/100*40 {
			return specs
		}
		add(spec{replicas: replicas, size: (100 + c.r.Int64N(300)) * mib})
	}
}

// disturb piles replicas and leaders onto the brokers with low ids, up to 75 % of their disks.
func (c *cluster) disturb(specs []spec) {
	used, odds := map[kafka.BrokerID]int64{}, 1+c.r.IntN(4)
	for _, s := range specs {
		for _, id := range s.replicas {
			used[id] += s.size
		}
	}
	for _, s := range specs {
		for n, from := range s.replicas {
			to := from - 3*kafka.BrokerID(c.r.IntN(int(from+2)/3))
			if c.r.IntN(odds) == 0 && used[to]+s.size < c.disks[to].total/100*75 {
				s.replicas[n], used[from], used[to] = to, used[from]-s.size, used[to]+s.size
			}
		}
		if c.r.IntN(odds) == 0 {
			slices.Sort(s.replicas)
		}
	}
}

func (c *cluster) skewed() {
	specs := c.evenLayout()
	c.disturb(specs)
	for part := range slices.Chunk(specs, 24) {
		c.load(part...)
	}
	c.balance()
	c.checkLoad()
	c.checkSecondBalance()
}

func TestProperty_ABalanceEvensOutSkewedLoadAndUnequalDisks(t *testing.T) {
	for seed := range sizetest.Pick[uint64](25, 1000) {
		if found := catch(newCluster(seed).skewed); found != "" {
			t.Errorf("seed %d: %s", seed, found)
		}
	}
}

// In these clusters, a few partitions carry nearly all traffic, so only a trial with its repair finds an even layout.
func TestBalance_EvensOutFewLargePartitions(t *testing.T) {
	for _, seed := range []uint64{136, 236, 617, 647} {
		if found := catch(newCluster(seed).skewed); found != "" {
			t.Errorf("seed %d: %s", seed, found)
		}
	}
}

func TestProperty_EveryStepKeepsTheRulesWithTraffic(t *testing.T) {
	busy := mutant{input: func(in *reassignment.Input) {
		in.Traffic = reassignment.Traffic{}
		for t := range in.Image.EachTopic() {
			for _, p := range t.Partitions {
				in.Traffic[idOf(p)] = reassignment.Rate{In: 1000 << ((int(t.ID[1]) + int(p.Index)) % 10), Out: int64(t.ID[2]) * 100}
			}
		}
	}}
	if found := explore(sizetest.Pick[uint64](60, 2000), (*cluster).storm, busy, map[string]int{}); found != "" {
		t.Fatal(found)
	}
}

func TestBalance_FillsDisksToTheSamePercentage(t *testing.T) {
	for _, in := range []int64{0, 100_000} {
		scenario(t, "aaa", func(c *cluster) {
			c.load(alike(15, 10*mib, in, 1, 2, 3)...)
			c.add(3000*mib, "a", "a")
			c.balance()
			if _, _, disks := c.measure(); slices.Max(disks)-slices.Min(disks) > 2 {
				failf("with a rate of %d, the disks are at %.1f", in, disks)
			}
			c.checkSecondBalance()
		})
	}
}

func TestBalance_SpreadsEachTopicWithoutFigures(t *testing.T) {
	scenario(t, "aaa", func(c *cluster) {
		c.place(12, 4*mib, 1, 2, 3)
		c.place(10, mib/4, 1, 2, 3)
		c.add(1000*mib, "a", "a")
		c.balance()
		for _, x := range c.image.Topics() {
			leads, has := make([]int, 5), make([]int, 5)
			for _, p := range x.Partitions {
				leads[p.Leader-1]++
				for _, id := range p.Replicas {
					has[id-1]++
				}
			}
			if slices.Max(leads)-slices.Min(leads) > 1 || slices.Max(has)-slices.Min(has) > 1 {
				failf("%s has the leaders %v and the replicas %v", x.Name, leads, has)
			}
		}
		c.checkSecondBalance()
	})
}

func TestBalance_ChangesLeadersInsteadOfCopying(t *testing.T) {
	scenario(t, "aaaa", func(c *cluster) {
		c.load(slices.Concat(alike(10, mib, mib, 1, 2), alike(10, mib, mib, 3, 4))...)
		c.do(controller.SetBalancing{On: true})
		if b := c.plan().Status().Brokers[0]; b.Now.LeaderIn != 10*mib || b.After.LeaderIn != 5*mib || b.After.WriteRate != 10*mib {
			failf("the plan shows %+v", b)
		}
		if c.settle(); c.copied > 0 {
			failf("%d bytes were copied", c.copied)
		}
		c.checkLoad()
	})
}

func TestBalance_PrefersMuchTrafficAndFewBytes(t *testing.T) {
	scenario(t, "aa", func(c *cluster) {
		c.load(slices.Concat(alike(4, 50*mib, mib, 1), alike(4, mib/4, mib, 1), alike(8, 25*mib, 0, 2))...)
		if c.balance(); c.copied > 30*mib {
			failf("%d MiB were copied", c.copied/mib)
		}
		c.checkLoad()
	})
}

func TestBalance_NamesAHotPartitionAndLeavesIt(t *testing.T) {
	scenario(t, "aaaa", func(c *cluster) {
		hot := c.load(alike(1, mib, 50*mib, 1)...)
		c.load(alike(12, mib, mib, 1)...)
		c.balance()
		s := c.plan().Status()
		if writes, _, _ := c.measure(); writes[0] != float64(50*mib) || slices.Max(writes[1:]) != float64(4*mib) ||
			len(s.Hot) != 1 || s.Hot[0].Topic != hot.Name {
			failf("the writes are %.0f, and hot are %+v", writes, s.Hot)
		}
		c.checkSecondBalance()
	})
}

func TestBalance_SeparatesTwoHotPartitions(t *testing.T) {
	scenario(t, "aaaa", func(c *cluster) {
		c.load(slices.Concat(alike(2, mib, 50*mib, 1), alike(4, mib, mib, 2))...)
		c.balance()
		if writes, _, _ := c.measure(); slices.Max(writes) > float64(50*mib) {
			failf("the writes are %.0f", writes)
		}
	})
}

func TestDrainAndReplacement_UseTheTraffic(t *testing.T) {
	for _, leave := range []func(*cluster){func(c *cluster) { c.mark(meta.Draining, 4) }, func(c *cluster) { c.stop(time.Hour, 4) }} {
		scenario(t, "aaaa", func(c *cluster) {
			c.load(slices.Concat(alike(1, 2*mib, 0, 3), alike(4, mib/16, mib, 2))...)
			c.load(alike(4, mib/16, mib, 1, 4)...)
			leave(c)
			if c.expect("[3] [2] [2] [2] [2] [1 3] [1 3] [1 3] [1 3]"); c.copied == 0 {
				failf("nothing was copied")
			}
		})
	}
}

func TestLeaderRacks_ABalanceAndADrainKeepThem(t *testing.T) {
	for _, in := range []int64{0, mib} {
		scenario(t, "abcabc", func(c *cluster) {
			near := c.load(slices.Concat(alike(6, mib, in, 1, 2), alike(6, mib, in, 1, 3))...)
			c.load(alike(24, mib, in, 1, 2, 3)...)
			c.set(near, config.LeaderRacksKey, "b")
			wantLeaders := func(want map[kafka.BrokerID]int) {
				for _, p := range c.image.TopicByID(near.ID).Partitions {
					if want[p.Replicas[0]]--; want[p.Replicas[0]] < 0 {
						failf("with a rate of %d, too many prefer the leader of %s", in, p)
					}
				}
			}
			c.balance()
			wantLeaders(map[kafka.BrokerID]int{2: 7, 5: 7})
			c.checkSecondBalance()
			c.mark(meta.Draining, 2)
			c.settle()
			wantLeaders(map[kafka.BrokerID]int{5: 12})
		})
	}
}

func TestLeaderRacks_DoNotKeepADiskFull(t *testing.T) {
	scenario(t, "ab", func(c *cluster) {
		c.set(c.load(alike(9, 100*mib, 0, 1)...), config.LeaderRacksKey, "a")
		c.balance()
		c.checkSecondBalance()
		if c.image.LoadOf(1).Replicas != 8 {
			failf("the disk is at %.0f %%", c.fill(1, 0))
		}
	})
}

func TestPartners_StayFewWhenABalanceUsesTraffic(t *testing.T) {
	c := hundred([]string{"a", "b", "c"}, 10_000)
	c.traffic = reassignment.Traffic{}
	for _, p := range c.partitions() {
		c.traffic[idOf(p)] = reassignment.Rate{In: 1000 << c.r.IntN(6)}
	}
	c.add(ample, "a", "b", "c", "a", "b", "c")
	c.do(controller.SetBalancing{On: true})
	plan := c.plan()
	if _, partners := c.sharing(plan); partners > 30 {
		t.Errorf("a broker has %d partners", partners)
	}
	wantEvenTraffic(t, plan.Status())
}

// wantEvenTraffic checks that the plan leaves every broker's writes within 15 % of its rack's mean, and the traffic
// of its leaders within 15 % of the cluster's mean.
func wantEvenTraffic(t *testing.T, s reassignment.Status) {
	t.Helper()
	writes, led := map[string][]float64{}, []float64{}
	for _, b := range s.Brokers {
		writes[b.Rack], led = append(writes[b.Rack], float64(b.After.WriteRate)), append(led, float64(b.After.LeaderIn+b.After.LeaderOut))
	}
	for _, values := range append(slices.Collect(maps.Values(writes)), led) {
		if peak(values) > 1.15 || slices.Min(values)*peak(values)/slices.Max(values) < 0.85 {
			t.Errorf("the traffic is uneven: %.0f", values)
		}
	}
}
