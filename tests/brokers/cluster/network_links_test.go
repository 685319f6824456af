package cluster_test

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

	"holdfast/internal/cluster/reach"
	"holdfast/internal/ops"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/logtest"
)

// Writes must continue whichever peer link breaks and however it breaks, including a link of the controller. Each
// fault function returns an unaffected broker.
func TestLinks_WritesGoOn(t *testing.T) {
	faults := map[string]func(m *mesh, active *brokertest.Broker, rest []*brokertest.Broker) *brokertest.Broker{ //lint:table
		"two others are cut": func(m *mesh, active *brokertest.Broker,
			rest []*brokertest.Broker) *brokertest.Broker {
			m.cut(rest[0], rest[1])
			return active
		},
		"the controller is cut": func(m *mesh, active *brokertest.Broker,
			rest []*brokertest.Broker) *brokertest.Broker {
			m.cut(active, rest[0])
			return rest[1]
		},
		"the controller cannot dial": func(m *mesh, active *brokertest.Broker,
			rest []*brokertest.Broker) *brokertest.Broker {
			m.refuse(active, rest[0])
			return rest[1]
		},
		"it cannot be dialled": func(m *mesh, active *brokertest.Broker,
			rest []*brokertest.Broker) *brokertest.Broker {
			m.refuse(rest[0], active)
			return rest[1]
		},
		"one sends no large": func(m *mesh, active *brokertest.Broker,
			rest []*brokertest.Broker) *brokertest.Broker {
			m.loseLarge(rest[0])
			return active
		},
		"one has no large": func(m *mesh, active *brokertest.Broker,
			rest []*brokertest.Broker) *brokertest.Broker {
			m.loseAllLarge(rest[0])
			return active
		},
		"the controller sends no large": func(m *mesh, active *brokertest.Broker,
			rest []*brokertest.Broker) *brokertest.Broker {
			m.loseLarge(active)
			return rest[0]
		},
		"the controller has no large": func(m *mesh, active *brokertest.Broker,
			rest []*brokertest.Broker) *brokertest.Broker {
			m.loseAllLarge(active)
			return rest[0]
		},
		"nobody can dial one": func(m *mesh, active *brokertest.Broker, rest []*brokertest.Broker) *brokertest.Broker {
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
					m.T.Logf("writes go on after %v", time.Since(began))
					<-time.After(notedAfter)
					m.mustWrite(sound)
					m.wantHealth(sound, "is broken: ")
					m.heal()
					<-time.After(notedAfter)
					m.mustWrite(sound)
					if reasons := m.health(sound); strings.Contains(reasons, "is broken") {
						m.T.Errorf("after the repair: %s", reasons)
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
		m.World.Network.LimitPackets(from.Host, to.Host, 9000)
		<-time.After(8 * time.Second)
		text := fmt.Sprintf("large packets from broker %d do not arrive at broker %d", from.ID, to.ID)
		m.wantHealth(active, text)
		for _, end := range rest {
			m.WantPage(end, "/metrics", 200, fmt.Sprintf(`holdfast_broker_link_broken{cause="loses-large-packets",from="%d",to="%d"} 1`,
				from.ID, to.ID))
			m.WantPage(end, "/readyz", 200, "")
			if !strings.Contains(end.Log.String(), text) {
				m.T.Errorf("broker %d does not log it:\n%s", end.ID, end.Log)
			}
		}
		m.WantPage(active, "/metrics", 200, "holdfast_broker_links_broken 0")
		m.heal()
		<-time.After(notedAfter)
		m.wantHealth(active)
		wantNotLogged(m.Cluster, "demoted")
	})
}

// A broker that is down must not be reported as a broken peer link, and must not be demoted when it returns.
func TestLinks_ABrokerThatIsAwayIsNoBrokenLink(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		active, rest := m.controller()
		rest[0].PowerCut(1)
		<-time.After(notedAfter)
		if reasons := m.health(active); strings.Contains(reasons, "link") || reasons == "" {
			m.T.Errorf("health says: %s", reasons)
		}
		m.WantPage(active, "/metrics", 200, "holdfast_broker_links_broken 0")
		m.StartAll()
		m.cut(rest[0], active)
		m.cut(rest[0], rest[1])
		<-time.After(notedAfter)
		m.WantPage(rest[0], "/readyz", 503, fmt.Sprintf("broker %d cannot connect to broker %d", rest[0].ID, active.ID))
		m.heal()
		<-time.After(4 * time.Second)
		m.wantHealth(active)
		<-time.After(notedAfter)
		wantNotLogged(m.Cluster, "demoted")
		wantNotLogged(m.Cluster, "reaches too few")
	})
}

// A controlled shutdown must wait if the stopping broker is the only one that reaches both other brokers.
// Connections that are still open do not prove that a peer link works.
func TestLinks_AStopCountsThem(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		active, rest := m.controller()
		m.World.Network.Refuse(rest[0].Host, rest[1].Host, true)
		<-time.After(reach.ProbeEvery)
		m.wantStop(active, active, "it is not known whether the controllers")
		<-time.After(notedAfter)
		pair := reach.PairOf(rest[0].ID, rest[1].ID).String()
		m.wantStop(active, active, pair+" do not reach each other")
		stopped := make(chan error)
		go func() { stopped <- active.Stop() }()
		select {
		case <-stopped:
			m.T.Fatal("the broker has stopped at once")
		case <-time.After(5 * time.Second):
		}
		if !strings.Contains(active.Log.String(), "until the link between "+pair) {
			m.T.Errorf("it does not say why it waits:\n%s", active.Log)
		}
		m.heal()
		if err := <-stopped; err != nil || strings.Contains(active.Log.String(), "without waiting any longer") {
			m.T.Errorf("the repair has not ended the wait: %v\n%s", err, active.Log)
		}
		m.mustWrite(rest[0])
	})
}

// A small request to the controller must not be blocked by a large request whose packets are dropped. Every new
// idempotent producer may ask the affected broker for a producer id.
func TestLinks_ASmallCommandPassesALostOne(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		active, rest := m.controller()
		sick := rest[0]
		_ = sick.Stop() // a restart discards the broker's block of producer ids
		m.StartAll()
		m.World.Network.LimitPackets(sick.Host, active.Host, smallMTU)
		large := kmsg.NewPtrCreateTopicsRequest()
		large.TimeoutMillis = 100
		for i := range 50 {
			large.Topics = append(large.Topics,
				kmsg.CreateTopicsRequestTopic{Topic: fmt.Sprint("t", i), NumPartitions: 1, ReplicationFactor: 3})
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		go func() { _, _ = large.RequestWith(ctx, m.admin.Broker(int(sick.ID))) }()
		<-time.After(100 * time.Millisecond)
		c := m.Client()
		defer c.Close()
		if answer, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, c.Broker(int(sick.ID))); err != nil || answer.ErrorCode != 0 {
			m.T.Errorf("%+v, %v", answer, err)
		}
	})
}

// A leader that cannot reach its followers shrinks the ISR. Leadership must then move to a replica in the ELR,
// without any broker being demoted.
func TestLinks_ALeaderMovesToAnEligibleReplica(t *testing.T) {
	prepare := func(f *brokertest.Cluster) {
		f.Settings = append(f.Settings, brokertest.Setting("replica.lag.time.max.ms", "1000"), brokertest.Setting("slow.broker.ms", "0"))
	}
	meshOf(t, 3, prepare, func(m *mesh) {
		active, rest := m.controller()
		m.createAt("many", repeatLayout(70, int32(rest[0].ID), int32(rest[1].ID), int32(active.ID)))
		m.loseLarge(rest[0])
		m.mustWrite(active)
		if !strings.Contains(active.Log.String(), "its leader reaches too few brokers") {
			m.T.Errorf("no move:\n%s", active.Log)
		}
		if err := m.write(active, "many", []int32{0, 35, 69}, 2*time.Second); err != nil {
			m.T.Error(err)
		}
		<-time.After(notedAfter)
		wantNotLogged(m.Cluster, "demoted")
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
	m.T.Helper()
	answers, err := kadm.NewClient(m.admin).AlterTopicConfigs(context.Background(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	if err != nil || answers[0].Err != nil {
		m.T.Fatal(err, answers)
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
			m.createAt("weak", repeatLayout(2, int32(sick.ID), int32(rest[1].ID), int32(active.ID)))
			m.set("weak", "acks.policy", "allow")
			m.loseLarge(sick)
			if err := m.write(active, "weak", []int32{0}, time.Second, leaderAlone...); err != nil {
				m.T.Fatal(err)
			}
			<-time.After(30 * time.Second)
			if m.leaderAt(active, "weak", 0) != sick || m.leaderAt(active, "weak", 1) == sick {
				m.T.Fatalf("not just the partition with the record has stayed:\n%s", m.logs())
			}
			m.mustWrite(active)
			m.wantHealth(active, "goes on leading weak-0: ", fmt.Sprintf("`holdfast cluster demote %d`", sick.ID))
			m.wantStop(active, sick, "acknowledged records with acks=1")
			if ending == "demote" {
				fixture.ScalingCluster{Cluster: m.Cluster, Admin: m.admin}.MustIntend(wire.IntentDemote, sick.ID)
				if err := m.write(active, "weak", []int32{0}, 5*time.Second); err != nil {
					m.T.Error(err)
				}
				return
			}
			if ending == "stop" {
				stopBesideWeakAcks(m, sick, active)
				return
			}
			m.heal()
			<-time.After(notedAfter)
			m.ReadAll("weak", 0, 1)
			if reasons := m.health(active); strings.Contains(reasons, "goes on leading") {
				m.T.Errorf("after the repair: %s", reasons)
			}
		})
	}
}

// stopBesideWeakAcks checks that a stopping leader acknowledges no more acks=1 records alone, and that repairing
// the link while it waits saves its unreplicated record.
func stopBesideWeakAcks(m *mesh, sick, sound *brokertest.Broker) {
	stopped := make(chan error)
	go func() { stopped <- sick.Stop() }()
	<-time.After(3 * time.Second)
	if m.write(sound, "weak", []int32{0}, 2*time.Second, leaderAlone...) == nil {
		m.T.Error("it acknowledges alone while it stops")
	}
	m.heal()
	if err := <-stopped; err != nil || !strings.Contains(sick.Log.String(), "records are lost that it has acknowledged") {
		m.T.Errorf("%v\n%s", err, sick.Log)
	}
	m.ReadAll("weak", 0, 1)
}

// Replica placement for a new topic and for a drain must avoid broken peer links. A manual reassignment across a
// broken link keeps its old replica until the link is repaired.
func TestLinks_ReplicasAvoidThem(t *testing.T) {
	meshOf(t, 5, nil, func(m *mesh) {
		active, rest := m.controller()
		a, b, drained := rest[0], rest[1], rest[2]
		m.createAt("pairs", repeatLayout(6, int32(drained.ID), int32(a.ID)))
		m.createAt("moved", repeatLayout(1, int32(active.ID), int32(a.ID)))
		m.cut(a, b)
		<-time.After(notedAfter + 3*time.Second)
		m.CreateTopic(m.admin, "fresh", 20, 2)
		fixture.ScalingCluster{Cluster: m.Cluster, Admin: m.admin}.MustIntend(wire.IntentDrain, drained.ID)
		var move kadm.AlterPartitionAssignmentsReq
		move.Assign("moved", 0, []int32{int32(b.ID), int32(a.ID)})
		if _, err := kadm.NewClient(m.admin).AlterPartitionAssignments(context.Background(), move); err != nil {
			m.T.Fatal(err)
		}
		<-time.After(time.Minute)
		topics, err := brokertest.Metadata(m.admin, "fresh", "pairs")
		if err != nil {
			m.T.Fatal(err)
		}
		topics.Topics.EachPartition(func(p kadm.PartitionDetail) {
			has := func(x *brokertest.Broker) bool { return slices.Contains(p.Replicas, int32(x.ID)) }
			if has(a) && has(b) || has(drained) {
				m.T.Errorf("%s-%d is on %v", p.Topic, p.Partition, p.Replicas)
			}
		})
		if err := m.write(active, "moved", []int32{0}, time.Second); err != nil {
			m.T.Error(err)
		}
		m.heal()
		<-time.After(notedAfter)
		if got, err := brokertest.Metadata(m.admin, "moved"); err != nil || len(got.Topics["moved"].Partitions[0].Replicas) != 2 {
			m.T.Errorf("the move has not ended: %+v, %v", got.Topics, err)
		}
	})
}

// A demoted voter must become the active controller if no other voter reaches all brokers, and must keep that role.
func TestLinks_ADemotedVoterIsTheControllerIfNoOtherReachesAll(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		active, rest := m.controller()
		fixture.ScalingCluster{Cluster: m.Cluster, Admin: m.admin}.MustIntend(wire.IntentDemote, rest[1].ID)
		m.cut(active, rest[0])
		<-time.After(40 * time.Second)
		if s := m.status(rest[0]); s.Quorum.Leader != rest[1].ID || !s.Ready || strings.Count(m.logs(), "broker fenced") != 1 {
			m.T.Errorf("the controller is %d\n%s", s.Quorum.Leader, m.logs())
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
		m.wantHealth(rest[0], fmt.Sprintf("broker %d is demoted", sick.ID))
		<-time.After(time.Minute)
		if n := strings.Count(m.logs(), fmt.Sprintf(`take over its partitions" broker=%d`, sick.ID)); n > 1 {
			m.T.Errorf("it was fenced %d times\n%s", n, m.logs())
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
					m.T.Fatalf("producer %d: %v", i, err)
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
			through := ops.Door{Broker: int32(rest[1].ID), Via: c.Client.Broker(int(rest[0].ID))}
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
			m.T.Error(err)
		}
	})
}

// A broker that reaches only the dedicated controllers, and no other broker, must be demoted.
func TestLinks_ControllersAreNoMeasureForABroker(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 6, Seed: 92, AdminListeners: true})
		for i, b := range f.Brokers {
			b.Roles = []string{"broker", "controller"}[i/3]
		}
		f.StartAll()
		f.World.Network.Partition([]string{"broker1"}, []string{"broker2", "broker3"}, true)
		<-time.After(30 * time.Second)
		f.WantPage(f.Brokers[0], "/readyz", 503, "broker 1 is demoted")
	})
}

// A firewall that blocks a broker's inbound connections must not get the broker fenced, because fencing takes its
// leaderships without its consent.
func TestLinks_AFirewallForInboundConnectionsFencesNobody(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		active, rest := m.controller()
		m.refuse(active, rest[0])
		m.World.Network.Refuse(rest[1].Host, rest[0].Host, true)
		<-time.After(30 * time.Second)
		wantNotLogged(m.Cluster, "no heartbeat for")
	})
}

// With min ISR 1, a leader that cannot reach its followers must stay leader, because it has committed records that
// no other replica has.
func TestLinks_ALeaderAloneStaysWithMinISR1(t *testing.T) {
	meshOf(t, 3, func(f *brokertest.Cluster) {
		f.Settings = append(f.Settings, brokertest.Setting("replica.lag.time.max.ms", "1000"))
	},
		func(m *mesh) {
			active, rest := m.controller()
			m.set("orders", "min.insync.replicas", "1")
			m.loseLarge(rest[0])
			m.mustWrite(active)
			<-time.After(30 * time.Second)
			m.mustWrite(active)
			if m.leaderAt(active, "orders", int32(rest[0].ID-1)) != rest[0] {
				m.T.Error("the leader was replaced")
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
		m.wantHealth(rest[0], fmt.Sprintf("broker %d is demoted", sick.ID), "could not reach it")
		m.CreateTopic(m.admin, "fresh", 6, 3)
		for p := range int32(6) {
			if m.leaderAt(rest[0], "fresh", p) == sick {
				m.T.Errorf("it leads the new partition %d", p)
			}
		}
		for range 3 {
			m.heal()
			<-time.After(20 * time.Second)
			m.loseLarge(sick)
			<-time.After(20 * time.Second)
			m.mustWrite(rest[0])
		}
		wantNotLogged(m.Cluster, "no longer demoted")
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
		m.createAt("pair", [][]int32{{int32(far.ID), int32(rest[0].ID)}})
		m.cut(active, far)
		<-time.After(3 * time.Second)
		if err := m.write(rest[0], "pair", []int32{0}, resumesWithin-3*time.Second); err != nil {
			m.T.Fatalf("%v\n%s", err, m.logs())
		}
		<-time.After(time.Minute)
		if n := strings.Count(m.logs(), "handing the role of controller over"); n != 1 {
			m.T.Errorf("it was handed over %d times", n)
		}
	})
}

// Links to a distant site must count as working, even though a probe takes longer than the probe interval.
func TestLinks_ADistantSiteIsSound(t *testing.T) {
	meshOf(t, 5, nil, func(m *mesh) {
		for _, far := range m.Brokers[3:] {
			for _, near := range m.Brokers[:3] {
				m.World.Network.SetLink(far.Host, near.Host, vnet.Link{Latency: 150 * time.Millisecond, Jitter: 50 * time.Millisecond})
				m.World.Network.SetLink(near.Host, far.Host, vnet.Link{Latency: 150 * time.Millisecond, Jitter: 50 * time.Millisecond})
			}
		}
		<-time.After(30 * time.Second)
		m.wantHealth(m.Brokers[0])
		m.wantStop(m.Brokers[0], m.Brokers[1], "")
		wantNotLogged(m.Cluster, "broken")
		wantNotLogged(m.Cluster, "demoted")
	})
}

// A new broker that waits to be admitted must report which broker it cannot reach.
func TestLinks_ANewBrokerSaysWhomItCannotReach(t *testing.T) {
	meshOf(t, 3, nil, func(m *mesh) {
		active, _ := m.controller()
		fresh := &brokertest.Broker{Cluster: m.Cluster, ID: 4, Host: "broker4", Env: m.World.Host("broker4", 4), Log: &logtest.Buffer{}}
		m.Brokers = append(m.Brokers, fresh)
		m.cut(fresh, active)
		started := make(chan error)
		go func() { started <- fresh.Start(context.Background()) }()
		<-time.After(15 * time.Second)
		m.WantPage(fresh, "/readyz", 503, fmt.Sprintf("broker 4 cannot connect to broker %d", active.ID))
		m.heal()
		if err := <-started; err != nil {
			m.T.Fatal(err)
		}
	})
}
