package peer_test

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/server"
)

// speak sends something to a broker ten times a second until end is closed.
func (n *node) speak(to kafka.BrokerID, end chan struct{}) {
	probe := wire.NewFoundingProbeRequest()
	for {
		n.peers.For(to, peer.Control).Post(wire.KeyFoundingProbe, 0, &probe, nil)
		select {
		case <-end:
			return
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// TestPeers_SearchingBothersNobody: who is known by another name is asked for one that is
// gone, and not for each thing that is said to it.
func TestPeers_SearchingBothersNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := env.NewTest(1)
		a, c := start(t, network, 1, x, secretOf(1)), start(t, network, 3, x, secretOf(1))
		l, err := c.ground.Net.Listen("b3:9999")
		if err != nil {
			t.Fatal(err)
		}
		c.server.Serve(server.Listener{Name: "OTHER", Listener: dyingListener{l, c}})
		a.peers.Name([]string{"b2:9092", "b3:9999"})
		a.peers.SetAddress(2, "b2:9092")
		a.peers.SetAddress(3, "b3:9092")
		end := make(chan struct{})
		defer close(end)
		go a.speak(2, end)
		<-time.After(time.Minute)
		if n := c.taken.Load(); n == 0 || n > 60 {
			t.Errorf("%d connections within a minute, to look for another broker", n)
		}
	})
}

// TestPeers_WhoIsBackIsNotLookedForElsewhere: looking for a broker at addresses where nobody
// answers takes long, and ends when it has connected.
func TestPeers_WhoIsBackIsNotLookedForElsewhere(t *testing.T) {
	for phase := range 10 {
		synctest.Test(t, func(t *testing.T) {
			network := env.NewTest(1)
			a, b := start(t, network, 1, x, secretOf(1)), start(t, network, 2, x, secretOf(1))
			a.peers.SetAddress(2, "b2:9092")
			away := []string{"b2", "s1", "s2", "s3", "s4", "s5", "s6", "s7"}
			var names []string
			for _, host := range away[1:] {
				names = append(names, host+":9092")
			}
			a.peers.Name(names)
			network.Network.Partition([]string{"b1"}, away, true)
			end := make(chan struct{})
			defer close(end)
			go a.speak(2, end)
			<-time.After(10*time.Second + time.Duration(phase)*700*time.Millisecond)
			network.Network.Partition([]string{"b1"}, away[:1], false)
			back := time.Now()
			if _, err := b.probe("b1:9092"); err != nil {
				t.Fatal(err)
			}
			for b.taken.Load() == 0 && time.Since(back) < 10*time.Second {
				<-time.After(50 * time.Millisecond)
			}
			if took := time.Since(back); took > 1500*time.Millisecond {
				t.Errorf("phase %d: it is spoken to %v after it has connected", phase, took)
			}
		})
	}
}
