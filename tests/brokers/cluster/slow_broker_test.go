package cluster_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func slowLink(b *brokertest.Broker, roundTrip time.Duration) {
	for _, other := range b.Cluster.Brokers {
		if other != b {
			b.Cluster.World.Network.SetLink(b.Host, other.Host, vnet.Link{Latency: roundTrip / 2})
			b.Cluster.World.Network.SetLink(other.Host, b.Host, vnet.Link{Latency: roundTrip / 2})
		}
	}
}

// wantRoles checks how many partitions of "orders" broker b leads, and in how many it is in the ISR.
func wantRoles(f *brokertest.Cluster, c *kgo.Client, b *brokertest.Broker, leads, inSync int) {
	f.T.Helper()
	m, err := brokertest.Metadata(c, "orders")
	for _, p := range m.Topics["orders"].Partitions {
		if p.Leader == int32(b.ID) {
			leads--
		}
		if slices.Contains(p.ISR, int32(b.ID)) {
			inSync--
		}
	}
	if err != nil || leads != 0 || inSync != 0 {
		f.T.Errorf("broker %d has other roles: %+v, %v", b.ID, m.Topics["orders"].Partitions.Sorted(), err)
	}
}

func TestSlowBroker_IsDemotedAndComesBack(t *testing.T) {
	for name, slowDown := range map[string]func(*brokertest.Broker, time.Duration){"disk": (*brokertest.Broker).SlowDisk,
		"link": slowLink} {
		for role, after := range map[string]int{"controller": 0, "other": 1} {
			t.Run(name+" "+role, func(t *testing.T) {
				withDiskFaultRig(t, nil, func(t *testing.T, f *brokertest.Cluster, c *kgo.Client) {
					sick := f.Brokers[(int(brokertest.ActiveOfThreeVoters(t, f))-1+after)%3]
					slowDown(sick, 200*time.Millisecond)
					<-time.After(15 * time.Second)
					wantRoles(f, c, sick, 0, 0)
					produceToAll(f, c, 10, 11) // lets the client discover the new leaders
					if waited := produceToAll(f, c, 11, 20); waited > 50*time.Millisecond ||
						brokertest.ActiveOfThreeVoters(t, f) == sick.ID {
						t.Errorf("a write waited for %v, and the controller is %d", waited, brokertest.ActiveOfThreeVoters(t, f))
					}
					f.WantPage(sick, "/readyz", 200, map[string]string{"disk": "its disk", "link": "brokers"}[name]+" took 200ms")
					f.WantPage(sick, "/metrics", 200, "holdfast_broker_demoted 1")
					slowDown(sick, 0)
					<-time.After(65 * time.Second)
					wantRoles(f, c, sick, 0, 3)
					wantInAll(f, c, 3, 20)
					wantNotLogged(f, "fenced")
				})
			})
		}
	}
}

// A demoted slow broker must rejoin the ISR when another broker dies, even if a forgotten replication throttle is
// set.
func TestSlowBroker_StandsInForOneThatDies(t *testing.T) {
	withDiskFaultRig(t, nil, func(t *testing.T, f *brokertest.Cluster, c *kgo.Client) {
		f.Throttle(kadm.NewClient(c), "leader", "orders", 1)
		f.Throttle(kadm.NewClient(c), "follower", "orders", 1)
		f.Brokers[2].SlowDisk(200 * time.Millisecond)
		<-time.After(15 * time.Second)
		produceToAll(f, c, 10, 20)
		f.Brokers[0].PowerCut(1)
		if waited := produceToAll(f, c, 20, 23); waited > 6*time.Second {
			t.Errorf("a write waited for %v", waited)
		}
		wantRoles(f, c, f.Brokers[2], 0, 3)
		f.StartAll()
		<-time.After(3 * time.Second) // until the slow broker's metadata also lists the restarted broker
		knowsAll := kadm.NewClient(f.Client())
		defer knowsAll.Close()
		f.Throttle(knowsAll, "leader", "orders", 1<<30)
		f.Throttle(knowsAll, "follower", "orders", 1<<30)
		<-time.After(10 * time.Second)
		wantRoles(f, c, f.Brokers[2], 0, 0)
		wantInAll(f, c, 2, 23)
	})
}

func TestSlowBroker_StaysAsTheOnlyCopyInAnotherRack(t *testing.T) {
	for racks, inSync := range map[string]int{"aab": 3, "abb": 0, "abc": 0} {
		withDiskFaultRig(t, func(f *brokertest.Cluster) {
			for i, b := range f.Brokers {
				b.Settings = append(b.Settings, brokertest.Setting("broker.rack", racks[i:i+1]))
			}
		}, func(_ *testing.T, f *brokertest.Cluster, c *kgo.Client) {
			fixture.ScalingCluster{Cluster: f, Admin: c}.MustIntend(wire.IntentDemote, 3)
			<-time.After(3 * time.Second)
			wantRoles(f, c, f.Brokers[2], 0, inSync)
		})
	}
}

// During a rolling restart under load, each broker stops as soon as the previous broker is ready. The ISR must
// never have fewer than two replicas.
func TestSlowBroker_RollingRestartKeepsTwoCopies(t *testing.T) {
	for _, minISR := range []string{"1", "2"} {
		prepare := func(f *brokertest.Cluster) {
			f.Settings = append(f.Settings, brokertest.Setting("min.insync.replicas", minISR))
		}
		withDiskFaultRig(t, prepare, func(t *testing.T, f *brokertest.Cluster, c *kgo.Client) {
			f.Brokers[2].SlowDisk(200 * time.Millisecond)
			<-time.After(15 * time.Second)
			stop, written := make(chan struct{}, 1), make(chan int)
			go func() {
				n := 10
				for ; len(stop) == 0; n++ {
					produceToAll(f, c, n, n+1)
					<-time.After(50 * time.Millisecond)
				}
				written <- n
			}()
			for _, i := range []int{0, 1, 2, 0} {
				wantTwoCopiesDuring(t, f.Brokers[(i+1)%2], stopping(f.Brokers[i]))
				f.StartAll()
				for began := time.Now(); time.Since(began) < 20*time.Second; <-time.After(10 * time.Millisecond) {
					if code, _ := f.Brokers[i].Get("/readyz"); code == 200 {
						break
					}
				}
				f.WantPage(f.Brokers[i], "/readyz", 200, "ok")
			}
			stop <- struct{}{}
			wantInAll(f, c, 2, <-written)
		})
	}
}

func wantTwoCopiesDuring(t *testing.T, observer *brokertest.Broker, stopped <-chan time.Duration) {
	fewest := 3
	for len(stopped) == 0 {
		<-time.After(5 * time.Millisecond)
		seen, _ := observer.Node.Peek("orders")
		fewest = min(fewest, len(seen.State.ISR))
	}
	if took := <-stopped; fewest < 2 || took > 15*time.Second {
		t.Errorf("a stop took %v, with %d in sync", took, fewest)
	}
}

// With 1.4 s per disk write under load, the broker's lag is never within an eighth of replica.lag.time.max.ms. It
// must still join the ISR when an operator ends its demotion.
func TestSlowBroker_JoinsWhenPromotedUnderLoad(t *testing.T) {
	withDiskFaultRig(t, nil, func(t *testing.T, f *brokertest.Cluster, c *kgo.Client) {
		sick := f.Brokers[brokertest.ActiveOfThreeVoters(t, f)-1]
		sick.SlowDisk(900 * time.Millisecond)
		<-time.After(30 * time.Second)
		wantRoles(f, c, sick, 0, 0)
		sick.SlowDisk(1400 * time.Millisecond)
		for n, began := 0, time.Now(); time.Since(began) < 30*time.Second; n++ {
			if n == 50 {
				fixture.ScalingCluster{Cluster: f, Admin: c}.MustIntend(wire.IntentPromote, sick.ID)
			}
			for p := range int32(3) {
				c.Produce(t.Context(), &kgo.Record{Topic: "orders", Partition: p}, nil)
			}
			<-time.After(100 * time.Millisecond)
		}
		wantRoles(f, c, sick, 0, 3)
		wantNotLogged(f, "fenced")
		sick.SlowDisk(0)
	})
}

// The only other live voter takes longer to store a vote or an entry than the initial election and leader timeouts.
// The quorum must still work.
func TestSlowBroker_MakesAMajority(t *testing.T) {
	for _, write := range []time.Duration{700 * time.Millisecond, 2 * time.Second, 3 * time.Second} {
		for role, after := range map[string]int{"controller": 0, "other": 1} {
			t.Run(fmt.Sprint(write, " without the ", role), func(t *testing.T) {
				withDiskFaultRig(t, nil, func(t *testing.T, f *brokertest.Cluster, c *kgo.Client) {
					active := int(brokertest.ActiveOfThreeVoters(t, f)) - 1
					sick := f.Brokers[(active+2)%3]
					sick.SlowDisk(write)
					defer sick.SlowDisk(0)
					<-time.After(40 * time.Second)
					f.Brokers[(active+after)%3].PowerCut(1)
					<-time.After(5*time.Second + 20*write)
					if waited := produceToAll(f, c, 10, 13); waited > 4*write {
						t.Errorf("a write waited for %v", waited)
					}
				})
			})
		}
	}
}
