package brokers_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/wire"
)

func (b *box) slowDisk(d time.Duration) { b.diskTakes(func() time.Duration { return d }) }

func (b *box) slowLink(roundTrip time.Duration) {
	for _, other := range b.f.boxes {
		if other != b {
			b.f.world.Network.SetLink(b.host, other.host, vnet.Link{Latency: roundTrip / 2})
			b.f.world.Network.SetLink(other.host, b.host, vnet.Link{Latency: roundTrip / 2})
		}
	}
}

// wantRoles checks how many partitions of "orders" broker b leads, and in how many it is in the ISR.
func (f *flock) wantRoles(c *kgo.Client, b *box, leads, inSync int) {
	f.t.Helper()
	m, err := metadata(c, "orders")
	for _, p := range m.Topics["orders"].Partitions {
		if p.Leader == int32(b.id) {
			leads--
		}
		if slices.Contains(p.ISR, int32(b.id)) {
			inSync--
		}
	}
	if err != nil || leads != 0 || inSync != 0 {
		f.t.Errorf("broker %d has other roles: %+v, %v", b.id, m.Topics["orders"].Partitions.Sorted(), err)
	}
}

func TestSlowBroker_IsDemotedAndComesBack(t *testing.T) {
	for name, slowDown := range map[string]func(*box, time.Duration){"disk": (*box).slowDisk, "link": (*box).slowLink} {
		for role, after := range map[string]int{"controller": 0, "other": 1} {
			t.Run(name+" "+role, func(t *testing.T) {
				withDiskFaultRig(t, nil, func(t *testing.T, f *flock, c *kgo.Client) {
					sick := f.boxes[(int(activeOfThreeVoters(t, f))-1+after)%3]
					slowDown(sick, 200*time.Millisecond)
					<-time.After(15 * time.Second)
					f.wantRoles(c, sick, 0, 0)
					f.produceToAll(c, 10, 11) // lets the client discover the new leaders
					if waited := f.produceToAll(c, 11, 20); waited > 50*time.Millisecond || activeOfThreeVoters(t, f) == sick.id {
						t.Errorf("a write waited for %v, and the controller is %d", waited, activeOfThreeVoters(t, f))
					}
					f.wantPage(sick, "/readyz", 200, map[string]string{"disk": "its disk", "link": "brokers"}[name]+" took 200ms")
					f.wantPage(sick, "/metrics", 200, "holdfast_broker_demoted 1")
					slowDown(sick, 0)
					<-time.After(65 * time.Second)
					f.wantRoles(c, sick, 0, 3)
					f.wantInAll(c, 3, 20)
					f.wantNotLogged("fenced")
				})
			})
		}
	}
}

// A demoted slow broker must rejoin the ISR when another broker dies, even if a forgotten replication throttle is
// set.
func TestSlowBroker_StandsInForOneThatDies(t *testing.T) {
	withDiskFaultRig(t, nil, func(t *testing.T, f *flock, c *kgo.Client) {
		f.throttle(kadm.NewClient(c), "leader", "orders", 1)
		f.throttle(kadm.NewClient(c), "follower", "orders", 1)
		f.boxes[2].slowDisk(200 * time.Millisecond)
		<-time.After(15 * time.Second)
		f.produceToAll(c, 10, 20)
		f.boxes[0].powerCut(1)
		if waited := f.produceToAll(c, 20, 23); waited > 6*time.Second {
			t.Errorf("a write waited for %v", waited)
		}
		f.wantRoles(c, f.boxes[2], 0, 3)
		f.startAll()
		<-time.After(3 * time.Second) // until the slow broker's metadata also lists the restarted broker
		knowsAll := kadm.NewClient(f.client())
		defer knowsAll.Close()
		f.throttle(knowsAll, "leader", "orders", 1<<30)
		f.throttle(knowsAll, "follower", "orders", 1<<30)
		<-time.After(10 * time.Second)
		f.wantRoles(c, f.boxes[2], 0, 0)
		f.wantInAll(c, 2, 23)
	})
}

func TestSlowBroker_StaysAsTheOnlyCopyInAnotherRack(t *testing.T) {
	for racks, inSync := range map[string]int{"aab": 3, "abb": 0, "abc": 0} {
		withDiskFaultRig(t, func(f *flock) {
			for i, b := range f.boxes {
				b.extra = append(b.extra, setting("broker.rack", racks[i:i+1]))
			}
		}, func(_ *testing.T, f *flock, c *kgo.Client) {
			scalingRig{f, c}.mustIntend(wire.IntentDemote, 3)
			<-time.After(3 * time.Second)
			f.wantRoles(c, f.boxes[2], 0, inSync)
		})
	}
}

func TestSlowBroker_IsOnlyReportedBeforeTheUpgrade(t *testing.T) {
	withDiskFaultRig(t, func(f *flock) { f.boxes[0].level = meta.LevelUndelete }, func(t *testing.T, f *flock, c *kgo.Client) {
		f.boxes[2].slowDisk(200 * time.Millisecond)
		<-time.After(20 * time.Second)
		f.wantRoles(c, f.boxes[2], 1, 3)
		f.wantPage(f.boxes[activeOfThreeVoters(t, f)-1], "/v1/status", 200, `"slow-before-upgrade"`)
		if err := (scalingRig{f, c}).intend(wire.IntentDemote, 3); !strings.Contains(fmt.Sprint(err), "cluster upgrade") {
			t.Errorf("demote: %v", err)
		}
	})
}

// During a rolling restart under load, each broker stops as soon as the previous broker is ready. The ISR must
// never have fewer than two replicas.
func TestSlowBroker_RollingRestartKeepsTwoCopies(t *testing.T) {
	for _, minISR := range []string{"1", "2"} {
		prepare := func(f *flock) { f.extra = append(f.extra, setting("min.insync.replicas", minISR)) }
		withDiskFaultRig(t, prepare, func(t *testing.T, f *flock, c *kgo.Client) {
			f.boxes[2].slowDisk(200 * time.Millisecond)
			<-time.After(15 * time.Second)
			stop, written := make(chan struct{}, 1), make(chan int)
			go func() {
				n := 10
				for ; len(stop) == 0; n++ {
					f.produceToAll(c, n, n+1)
					<-time.After(50 * time.Millisecond)
				}
				written <- n
			}()
			for _, i := range []int{0, 1, 2, 0} {
				wantTwoCopiesDuring(t, f.boxes[(i+1)%2], stopping(f.boxes[i]))
				f.startAll()
				for began := time.Now(); time.Since(began) < 20*time.Second; <-time.After(10 * time.Millisecond) {
					if code, _ := f.get(f.boxes[i], "/readyz"); code == 200 {
						break
					}
				}
				f.wantPage(f.boxes[i], "/readyz", 200, "ok")
			}
			stop <- struct{}{}
			f.wantInAll(c, 2, <-written)
		})
	}
}

func wantTwoCopiesDuring(t *testing.T, observer *box, stopped <-chan time.Duration) {
	fewest := 3
	for len(stopped) == 0 {
		<-time.After(5 * time.Millisecond)
		seen, _ := observer.node.Peek("orders")
		fewest = min(fewest, len(seen.State.ISR))
	}
	if took := <-stopped; fewest < 2 || took > 15*time.Second {
		t.Errorf("a stop took %v, with %d in sync", took, fewest)
	}
}

// With 1.4 s per disk write under load, the broker's lag is never within an eighth of replica.lag.time.max.ms. It
// must still join the ISR when an operator ends its demotion.
func TestSlowBroker_JoinsWhenPromotedUnderLoad(t *testing.T) {
	withDiskFaultRig(t, nil, func(t *testing.T, f *flock, c *kgo.Client) {
		sick := f.boxes[activeOfThreeVoters(t, f)-1]
		sick.slowDisk(900 * time.Millisecond)
		<-time.After(30 * time.Second)
		f.wantRoles(c, sick, 0, 0)
		sick.slowDisk(1400 * time.Millisecond)
		for n, began := 0, time.Now(); time.Since(began) < 30*time.Second; n++ {
			if n == 50 {
				scalingRig{f, c}.mustIntend(wire.IntentPromote, sick.id)
			}
			for p := range int32(3) {
				c.Produce(t.Context(), &kgo.Record{Topic: "orders", Partition: p}, nil)
			}
			<-time.After(100 * time.Millisecond)
		}
		f.wantRoles(c, sick, 0, 3)
		f.wantNotLogged("fenced")
		sick.slowDisk(0)
	})
}

// The only other live voter takes longer to store a vote or an entry than the initial election and leader timeouts.
// The quorum must still work.
func TestSlowBroker_MakesAMajority(t *testing.T) {
	for _, write := range []time.Duration{700 * time.Millisecond, 2 * time.Second, 3 * time.Second} {
		for role, after := range map[string]int{"controller": 0, "other": 1} {
			t.Run(fmt.Sprint(write, " without the ", role), func(t *testing.T) {
				withDiskFaultRig(t, nil, func(t *testing.T, f *flock, c *kgo.Client) {
					active := int(activeOfThreeVoters(t, f)) - 1
					sick := f.boxes[(active+2)%3]
					sick.slowDisk(write)
					defer sick.slowDisk(0)
					<-time.After(40 * time.Second)
					f.boxes[(active+after)%3].powerCut(1)
					<-time.After(5*time.Second + 20*write)
					if waited := f.produceToAll(c, 10, 13); waited > 4*write {
						t.Errorf("a write waited for %v", waited)
					}
				})
			})
		}
	}
}
