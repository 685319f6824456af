package risk_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

type ids = []kafka.BrokerID

// cluster returns a cluster with a broker for each "HOST" or "HOST/RACK". The first three are voters, or only the
// first if there are fewer than three.
func cluster(places ...string) (c risk.Cluster) {
	for i, place := range places {
		host, rack, _ := strings.Cut(place, "/")
		c.Members = append(c.Members, risk.Member{ID: kafka.BrokerID(i + 1), Host: host, Rack: rack,
			Votes: i == 0 || i < 3 && len(places) >= 3})
	}
	return c
}

// with adds the topic t, with default settings and all replicas in sync, and then applies `changes`.
func with(c risk.Cluster, replicas ids, changes ...func(*risk.Cluster, *risk.Topic, *risk.Partition)) risk.Cluster {
	t := risk.Topic{Name: "t", Durability: "fsync", AcksPolicy: "upgrade", RetentionMs: -1, RetentionBytes: -1,
		Partitions: []risk.Partition{{Leader: replicas[0], Replicas: replicas, ISR: replicas, MinISR: len(replicas)/2 + 1}}}
	for _, change := range changes {
		change(&c, &t, &t.Partitions[0])
	}
	c.Topics = append(c.Topics, t)
	return c
}

func three(change func(*risk.Cluster, *risk.Topic, *risk.Partition)) risk.Cluster {
	return with(cluster("a", "b", "c"), ids{1, 2, 3}, change)
}

func TestAssess_DefaultsOnThreeHostsAreSafe(t *testing.T) {
	for _, c := range []risk.Cluster{cluster("a", "b", "c"), cluster("a/1", "b/2", "c/3")} {
		r := risk.Assess(with(c, ids{2, 3, 1}))
		if r.Level != finding.Safe || len(r.Summary())+len(r.Unknown) > 0 || r.ToLoss != 3 || r.ToStop != 2 {
			t.Errorf("%+v", r)
		}
		const want = "[brokers 1, 2 and 3 lose their disks " +
			"any 2 of brokers 1, 2 and 3 lose their disks while no other replica is in sync] " +
			"[any 2 of brokers 1, 2 and 3 stop]"
		if got := fmt.Sprint(r.Topics[0].Loses, r.Topics[0].Stops); got != want {
			t.Errorf("got %s", got)
		}
	}
}

func TestAssess_TwoSitesWithALoweredMinISRAreToldToRaiseIt(t *testing.T) {
	r := risk.Assess(with(cluster("a/x", "b/y", "c/w", "d/x", "e/y"), ids{1, 2, 4, 5},
		func(c *risk.Cluster, _ *risk.Topic, p *risk.Partition) {
			c.Members[2].OnlyController, p.MinISR = true, 2
		}))
	want := []string{"holdfast topic alter t --set min.insync.replicas=3"}
	if got := r.Topics[0].Findings; len(got) != 1 || got[0].Severity != finding.CanLose || !slices.Equal(got[0].Commands, want) {
		t.Errorf("findings = %+v, want a loss that %v prevents", got, want)
	}
}

func TestAssess_NamesCauseAndFix(t *testing.T) {
	const week = 7 * 24 * 3600 * 1000
	for want, c := range map[string]risk.Cluster{
		"can lose few-copies: acknowledged records are lost if broker 2 is lost: holdfast topic alter t -r 3": with(
			cluster("a", "b", "c"), ids{2}),
		"can stop few-copies: writes stop if broker 1 or 2 goes down: holdfast topic alter t -r 3": with(
			cluster("a", "b", "c"), ids{1, 2}),
		"can lose few-copies: acknowledged records are lost if broker 1 is lost: start 2 more brokers": with(cluster("a"), ids{1}),
		"can lose low-min-isr: acknowledged records are lost if broker 1, 2 or 3 is lost while no replica elsewhere is in sync: " +
			"holdfast topic alter t --set min.insync.replicas=2": three(
			func(_ *risk.Cluster, _ *risk.Topic, p *risk.Partition) { p.MinISR = 1 }),
		"can stop high-min-isr": three(func(_ *risk.Cluster, _ *risk.Topic, p *risk.Partition) { p.MinISR = 3 }),
		"can lose same-host: acknowledged records are lost if host a is lost while no replica elsewhere is in sync: " +
			"holdfast topic move t -p 0 --to 1,2,3": with(cluster("a", "b", "c", "a"), ids{1, 4, 2}),
		"can lose same-host: acknowledged records are lost if host a is lost: for records": with(cluster("a", "a", "a"), ids{1, 2, 3}),
		"can lose same-rack: acknowledged records are lost if rack x is lost: holdfast topic move t -p 0 --to 1,2,3": with(
			cluster("a/x", "b/y", "c/z", "d/x", "e/x"), ids{1, 4, 5}),
		"can stop voters-together: writes stop if host a goes down: holdfast cluster controllers --set 1,3,4": with(
			cluster("a", "a", "b", "c"), ids{1, 3, 4}),
		"can stop out-of-sync: writes stop if broker 1 or 2 goes down: stop no broker": three(
			func(_ *risk.Cluster, _ *risk.Topic, p *risk.Partition) { p.ISR = ids{1, 2} }),
		"can stop out-of-sync: writes stop if broker 1 or 2 goes down: keep the data directory of broker 3": three(
			func(_ *risk.Cluster, _ *risk.Topic, p *risk.Partition) { p.ISR, p.Diverged = ids{1, 2}, ids{3} }),
		"can lose temporary-directories": three(func(c *risk.Cluster, _ *risk.Topic, _ *risk.Partition) {
			c.Members[0].Temporary, c.Members[1].Temporary, c.Members[2].Temporary = true, true, true
		}),
		"stopped voters-down": three(func(c *risk.Cluster, _ *risk.Topic, _ *risk.Partition) { c.NoController = true }),
		"can lose page-cache": three(func(_ *risk.Cluster, t *risk.Topic, _ *risk.Partition) { t.Durability = "page-cache" }),
		"can lose weak-acks":  three(func(_ *risk.Cluster, t *risk.Topic, _ *risk.Partition) { t.AcksPolicy = "warn" }),
		"warning no-acks": three(func(_ *risk.Cluster, t *risk.Topic, _ *risk.Partition) {
			t.Writers = []risk.WeakAcksProducer{{Acks: 1}, {}}
		}),
		"keep more until then holdfast topic alter t --set retention.ms=20d": three(
			func(_ *risk.Cluster, t *risk.Topic, _ *risk.Partition) {
				t.RetentionMs, t.Readers = week,
					[]risk.GroupPosition{{Group: "g", Committed: 4, FirstRecent: 5, End: 9, Oldest: 240 * time.Hour}}
			}),
		"keep more until then holdfast topic alter t --set retention.bytes=2000": three(
			func(_ *risk.Cluster, t *risk.Topic, _ *risk.Partition) {
				t.RetentionBytes, t.Readers = 1000, []risk.GroupPosition{{Group: "g", Committed: 1, End: 100, Bytes: 900}}
			}),
		`holdfast group describe $'g\n;'`: three(func(_ *risk.Cluster, t *risk.Topic, _ *risk.Partition) {
			t.Readers = []risk.GroupPosition{{Group: "g\n;", Committed: 1, Start: 3, FirstRecent: 3, End: 9}}
		}),
	} {
		r := risk.Assess(c)
		found := r.Summary()
		if len(found) != 1 {
			t.Errorf("want %s\n got %+v", want, found)
			continue
		}
		f := found[0]
		got := fmt.Sprintf("%s %s: %s: %s", f.Severity, f.Kind, f.Text, strings.TrimSpace(f.Fix+" "+strings.Join(f.Commands, "; ")))
		if !strings.Contains(got, want) || r.Level != f.Severity || r.Topics[0].Level != f.Severity || strings.Contains(got, "\n") {
			t.Errorf("want %s\n got %s, and the cluster is %s", want, got, r.Level)
		}
	}
}

func TestAssess_WhatIsNotKnownIsNotSafe(t *testing.T) {
	for name, change := range map[string]func(*risk.Cluster, *risk.Topic, *risk.Partition){
		"durability": func(_ *risk.Cluster, t *risk.Topic, _ *risk.Partition) { t.Durability = "" },
		"policy":     func(_ *risk.Cluster, t *risk.Topic, _ *risk.Partition) { t.AcksPolicy = "of a newer version" },
		"min ISR":    func(_ *risk.Cluster, _ *risk.Topic, p *risk.Partition) { p.MinISR = 0 },
		"partitions": func(_ *risk.Cluster, t *risk.Topic, _ *risk.Partition) { t.Partitions = nil },
		"host":       func(c *risk.Cluster, _ *risk.Topic, _ *risk.Partition) { c.Members[1].Host = "" },
		"rack":       func(c *risk.Cluster, _ *risk.Topic, _ *risk.Partition) { c.Members[1].Rack = "x" },
		"broker": func(c *risk.Cluster, _ *risk.Topic, _ *risk.Partition) {
			c.Members[1].Unreliable = "it does not answer"
		},
		"answer": func(c *risk.Cluster, _ *risk.Topic, _ *risk.Partition) { c.Unknown = []string{"no answer"} },
		"voters": func(c *risk.Cluster, _ *risk.Topic, _ *risk.Partition) {
			c.Members[0].Votes, c.Members[1].Votes, c.Members[2].Votes = false, false, false
		},
	} {
		r := risk.Assess(three(change))
		topic := r.Topics[0]
		if r.Level != finding.Unknown || topic.Level != finding.Unknown || len(r.Unknown)+len(topic.Unknown) == 0 ||
			r.ToLoss != risk.NotKnown || r.ToStop != risk.NotKnown || topic.Margin != r.Margin {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestAssess_TheDiskOfABrokerThatIsDownDoesNotCount(t *testing.T) {
	r := risk.Assess(three(func(c *risk.Cluster, _ *risk.Topic, p *risk.Partition) {
		c.Members[1].Down, p.ISR, p.ELR = true, ids{1}, ids{2}
	}))
	if r.Level != finding.Stopped || r.ToLoss != 1 || r.ToStop != 0 || r.Topics[0].Loses[0].String() != "brokers 1 and 2 lose their disks" {
		t.Errorf("%+v", r)
	}
}

func findings(c risk.Cluster) []risk.SharedFinding {
	r := risk.Assess(c)
	return r.Summary()
}

// obey updates c as if the suggested holdfast command line had been run.
func obey(t *testing.T, c *risk.Cluster, line string) {
	words := strings.Fields(line)
	numbers := func(text string) (list ids) {
		for word := range strings.SplitSeq(text, ",") {
			n, err := strconv.Atoi(word)
			if err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			list = append(list, kafka.BrokerID(n))
		}
		return list
	}
	topic, last := &c.Topics[0], words[len(words)-1]
	p := &topic.Partitions[0]
	assign := func(to ids) {
		if p.Leader, p.Replicas, p.ISR = to[0], to, to; !topic.MinISRSet {
			p.MinISR = len(to)/2 + 1
		}
	}
	key, value, _ := strings.Cut(last, "=")
	switch {
	case words[2] == "health":
	case words[2] == "controllers":
		for i, m := range c.Members {
			c.Members[i].Votes = slices.Contains(numbers(last), m.ID)
		}
	case words[2] == "move":
		assign(numbers(last))
	case words[4] == "-r":
		more := slices.DeleteFunc(ids{1, 2, 3}, func(id kafka.BrokerID) bool { return slices.Contains(p.Replicas, id) })
		assign(slices.Concat(p.Replicas, more)[:3])
	case key == "min.insync.replicas":
		topic.MinISRSet, p.MinISR = true, int(numbers(value)[0])
	case key == "durability":
		topic.Durability = value
	case key == "acks.policy":
		topic.AcksPolicy = value
	default:
		t.Fatalf("no such command: %s", line)
	}
}

// A finding's suggested commands resolve it. With three racks available, following all suggestions leads to a safe
// topic.
func TestAssess_CommandsFix(t *testing.T) {
	for seed := range uint64(sizetest.Pick(500, 50_000)) {
		dice := rand.New(rand.NewPCG(seed, 1))
		places := []string{"a/x", "b/y", "c/z"}
		for range dice.IntN(4) {
			places = append(places, []string{"a/x", "b/y", "d/x", "e/z"}[dice.IntN(4)])
		}
		dice.Shuffle(len(places), func(i, j int) { places[i], places[j] = places[j], places[i] })
		var replicas ids
		for _, i := range dice.Perm(len(places))[:1+dice.IntN(3)] {
			replicas = append(replicas, kafka.BrokerID(i+1))
		}
		c := with(cluster(places...), replicas, func(_ *risk.Cluster, t *risk.Topic, p *risk.Partition) {
			t.Durability, t.AcksPolicy = []string{"fsync", "page-cache"}[dice.IntN(2)], []string{"upgrade", "allow"}[dice.IntN(2)]
			if t.MinISRSet = dice.IntN(2) == 0; t.MinISRSet {
				p.MinISR = 1 + dice.IntN(len(replicas))
			}
		})
		for step := 0; risk.Assess(c).Level != finding.Safe; step++ {
			found := findings(c)
			f := found[dice.IntN(len(found))]
			for _, line := range f.Commands {
				obey(t, &c, line)
			}
			stays := slices.ContainsFunc(findings(c), func(g risk.SharedFinding) bool { return g.Kind == f.Kind })
			if len(f.Commands) > 0 && stays || step == 100 {
				t.Fatalf("seed %d, step %d: %+v is not fixed in %+v", seed, step, f, c)
			}
		}
	}
}

func manyTopics(count int) risk.Cluster {
	c := cluster("a", "b", "c", "d", "e", "a")
	for i := range count {
		at := func(n int) kafka.BrokerID { return kafka.BrokerID((i+n)%6 + 1) }
		c = with(c, ids{at(0), at(1), at(2)}, func(_ *risk.Cluster, t *risk.Topic, _ *risk.Partition) { t.Name = fmt.Sprint("t", i) })
	}
	return c
}

func TestAssess_WorkGrowsWithTheTopics(t *testing.T) {
	allocations := func(topics int) float64 {
		c := manyTopics(topics)
		return testing.AllocsPerRun(1, func() {
			r := risk.Assess(c)
			if found := r.Summary(); len(found) != 1 || len(found[0].Topics) != topics/3 {
				t.Errorf("%d findings", len(found))
			}
		})
	}
	if few, many := allocations(300), allocations(3000); many > 11*few {
		t.Errorf("%v allocations for 300 topics, %v for 3,000", few, many)
	}
}

func BenchmarkAssess_TenThousandTopics(b *testing.B) {
	c := manyTopics(10_000)
	for b.Loop() {
		risk.Assess(c)
	}
}

func TestHostOf(t *testing.T) {
	for address, want := range map[string]string{"A.example.:9092": "a.example", "127.0.0.2:1": risk.Localhost, "[::1]:1": risk.Localhost,
		"localhost:1": risk.Localhost, "[fd00::1]:1": "fd00::1", "": ""} {
		if got := risk.HostOf(address); got != want {
			t.Errorf("%q: got %q, want %q", address, got, want)
		}
	}
}

func TestTopicReport_OneEventIsWhyItCanLose(t *testing.T) {
	for _, x := range []struct {
		c    risk.Cluster
		want string
	}{
		{with(cluster("a", "b", "c"), ids{1, 2, 3}), ""},
		{with(cluster("a", "a", "a"), ids{1}), ""},
		{three(func(_ *risk.Cluster, t *risk.Topic, _ *risk.Partition) { t.Durability = "page-cache" }), ""},
		{with(cluster("a", "a", "a"), ids{1, 2, 3}), "host a is lost"},
		{with(cluster("a/x", "b/y", "c/z", "d/x", "e/x"), ids{1, 4, 5}), "rack x is lost"},
		{three(func(_ *risk.Cluster, _ *risk.Topic, p *risk.Partition) { p.MinISR = 1 }),
			"broker 1, 2 or 3 is lost while no replica elsewhere is in sync"},
		{three(func(c *risk.Cluster, _ *risk.Topic, _ *risk.Partition) {
			c.Members[0].Temporary, c.Members[1].Temporary, c.Members[2].Temporary = true, true, true
		}), "the machines boot together"},
	} {
		if topic := risk.Assess(x.c).Topics[0]; topic.OneEvent() != x.want {
			t.Errorf("got %q, want %q: %+v", topic.OneEvent(), x.want, topic)
		}
	}
}
