package brokers_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/ops"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/wire"
)

// Writes must continue whichever peer link breaks and however it breaks, including a link of the controller. Each
// fault function returns an unaffected broker.
func TestLinks_WritesGoOn(t *testing.T) {
	faults := map[string]func(m *mesh, active *box, rest []*box) *box{ //lint:table
		"two others are cut":            func(m *mesh, active *box, rest []*box) *box { m.cut(rest[0], rest[1]); return active },
		"the controller is cut":         func(m *mesh, active *box, rest []*box) *box { m.cut(active, rest[0]); return rest[1] },
		"the controller cannot dial":    func(m *mesh, active *box, rest []*box) *box { m.refuse(active, rest[0]); return rest[1] },
		"it cannot be dialled":          func(m *mesh, active *box, rest []*box) *box { m.refuse(rest[0], active); return rest[1] },
		"one sends no large":            func(m *mesh, active *box, rest []*box) *box { m.loseLarge(rest[0]); return active },
		"one has no large":              func(m *mesh, active *box, rest []*box) *box { m.loseAllLarge(rest[0]); return active },
		"the controller sends no large": func(m *mesh, active *box, rest []*box) *box { m.loseLarge(active); return rest[0] },
		"the controller has no large":   func(m *mesh, active *box, rest []*box) *box { m.loseAllLarge(active); return rest[0] },
		"nobody can dial one": func(m *mesh, active *box, rest []*box) *box {
			for _, other := range m.others(rest[0]) {
				m.refuse(other, rest[0])
			}
			return active
		},
	}
	for _, brokers := range []int{3, 5} {
		for name, strike := range faults {
			t.Run(fmt.Sprint(brokers, " brokers, ", name), func(t *testing.T) {
				meshOf(t, brokers, nil, func(m *mesh) {
					active, rest := m.controller()
					sound, began := strike(m, active, rest), time.Now()
					m.mustWrite(sound)
					m.t.Logf("writes go on after %v", time.Since(began))
					<-time.After(notedAfter)
					m.mustWrite(sound)
					m.wantHealth(sound, "is broken: ")
					m.heal()
					<-time.After(notedAfter)
					m.mustWrite(sound)
					if reasons := m.health(sound); strings.Contains(reasons, "is broken") {
						m.t.Errorf("after the repair: %s", reasons)
					}
				})
			})
		}
	}
}

// The health report, the metrics and the log must name both ends of a broken peer link, and the direction that
// fails.
func TestLinks_BothEndsAreNamed(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		active, rest := m.controller()
		from, to := rest[1], rest[0]
		m.world.Network.LimitPackets(from.host, to.host, 9000)
		<-time.After(8 * time.Second)
		text := fmt.Sprintf("large packets from broker %d do not arrive at broker %d", from.id, to.id)
		m.wantHealth(active, text)
		for _, end := range rest {
			m.wantPage(end, "/metrics", 200, fmt.Sprintf(`holdfast_broker_link_broken{cause="loses-large-packets",from="%d",to="%d"} 1`,
				from.id, to.id))
			m.wantPage(end, "/readyz", 200, "")
			if !strings.Contains(end.said.String(), text) {
				m.t.Errorf("broker %d does not log it:\n%s", end.id, end.said)
			}
		}
		m.wantPage(active, "/metrics", 200, "holdfast_broker_links_broken 0")
		m.heal()
		<-time.After(notedAfter)
		m.wantHealth(active)
		m.wantNotLogged("demoted")
	})
}

// A broker that is down must not be reported as a broken peer link, and must not be demoted when it returns.
func TestLinks_ABrokerThatIsAwayIsNoBrokenLink(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		active, rest := m.controller()
		rest[0].powerCut(1)
		<-time.After(notedAfter)
		if reasons := m.health(active); strings.Contains(reasons, "link") || reasons == "" {
			m.t.Errorf("health says: %s", reasons)
		}
		m.wantPage(active, "/metrics", 200, "holdfast_broker_links_broken 0")
		m.startAll()
		m.cut(rest[0], active)
		m.cut(rest[0], rest[1])
		<-time.After(notedAfter)
		m.wantPage(rest[0], "/readyz", 503, fmt.Sprintf("broker %d cannot connect to broker %d", rest[0].id, active.id))
		m.heal()
		<-time.After(4 * time.Second)
		m.wantHealth(active)
		<-time.After(notedAfter)
		m.wantNotLogged("demoted")
		m.wantNotLogged("reaches too few")
	})
}

// A controlled shutdown must wait if the stopping broker is the only one that reaches both other brokers.
// Connections that are still open do not prove that a peer link works.
func TestLinks_AStopCountsThem(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		active, rest := m.controller()
		m.world.Network.Refuse(rest[0].host, rest[1].host, true)
		<-time.After(reach.ProbeEvery)
		m.wantStop(active, active, "it is not known whether the controllers")
		<-time.After(notedAfter)
		pair := reach.PairOf(rest[0].id, rest[1].id).String()
		m.wantStop(active, active, pair+" do not reach each other")
		stopped := make(chan error)
		go func() { stopped <- active.stop() }()
		select {
		case <-stopped:
			m.t.Fatal("the broker has stopped at once")
		case <-time.After(5 * time.Second):
		}
		if !strings.Contains(active.said.String(), "until the link between "+pair) {
			m.t.Errorf("it does not say why it waits:\n%s", active.said)
		}
		m.heal()
		if err := <-stopped; err != nil || strings.Contains(active.said.String(), "without waiting any longer") {
			m.t.Errorf("the repair has not ended the wait: %v\n%s", err, active.said)
		}
		m.mustWrite(rest[0])
	})
}

// Before an upgrade is finalized, leadership does not move away from a leader that cannot reach its followers.
// Stopping that broker must then be allowed, and must fix the problem.
func TestLinks_TheStopOfAStrandedLeaderIsTheCure(t *testing.T) {
	meshOf(t, 3, func(f *flock) { f.boxes[0].level = meta.LevelShareGroups }, func(m *mesh) {
		active, rest := m.controller()
		sick := rest[0]
		m.loseLarge(sick)
		if m.write(active, "orders", []int32{int32(sick.id - 1)}, 30*time.Second) == nil {
			m.t.Fatal("a leader has moved below feature level 19")
		}
		m.wantPage(sick, "/readyz", 503, "its links to most other brokers are broken")
		m.wantStop(active, rest[1], "do not reach each other")
		m.wantStop(active, sick, "")
		sick.kill(1)
		m.mustWrite(active)
	})
}

// A small request to the controller must not be blocked by a large request whose packets are dropped. Every new
// idempotent producer may ask the affected broker for a producer id.
func TestLinks_ASmallCommandPassesALostOne(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		active, rest := m.controller()
		sick := rest[0]
		_ = sick.stop() // a restart discards the broker's block of producer ids
		m.startAll()
		m.world.Network.LimitPackets(sick.host, active.host, smallMTU)
		large := kmsg.NewPtrCreateTopicsRequest()
		large.TimeoutMillis = 100
		for i := range 50 {
			large.Topics = append(large.Topics,
				kmsg.CreateTopicsRequestTopic{Topic: fmt.Sprint("t", i), NumPartitions: 1, ReplicationFactor: 3})
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		go func() { _, _ = large.RequestWith(ctx, m.admin.Broker(int(sick.id))) }()
		<-time.After(100 * time.Millisecond)
		c := m.client()
		defer c.Close()
		if answer, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, c.Broker(int(sick.id))); err != nil || answer.ErrorCode != 0 {
			m.t.Errorf("%+v, %v", answer, err)
		}
	})
}

// A leader that cannot reach its followers shrinks the ISR. Leadership must then move to a replica in the ELR,
// without any broker being demoted.
func TestLinks_ALeaderMovesToAnEligibleReplica(t *testing.T) {
	prepare := func(f *flock) {
		f.extra = append(f.extra, setting("replica.lag.time.max.ms", "1000"), setting("slow.broker.ms", "0"))
	}
	meshOf(t, 3, prepare, func(m *mesh) {
		active, rest := m.controller()
		m.createAt("many", repeatLayout(70, int32(rest[0].id), int32(rest[1].id), int32(active.id)))
		m.loseLarge(rest[0])
		m.mustWrite(active)
		if !strings.Contains(active.said.String(), "its leader reaches too few brokers") {
			m.t.Errorf("no move:\n%s", active.said)
		}
		if err := m.write(active, "many", []int32{0, 35, 69}, 2*time.Second); err != nil {
			m.t.Error(err)
		}
		<-time.After(notedAfter)
		m.wantNotLogged("demoted")
		m.heal()
		m.wantAllWritten()
	})
}

func repeatLayout(n int, replicas ...int32) (layout [][]int32) {
	for range n {
		layout = append(layout, replicas)
	}
	return layout
}

func (m *mesh) set(topic, key, value string) {
	m.t.Helper()
	answers, err := kadm.NewClient(m.admin).AlterTopicConfigs(context.Background(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	if err != nil || answers[0].Err != nil {
		m.t.Fatal(err, answers)
	}
	<-time.After(time.Second)
}

var leaderAlone = []kgo.Opt{kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()}

// A leader that cannot reach its followers and has acknowledged acks=1 records must keep that partition until the
// link is repaired or an operator intervenes. Its other partitions must move.
func TestLinks_WeakAcksHoldALeader(t *testing.T) {
	for _, ending := range []string{"repair", "demote", "stop"} {
		meshOf(t, 3, nil, func(m *mesh) {
			active, rest := m.controller()
			sick := rest[0]
			m.createAt("weak", repeatLayout(2, int32(sick.id), int32(rest[1].id), int32(active.id)))
			m.set("weak", "acks.policy", "allow")
			m.loseLarge(sick)
			if err := m.write(active, "weak", []int32{0}, time.Second, leaderAlone...); err != nil {
				m.t.Fatal(err)
			}
			<-time.After(30 * time.Second)
			if m.leaderAt(active, "weak", 0) != sick || m.leaderAt(active, "weak", 1) == sick {
				m.t.Fatalf("not just the partition with the record has stayed:\n%s", m.logs())
			}
			m.mustWrite(active)
			m.wantHealth(active, "goes on leading weak-0: ", fmt.Sprintf("`holdfast cluster demote %d`", sick.id))
			m.wantStop(active, sick, "acknowledged records with acks=1")
			if ending == "demote" {
				scalingRig{m.flock, m.admin}.mustIntend(wire.IntentDemote, sick.id)
				if err := m.write(active, "weak", []int32{0}, 5*time.Second); err != nil {
					m.t.Error(err)
				}
				return
			}
			if ending == "stop" {
				stopBesideWeakAcks(m, sick, active)
				return
			}
			m.heal()
			<-time.After(notedAfter)
			m.readAll("weak", 0, 1)
			if reasons := m.health(active); strings.Contains(reasons, "goes on leading") {
				m.t.Errorf("after the repair: %s", reasons)
			}
		})
	}
}

// stopBesideWeakAcks checks that a stopping leader acknowledges no more acks=1 records alone, and that repairing
// the link while it waits saves its unreplicated record.
func stopBesideWeakAcks(m *mesh, sick, sound *box) {
	stopped := make(chan error)
	go func() { stopped <- sick.stop() }()
	<-time.After(3 * time.Second)
	if m.write(sound, "weak", []int32{0}, 2*time.Second, leaderAlone...) == nil {
		m.t.Error("it acknowledges alone while it stops")
	}
	m.heal()
	if err := <-stopped; err != nil || !strings.Contains(sick.said.String(), "records are lost that it has acknowledged") {
		m.t.Errorf("%v\n%s", err, sick.said)
	}
	m.readAll("weak", 0, 1)
}

// Replica placement for a new topic and for a drain must avoid broken peer links. A manual reassignment across a
// broken link keeps its old replica until the link is repaired.
func TestLinks_ReplicasAvoidThem(t *testing.T) {
	meshOf(t, 5, nil, func(m *mesh) {
		active, rest := m.controller()
		a, b, drained := rest[0], rest[1], rest[2]
		m.createAt("pairs", repeatLayout(6, int32(drained.id), int32(a.id)))
		m.createAt("moved", repeatLayout(1, int32(active.id), int32(a.id)))
		m.cut(a, b)
		<-time.After(notedAfter + 3*time.Second)
		m.createTopic(m.admin, "fresh", 20, 2)
		scalingRig{m.flock, m.admin}.mustIntend(wire.IntentDrain, drained.id)
		var move kadm.AlterPartitionAssignmentsReq
		move.Assign("moved", 0, []int32{int32(b.id), int32(a.id)})
		if _, err := kadm.NewClient(m.admin).AlterPartitionAssignments(context.Background(), move); err != nil {
			m.t.Fatal(err)
		}
		<-time.After(time.Minute)
		topics, err := metadata(m.admin, "fresh", "pairs")
		if err != nil {
			m.t.Fatal(err)
		}
		topics.Topics.EachPartition(func(p kadm.PartitionDetail) {
			has := func(x *box) bool { return slices.Contains(p.Replicas, int32(x.id)) }
			if has(a) && has(b) || has(drained) {
				m.t.Errorf("%s-%d is on %v", p.Topic, p.Partition, p.Replicas)
			}
		})
		if err := m.write(active, "moved", []int32{0}, time.Second); err != nil {
			m.t.Error(err)
		}
		m.heal()
		<-time.After(notedAfter)
		if got, err := metadata(m.admin, "moved"); err != nil || len(got.Topics["moved"].Partitions[0].Replicas) != 2 {
			m.t.Errorf("the move has not ended: %+v, %v", got.Topics, err)
		}
	})
}

// A demoted voter must become the active controller if no other voter reaches all brokers, and must keep that role.
func TestLinks_ADemotedVoterIsTheControllerIfNoOtherReachesAll(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		active, rest := m.controller()
		scalingRig{m.flock, m.admin}.mustIntend(wire.IntentDemote, rest[1].id)
		m.cut(active, rest[0])
		<-time.After(40 * time.Second)
		if s := m.status(rest[0]); s.Quorum.Leader != rest[1].id || !s.Ready || strings.Count(m.logs(), "broker fenced") != 1 {
			m.t.Errorf("the controller is %d\n%s", s.Quorum.Leader, m.logs())
		}
	})
}

// A voter that accepts no inbound connections must stay live, and must be demoted.
func TestLinks_AVoterThatNobodyCanDialStaysLive(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		sick, rest := m.controller()
		for _, other := range rest {
			m.refuse(other, sick)
		}
		<-time.After(25 * time.Second)
		m.wantHealth(rest[0], fmt.Sprintf("broker %d is demoted", sick.id))
		<-time.After(time.Minute)
		if n := strings.Count(m.logs(), fmt.Sprintf(`take over its partitions" broker=%d`, sick.id)); n > 1 {
			m.t.Errorf("it was fenced %d times\n%s", n, m.logs())
		}
	})
}

// Transactions must commit even if the peer link between their coordinator and a partition leader is broken.
func TestLinks_TransactionsGoAround(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		active, rest := m.controller()
		var producers []*kgo.Client
		for i := range 6 {
			c := m.clientOf(active, kgo.TransactionalID(fmt.Sprint("t", i)))
			defer c.Close()
			producers = append(producers, c)
		}
		commitAll := func() {
			ctx, cancel := context.WithTimeout(context.Background(), resumesWithin)
			defer cancel()
			for i, c := range producers {
				err := c.BeginTransaction()
				for _, p := range m.partitions() {
					err = errors.Join(err, c.ProduceSync(ctx, &kgo.Record{Topic: "orders", Partition: p}).FirstErr())
				}
				if err = errors.Join(err, c.EndTransaction(ctx, kgo.TryCommit)); err != nil {
					m.t.Fatalf("producer %d: %v", i, err)
				}
			}
		}
		commitAll()
		m.cut(rest[0], rest[1])
		commitAll()
		commitAll()
	})
}

// Commands request a broker's status through whichever broker they are connected to. That must work even if the
// link between those two brokers is broken.
func TestLinks_ReportsGoAround(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		_, rest := m.controller()
		m.cut(rest[0], rest[1])
		<-time.After(notedAfter)
		m.ask(rest[0], func(ctx context.Context, c *ops.Conn, _ *kadm.Client) error {
			through := ops.Door{Broker: int32(rest[1].id), Via: c.Client.Broker(int(rest[0].id))}
			if _, silent := ops.BrokerStatuses(ctx, []ops.Door{through}); len(silent) > 0 {
				return fmt.Errorf("no answer: %v", silent)
			}
			return nil
		})
	})
}

// With min ISR 3, a leader that can receive large packets but not send them must hand over its leadership and
// become a follower.
func TestLinks_ALeaderThatCanOnlyFollowGivesWay(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		active, rest := m.controller()
		m.set("orders", "min.insync.replicas", "3")
		m.loseLarge(rest[0])
		if err := m.write(active, "orders", m.partitions(), 2*resumesWithin); err != nil {
			m.t.Error(err)
		}
	})
}

// A broker that reaches only the dedicated controllers, and no other broker, must be demoted.
func TestLinks_ControllersAreNoMeasureForABroker(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 92, 6)
		f.doors = true
		for i, b := range f.boxes {
			b.role = []string{"broker", "controller"}[i/3]
		}
		f.startAll()
		defer f.stopAll()
		f.world.Network.Partition([]string{"broker1"}, []string{"broker2", "broker3"}, true)
		<-time.After(30 * time.Second)
		f.wantPage(f.boxes[0], "/readyz", 503, "broker 1 is demoted")
	})
}

// A firewall that blocks a broker's inbound connections must not get the broker fenced, because fencing takes its
// leaderships without its consent.
func TestLinks_AFirewallForInboundConnectionsFencesNobody(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		active, rest := m.controller()
		m.refuse(active, rest[0])
		m.world.Network.Refuse(rest[1].host, rest[0].host, true)
		<-time.After(30 * time.Second)
		m.wantNotLogged("no heartbeat for")
	})
}

// With min ISR 1, a leader that cannot reach its followers must stay leader, because it has committed records that
// no other replica has.
func TestLinks_ALeaderAloneStaysWithMinISR1(t *testing.T) {
	meshOf(t, 3, func(f *flock) { f.extra = append(f.extra, setting("replica.lag.time.max.ms", "1000")) }, func(m *mesh) {
		active, rest := m.controller()
		m.set("orders", "min.insync.replicas", "1")
		m.loseLarge(rest[0])
		m.mustWrite(active)
		<-time.After(30 * time.Second)
		m.mustWrite(active)
		if m.leaderAt(active, "orders", int32(rest[0].id-1)) != rest[0] {
			m.t.Error("the leader was replaced")
		}
		m.heal()
		<-time.After(90 * time.Second)
		m.wantAllWritten()
	})
}

// A broker that is cut off from the others must be demoted and lead no new partitions. The demotion ends once its
// links have worked for a full minute.
func TestLinks_ACutOffBrokerIsDemoted(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		sick, rest := m.controller()
		m.loseLarge(sick)
		<-time.After(25 * time.Second)
		m.wantHealth(rest[0], fmt.Sprintf("broker %d is demoted", sick.id), "could not reach it")
		m.createTopic(m.admin, "fresh", 6, 3)
		for p := range int32(6) {
			if m.leaderAt(rest[0], "fresh", p) == sick {
				m.t.Errorf("it leads the new partition %d", p)
			}
		}
		for range 3 {
			m.heal()
			<-time.After(20 * time.Second)
			m.loseLarge(sick)
			<-time.After(20 * time.Second)
			m.mustWrite(rest[0])
		}
		m.wantNotLogged("counts like the others again")
		m.heal()
		<-time.After(70 * time.Second)
		m.wantHealth(rest[0])
		m.wantAllWritten()
	})
}

// The controller role must move to a voter that all brokers reach. Otherwise a broker that is needed for min ISR
// would stay fenced.
func TestLinks_TheControllerGoesWhereAllReachIt(t *testing.T) {
	meshOf(t, 5, nil, func(m *mesh) {
		active, rest := m.controller()
		far := rest[len(rest)-1]
		m.createAt("pair", [][]int32{{int32(far.id), int32(rest[0].id)}})
		m.cut(active, far)
		<-time.After(3 * time.Second)
		if err := m.write(rest[0], "pair", []int32{0}, resumesWithin-3*time.Second); err != nil {
			m.t.Fatalf("%v\n%s", err, m.logs())
		}
		<-time.After(time.Minute)
		if n := strings.Count(m.logs(), "handing the role of controller over"); n != 1 {
			m.t.Errorf("it was handed over %d times", n)
		}
	})
}

// Links to a distant site must count as working, even though a probe takes longer than the probe interval.
func TestLinks_ADistantSiteIsSound(t *testing.T) {
	meshOf(t, 5, nil, func(m *mesh) {
		for _, far := range m.boxes[3:] {
			for _, near := range m.boxes[:3] {
				m.world.Network.SetLink(far.host, near.host, vnet.Link{Latency: 150 * time.Millisecond, Jitter: 50 * time.Millisecond})
				m.world.Network.SetLink(near.host, far.host, vnet.Link{Latency: 150 * time.Millisecond, Jitter: 50 * time.Millisecond})
			}
		}
		<-time.After(30 * time.Second)
		m.wantHealth(m.boxes[0])
		m.wantStop(m.boxes[0], m.boxes[1], "")
		m.wantNotLogged("broken")
		m.wantNotLogged("demoted")
	})
}

// A new broker that waits to be admitted must report which broker it cannot reach.
func TestLinks_ANewBrokerSaysWhomItCannotReach(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		active, _ := m.controller()
		fresh := &box{f: m.flock, id: 4, host: "broker4", ground: m.world.Host("broker4", 4), said: &journal{}}
		m.boxes = append(m.boxes, fresh)
		m.cut(fresh, active)
		started := make(chan error)
		go func() { started <- fresh.start(context.Background()) }()
		<-time.After(15 * time.Second)
		m.wantPage(fresh, "/readyz", 503, fmt.Sprintf("broker 4 cannot connect to broker %d", active.id))
		m.heal()
		if err := <-started; err != nil {
			m.t.Fatal(err)
		}
	})
}
