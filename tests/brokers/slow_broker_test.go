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

// wantRoles counts the partitions of orders that a broker leads, and those in whose ISR it is.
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
				sickCluster(t, nil, func(t *testing.T, f *flock, c *kgo.Client) {
					sick := f.boxes[(int(activeOfThreeVoters(t, f))-1+after)%3]
					slowDown(sick, 200*time.Millisecond)
					<-time.After(15 * time.Second)
					f.wantRoles(c, sick, 0, 0)
					f.produceToAll(c, 10, 11) // the client finds the leaders
					if waited := f.produceToAll(c, 11, 20); waited > 50*time.Millisecond || activeOfThreeVoters(t, f) == sick.id {
						t.Errorf("a write waited for %v, and the controller is %d", waited, activeOfThreeVoters(t, f))
					}
					slowDown(sick, 0)
					<-time.After(65 * time.Second)
					f.wantRoles(c, sick, 0, 3)
					f.wantInAll(c, 3, 20)
					f.wantUnsaid("fenced")
				})
			})
		}
	}
}

// A throttle that somebody forgot does not hold it back.
func TestSlowBroker_StandsInForOneThatDies(t *testing.T) {
	sickCluster(t, nil, func(t *testing.T, f *flock, c *kgo.Client) {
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
		f.throttle(kadm.NewClient(c), "leader", "orders", 1<<30)
		f.throttle(kadm.NewClient(c), "follower", "orders", 1<<30)
		<-time.After(10 * time.Second)
		f.wantRoles(c, f.boxes[2], 0, 0)
		f.wantInAll(c, 2, 23)
	})
}

func TestSlowBroker_StaysAsTheOnlyCopyInAnotherRack(t *testing.T) {
	for racks, inSync := range map[string]int{"aab": 3, "abb": 0, "abc": 0} {
		sickCluster(t, func(f *flock) {
			for i, b := range f.boxes {
				b.extra = append(b.extra, setting("broker.rack", racks[i:i+1]))
			}
		}, func(_ *testing.T, f *flock, c *kgo.Client) {
			grower{f, c}.mustIntend(wire.IntentDemote, 3)
			<-time.After(3 * time.Second)
			f.wantRoles(c, f.boxes[2], 0, inSync)
		})
	}
}

func TestSlowBroker_IsOnlyReportedBeforeTheUpgrade(t *testing.T) {
	sickCluster(t, func(f *flock) { f.boxes[0].level = meta.LevelUndelete }, func(t *testing.T, f *flock, c *kgo.Client) {
		f.boxes[2].slowDisk(200 * time.Millisecond)
		<-time.After(20 * time.Second)
		f.wantRoles(c, f.boxes[2], 1, 3)
		if err := (grower{f, c}).intend(wire.IntentDemote, 3); !strings.Contains(fmt.Sprint(err), "cluster upgrade") {
			t.Errorf("demote: %v", err)
		}
	})
}
