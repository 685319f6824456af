package cluster_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/ops"
	"holdfast/internal/ops/doctor"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/sizetest"
)

// outages maps each failing broker to the way it fails. A broker that is not in the map keeps running.
type outages map[kafka.BrokerID]risk.Kind

// complete reports whether the outages amount to one of the given failures, or to something worse.
func (all outages) complete(failures []risk.Failure, later bool) bool {
	return slices.ContainsFunc(failures, func(f risk.Failure) bool {
		hit := 0
		for _, id := range f.Of {
			if kind, fails := all[id]; fails && kind >= f.Kind {
				hit++
			}
		}
		return hit >= f.Count && (later || !f.Later)
	})
}

// riskTopic describes a topic with one partition.
type riskTopic struct {
	name             string
	replicas         []int32
	minISR           int
	durability, acks string
}

// riskPlan describes a cluster, and its state at the time the doctor command assesses the risks.
type riskPlan struct {
	brokers int
	// apart is true if an additional member, the first, is the only controller. Otherwise three of the brokers are
	// voters.
	apart  bool
	racks  []string
	topics []riskTopic
	away   []kafka.BrokerID // brokers that are killed one by one before the assessment
}

// drawRiskPlan generates a random plan with three or four brokers, and twelve topics with random replicas and
// settings.
func drawRiskPlan(seed uint64) (p riskPlan) {
	dice := rand.New(rand.NewPCG(seed, 33))
	p.brokers, p.apart = 3+dice.IntN(4)/3, dice.IntN(2) == 0
	ids, racks := p.ids(), 2+dice.IntN(3)
	for range len(ids) + 1 {
		p.racks = append(p.racks, fmt.Sprint("rack", dice.IntN(racks)))
	}
	for i := range 12 {
		x := riskTopic{name: fmt.Sprint("t", i), durability: []string{"fsync", "page-cache"}[dice.IntN(2)],
			acks: []string{"upgrade", "upgrade", "allow"}[dice.IntN(3)]}
		for _, at := range dice.Perm(len(ids))[:1+max(dice.IntN(len(ids)), dice.IntN(len(ids)))] {
			x.replicas = append(x.replicas, int32(ids[at]))
		}
		x.minISR = 1 + dice.IntN(len(x.replicas))
		p.topics = append(p.topics, x)
	}
	away := dice.IntN(2)
	if p.apart {
		away = dice.IntN(3)
	}
	for _, at := range dice.Perm(len(ids))[:away] {
		p.away = append(p.away, ids[at])
	}
	return p
}

// ids returns the ids of the brokers that hold partitions.
func (p riskPlan) ids() (ids []kafka.BrokerID) {
	for i := range p.brokers {
		if ids = append(ids, kafka.BrokerID(i+1)); p.apart {
			ids[i]++
		}
	}
	return ids
}

// everyOutage lists all combinations of broker failures. If the brokers are also the voters, a majority keeps its
// disks, because otherwise only an operator could recover the cluster.
func (p riskPlan) everyOutage() (list []outages) {
	for n := range 1 << (2 * p.brokers) {
		all, disks := outages{}, 0
		for i, id := range p.ids() {
			if digit := n >> (2 * i) & 3; digit > 0 {
				all[id], disks = risk.Kind(digit-1), disks+digit/3
			}
		}
		if p.apart || disks <= 1 {
			list = append(list, all)
		}
	}
	if p.apart {
		list = append(list, outages{1: risk.PowerCut})
	}
	return list
}

// riskTrial is a running cluster into which a test injects failures.
type riskTrial struct {
	*brokertest.Cluster
	plan  riskPlan
	c     *kgo.Client
	acked map[string][]string // acknowledged values, by topic
	sent  int
}

func newRiskTrial(t *testing.T, seed uint64, plan riskPlan) *riskTrial {
	x := &riskTrial{Cluster: brokertest.New(t, brokertest.Options{Brokers: int(slices.Max(plan.ids())), Seed: seed}), plan: plan,
		acked: map[string][]string{}}
	x.AdminListeners = true
	for i, b := range x.Brokers {
		b.Settings = append(b.Settings, brokertest.Setting("broker.rack", plan.racks[i]))
		if plan.apart {
			b.Roles = []string{"controller", "broker"}[min(i, 1)]
		}
	}
	x.StartAll()
	x.c = x.Client()
	q := kmsg.NewPtrCreateTopicsRequest()
	for _, topic := range plan.topics {
		q.Topics = append(q.Topics, kmsg.CreateTopicsRequestTopic{Topic: topic.name, NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: topic.replicas}},
			Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new(fmt.Sprint(topic.minISR))},
				{Name: "durability", Value: &topic.durability}, {Name: "acks.policy", Value: &topic.acks}}})
	}
	for _, r := range brokertest.Request[*kmsg.CreateTopicsResponse](t, x.c, q).Topics {
		if r.ErrorCode != 0 {
			t.Fatalf("create %s: %d", r.Topic, r.ErrorCode)
		}
	}
	for _, topic := range plan.topics {
		x.AwaitISR(x.c, topic.name, 0, len(topic.replicas))
	}
	<-time.After(time.Second) // until the followers have begun to fetch
	return x
}

// offer sends a new record to each running replica until one acknowledges it. It returns the value, and whether it
// was acknowledged.
func (x *riskTrial) offer(topic riskTopic, acks int16) (value string, acked bool) {
	x.sent++
	value = fmt.Sprint("record ", x.sent)
	builder := record.NewBuilder(record.Options{})
	builder.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, []byte(value))
	batch, err := builder.Build(nil)
	if err != nil {
		x.T.Fatal(err)
	}
	q := &kmsg.ProduceRequest{Version: 8, Acks: acks, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{{Topic: topic.name,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
	for _, id := range topic.replicas {
		if b := x.Brokers[id-1]; b.Node != nil && !acked {
			l := x.Dial(b)
			l.Send(q)
			answer, err := l.Receive(q, 20*time.Millisecond)
			l.Close()
			acked = err == nil && answer.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0
		}
	}
	return value, acked
}

// writeAll writes a record to every topic, and remembers the acknowledged values.
func (x *riskTrial) writeAll(acks int16) {
	for _, topic := range x.plan.topics {
		if value, acked := x.offer(topic, acks); acked {
			x.acked[topic.name] = append(x.acked[topic.name], value)
		}
	}
}

// ask returns the doctor command's risk report. It builds the cluster survey itself, because the command's survey
// dials real addresses.
func (x *riskTrial) ask() risk.Report {
	m, err := brokertest.Metadata(x.c)
	if err != nil {
		x.T.Fatal(err)
	}
	var seen healthcheck.Cluster
	for i, b := range x.Brokers {
		seen.Brokers = append(seen.Brokers, healthcheck.Broker{ID: b.ID, Peer: b.Address(), Rack: x.plan.racks[i], Fenced: b.Node == nil,
			OnlyController: b.Roles == "controller"})
	}
	for _, voter := range x.Voters(x.c) {
		b := x.Brokers[voter.ReplicaID-1]
		seen.Controllers = append(seen.Controllers, healthcheck.Controller{ID: b.ID, Up: b.Node != nil})
	}
	for _, topic := range x.plan.topics {
		p := m.Topics[topic.name].Partitions[0]
		seen.Partitions = append(seen.Partitions, healthcheck.Partition{TopicPartition: kafka.TopicPartition{Topic: topic.name},
			Leader: kafka.BrokerID(p.Leader), Replicas: ops.BrokerIDs(p.Replicas), ISR: ops.BrokerIDs(p.ISR), MinISR: topic.minISR})
	}
	return risk.Assess(doctor.Gather(x.T.Context(), x.c, &seen, m))
}

// injectFailures makes brokers fail at the worst moment: just after an acks=all write, and after an acks=1 write
// that no follower has.
func (x *riskTrial) injectFailures(all outages) {
	var hosts []string
	for _, id := range x.plan.ids() {
		hosts = append(hosts, x.Brokers[id-1].Host)
	}
	links := func(do func(one, other string)) {
		for i, one := range hosts {
			for _, other := range hosts[:i] {
				do(one, other)
			}
		}
	}
	x.writeAll(-1)
	links(func(one, other string) { x.World.Network.Partition([]string{one}, []string{other}, true) })
	x.writeAll(1)
	links(x.World.Network.Reset) // drop the data in flight
	for _, b := range x.Brokers {
		kind, fails := all[b.ID]
		if fails && b.Node != nil {
			b.Kill(uint64(100 + b.ID))
		}
		switch kind {
		case risk.Stop:
		case risk.PowerCut:
			b.RestoreDisk(b.Env.Disk.CrashWith(vfs.CrashOptions{Seed: uint64(b.ID), Kind: vfs.CrashDrop}))
		case risk.DiskLoss:
			b.Env = x.World.Host(b.Host, uint64(2000+b.ID))
		}
	}
	links(func(one, other string) { x.World.Network.Partition([]string{one}, []string{other}, false) })
}

// bringBack restarts all stopped brokers. The brokers that went down earliest start first, which is the worst
// order.
func (x *riskTrial) bringBack() {
	var all sync.WaitGroup
	var first, second []*brokertest.Broker
	for _, b := range x.Brokers {
		switch {
		case b.Node != nil:
		case slices.Contains(x.plan.away, b.ID):
			first = append(first, b)
		default:
			second = append(second, b)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	// A voter that starts while another voter is down waits to hear from that voter before it takes part in an
	// election. The remaining brokers stay down until the first group has had time to take over their partitions.
	waits := []time.Duration{2 * electionsEnd, 4 * time.Second}
	for i, turn := range [][]*brokertest.Broker{first, second} {
		for _, b := range turn {
			<-time.After(7 * time.Millisecond) // so that no two brokers' timers fire at the same instant
			all.Go(func() {
				if err := b.Start(ctx); err != nil {
					x.T.Errorf("broker %d does not start: %v", b.ID, err)
				}
			})
		}
		<-time.After(time.Duration(min(1, len(turn))) * waits[i])
	}
	all.Wait()
	<-time.After(3 * time.Second)
}

// lost reports for each topic whether its leader lacks an acknowledged record. If there is no leader, it assumes
// that an operator chooses the best replica.
func (x *riskTrial) lost() map[string]bool {
	m, err := brokertest.Metadata(x.c)
	if err != nil {
		x.T.Fatal(err)
	}
	x.StopAll()
	lost := map[string]bool{}
	for _, topic := range x.plan.topics {
		candidates := topic.replicas
		if leader := m.Topics[topic.name].Partitions[0].Leader; leader > 0 {
			candidates = []int32{leader}
		}
		lost[topic.name] = !slices.ContainsFunc(candidates, func(id int32) bool {
			has := x.Brokers[id-1].Pairs(topic.name + "-0")
			return !slices.ContainsFunc(x.acked[topic.name], func(value string) bool { return !slices.Contains(has, "="+value) })
		})
	}
	return lost
}

// electionsEnd is long enough for a new controller to be elected and to fence the dead brokers.
const electionsEnd = 7 * time.Second

// tryRisk injects the failures, compares the result with the doctor command's prediction, and counts the outcomes
// in `seen`.
func tryRisk(t *testing.T, seed uint64, plan riskPlan, all outages, seen map[string]int) {
	x := newRiskTrial(t, seed, plan)
	defer x.StopAll()
	defer x.c.Close()
	whenWell := x.ask()
	for _, id := range plan.away {
		x.writeAll(-1)
		x.Brokers[id-1].Kill(uint64(id))
		<-time.After(electionsEnd)
	}
	said := x.ask()
	x.injectFailures(all)
	<-time.After(electionsEnd)
	stopped := map[string]bool{}
	for _, topic := range plan.topics {
		_, acked := x.offer(topic, -1)
		stopped[topic.name] = !acked
	}
	x.bringBack()
	lost := x.lost()
	racks := map[string]bool{}
	for id := range all {
		racks[plan.racks[id-1]] = true
	}
	for i, topic := range plan.topics {
		r, isLost, isStopped := said.Topics[i], lost[topic.name], stopped[topic.name]
		// A leader that acknowledged a record alone keeps the record if all replicas that could replace it fail as
		// well.
		alone := len(r.Loses) > 0 && r.Loses[0].Kind == risk.Stop
		wrong := func(what string) {
			t.Errorf("%s\n%+v after %v, away %v\nloses %q\nstops %q", what, topic, all, plan.away, r.Loses, r.Stops)
		}
		switch named := all.complete(r.Loses, false); {
		case isLost && !named:
			wrong("a record is lost, and the doctor has not named the failure")
		case named && !isLost && (!alone || len(all) == 1):
			wrong("the doctor has named the failure, and no record is lost")
		case isLost && topic.acks == "upgrade" && !all.complete(whenWell.Topics[i].Loses, true):
			wrong("a record is lost, and the doctor had not said so while all replicas were in sync")
		case isStopped != all.complete(r.Stops, false):
			wrong(fmt.Sprintf("writes are stopped: %v, and the doctor has said the opposite", isStopped))
		case len(racks) == 1 && (isLost && r.Level < finding.CanLose || isStopped && r.Level < finding.CanStop):
			wrong(fmt.Sprintf("one rack has been enough, and the topic was only %q", r.Level))
		case isLost && len(all) < r.ToLoss, isStopped && len(all) < r.ToStop:
			wrong(fmt.Sprintf("the margin was %+v", r.Margin))
		}
		seen[fmt.Sprint(topic.durability, " ", topic.acks, " lost: ", isLost)]++
		seen[fmt.Sprint("stopped: ", isStopped)]++
	}
}

// In small random clusters, records must be lost and writes must stop after exactly the failures that the doctor
// command predicts. At full size, the test also tries every combination of failures in four clusters.
func TestRisk_BrokersLoseWhatTheDoctorNames(t *testing.T) {
	sizetest.SkipSweep(t)
	seen := map[string]int{}
	try := func(seed uint64, all outages) {
		t.Run(fmt.Sprint(seed, all), func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) { tryRisk(t, seed, drawRiskPlan(seed), all, seen) })
		})
	}
	for seed := range uint64(200) {
		if !sizetest.Full() && seed != 1 && seed != 11 { // these two seeds cover every outcome
			continue
		}
		every := drawRiskPlan(seed).everyOutage()
		dice := rand.New(rand.NewPCG(seed, 1))
		one, other := every[dice.IntN(len(every))], every[dice.IntN(len(every))]
		if len(other) < len(one) { // smaller sets of failures are more informative
			one = other
		}
		try(seed, one)
	}
	for seed := range uint64(sizetest.Pick(0, 4)) {
		for _, all := range drawRiskPlan(1000 + seed).everyOutage() {
			try(1000+seed, all)
		}
	}
	t.Log(seen)
	if !t.Failed() && len(seen) < 10 {
		t.Errorf("some outcome has never happened: %v", seen)
	}
}

// With default settings, the metrics must show no topic at risk, including internal topics, until a broker goes
// down.
func TestRisk_MetricsOfThreeHosts(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 33, AdminListeners: true})
		c := f.Client()
		f.CreateTopic(c, "t", 3, -1)
		f.CommitOffset(c, "g", "t", 0)
		want := func(text string) {
			t.Helper()
			<-time.After(electionsEnd)
			all := f.Brokers[0].MetricFamilies()
			got := fmt.Sprint(brokertest.ValueOf(all["holdfast_failures_to_loss"].Metric[0]), " ",
				brokertest.ValueOf(all["holdfast_failures_to_stop"].Metric[0]))
			for _, m := range all["holdfast_topics_by_risk"].Metric {
				if brokertest.ValueOf(m) > 0 {
					got += fmt.Sprint(", ", brokertest.ValueOf(m), " ", m.Label[0].GetValue())
				}
			}
			if got != text {
				t.Errorf("got %s, want %s", got, text)
			}
		}
		want("3 2, 2 safe")
		f.Brokers[2].Kill(1)
		want("2 1, 2 can stop")
		f.Brokers[1].Kill(2)
		want("2 0, 2 stopped")
	})
}
