package peer_test

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/reach"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vnet"
)

// withNames runs a test in which broker 1 knows broker 2 as "two", a name that the DNS resolves to "old". That address
// leads to broker 2. The address "silent" drops all packets, and every other address refuses connections.
func withNames(t *testing.T, test func(t *testing.T, network *vnet.Mem, a *node)) {
	synctest.Test(t, func(t *testing.T) {
		ground := env.NewTest(1)
		a := start(t, ground, 1, x, secretOf(1))
		start(t, ground, 2, x, secretOf(1))
		start(t, ground, 3, x, secretOf(1))
		ground.Network.PowerOff("silent")
		ground.Network.SetAddress("old", "b2")
		ground.Network.SetName("two", "old")
		a.peers.SetAddress(2, "two:9092")
		test(t, ground.Network, a)
	})
}

var failingDNS = []vnet.DNS{{Lost: true}, {Delay: 5 * time.Second}, {Denies: true}, {Denies: true, Delay: 5 * time.Second}}

func mustReach(t *testing.T, a *node) {
	t.Helper()
	if _, err := a.submit(2, "hello", 5*time.Second); err != nil {
		t.Fatalf("broker 2 is not reached: %v", err)
	}
}

func sawDeath(a *node) (saw bool) {
	for _, l := range a.losses() {
		saw = saw || l.Refused
	}
	return saw
}

func TestDial_UsesTheLastAddressWhileTheDNSFails(t *testing.T) {
	for _, dns := range failingDNS {
		withNames(t, func(t *testing.T, network *vnet.Mem, a *node) {
			mustReach(t, a)
			network.SetDNS("b1", dns)
			for range 30 {
				began := time.Now()
				result, err := a.peers.Probe(context.Background(), 2)
				if err != nil || result.Link.State != reach.Healthy || time.Since(began) >= reach.ProbeEvery/2 {
					t.Fatalf("with %+v, a probe takes %v and ends with %v, want a prompt success", dns, time.Since(began), err)
				}
				if err := a.peers.Handshake(2); err != nil {
					t.Fatalf("with %+v, a new connection fails: %v", dns, err)
				}
				<-time.After(time.Second)
			}
		})
	}
}

func TestDial_ALateFirstAnswerServesTheNextAttempt(t *testing.T) {
	withNames(t, func(t *testing.T, network *vnet.Mem, a *node) {
		network.SetDNS("b1", vnet.DNS{Delay: 5 * time.Second})
		if _, isLookup := errors.AsType[*net.DNSError](a.peers.Handshake(2)); !isLookup {
			t.Error("the first attempt does not fail with the lookup")
		}
		a.peers.AwaitLookup(context.Background(), "two:9092")
		mustReach(t, a)
	})
}

func TestDial_ANewAddressWins(t *testing.T) {
	for _, delay := range []time.Duration{0, 5 * time.Second} {
		withNames(t, func(t *testing.T, network *vnet.Mem, a *node) {
			mustReach(t, a)
			network.SetDNS("b1", vnet.DNS{Delay: delay})
			afterAnswer := func(addresses ...string) error {
				<-time.After(delay + time.Second)
				network.SetName("two", addresses...)
				_ = a.peers.Handshake(2) // It starts the lookup.
				<-time.After(delay + time.Second)
				return a.peers.Handshake(2)
			}
			if err := afterAnswer(); err != nil || !a.peers.IsNameDenied(2) {
				t.Errorf("delay %v: after \"no such host\", the dial ends with %v, want the old address and a denied name", delay, err)
			}
			if afterAnswer("b3") == nil {
				t.Errorf("delay %v: broker 2 is reached although its name leads to broker 3", delay)
			}
			network.SetAddress("old", "silent")
			if err := afterAnswer("b2"); err != nil {
				t.Errorf("delay %v: broker 2 is not found at its new address: %v", delay, err)
			}
			if a.peers.IsNameDenied(2) {
				t.Errorf("delay %v: the name counts as denied, although the DNS knows it again", delay)
			}
		})
	}
}

func TestDial_AFailureNamesADenial(t *testing.T) {
	for _, wasKnown := range []bool{false, true} {
		withNames(t, func(t *testing.T, network *vnet.Mem, a *node) {
			if wasKnown {
				mustReach(t, a)
			}
			network.SetName("two")
			network.SetAddress("old", "refusing")
			err := a.peers.Handshake(2)
			if lookup, ok := errors.AsType[*net.DNSError](err); !ok || !lookup.IsNotFound {
				t.Errorf("known before: %v; the error is %v, want \"no such host\" in it", wasKnown, err)
			}
		})
	}
}

func TestDial_TriesEveryAddressAndThenPrefersTheProvenOne(t *testing.T) {
	withNames(t, func(t *testing.T, network *vnet.Mem, a *node) {
		network.SetName("two", "silent", "refusing", "b3", "old")
		mustReach(t, a)
		began := time.Now()
		if err := a.peers.Handshake(2); err != nil || time.Since(began) > 0 {
			t.Errorf("the next connection takes %v and ends with %v, want no wait", time.Since(began), err)
		}
	})
}

// The name has up to three addresses, each of which refuses (r), has no route (n), is silent (s), or leads to the
// broker (b) or to another one (o). One of them, or none, is the address that last worked.
func TestRefused_EveryCombinationOfAddresses(t *testing.T) {
	hosts := map[rune]string{'r': "refusing", 'n': vnet.NoRoute, 's': "silent", 'b': "b2", 'o': "b3"}
	// These are the only deaths. The address that last worked is in upper case.
	deaths := strings.Fields("r R rr Rr rR Rn nR rrr Rrr rRr rrR Rnn nRn nnR Rrn Rnr rRn nRr rnR nrR")
	combinations := []string{""}
	for i := 0; len(combinations[i]) < 3; i++ {
		for _, outcome := range "rnsbo" {
			combinations = append(combinations, combinations[i]+string(outcome))
		}
	}
	withNames(t, func(t *testing.T, network *vnet.Mem, a *node) {
		for _, outcomes := range combinations[1:] {
			addresses := []string{"ip0", "ip1", "ip2"}[:len(outcomes)]
			for worked := -1; worked < len(outcomes); worked++ {
				name, last := outcomes, "old"
				if worked >= 0 {
					name, last = outcomes[:worked]+strings.ToUpper(outcomes[worked:worked+1])+outcomes[worked+1:], addresses[worked]
				}
				network.SetAddress(last, "b2")
				network.SetName("two", last)
				if err := a.peers.Handshake(2); err != nil {
					t.Fatal(err)
				}
				network.SetName("two", addresses...)
				for i, outcome := range outcomes {
					network.SetAddress(addresses[i], hosts[outcome])
				}
				want := slices.Contains(deaths, name)
				if got, err := a.peers.Refused(2); got != want {
					t.Errorf("%s: Refused = %v (%v), want %v", name, got, err, want)
				}
				err := a.peers.Handshake(2)
				if isReached := strings.Contains(outcomes, "b"); vnet.IsRefused(err) != want || (err == nil) != isReached {
					t.Errorf("%s: a link's dial ends with %v, want a refusal: %v, a connection: %v", name, err, want, isReached)
				}
			}
		}
	})
}

func TestRefused_SeesADeathBesideAnAddressWithoutARoute(t *testing.T) {
	withNames(t, func(t *testing.T, network *vnet.Mem, a *node) {
		network.SetName("two", vnet.NoRoute, "old")
		mustReach(t, a)
		network.Kill("b2")
		<-time.After(time.Second)
		if !sawDeath(a) {
			t.Errorf("the losses are %+v, want a death", a.losses())
		}
	})
}

func TestRefused_SeesADeathWithoutTheDNS(t *testing.T) {
	withNames(t, func(t *testing.T, network *vnet.Mem, a *node) {
		mustReach(t, a)
		network.SetDNS("b1", vnet.DNS{Lost: true})
		network.Kill("b2")
		<-time.After(time.Second)
		if refused, err := a.peers.Refused(2); !refused || !sawDeath(a) {
			t.Errorf("Refused = %v (%v) and the losses are %+v, want a death in both", refused, err, a.losses())
		}
		a.mu.Lock()
		a.epoch++ // It has restarted, perhaps at another address.
		a.mu.Unlock()
		if refused, _ := a.peers.Refused(2); refused {
			t.Error("the old address is held against the next incarnation")
		}
	})
}

// Another machine takes over the address of a running broker, resets its connections and refuses new ones.
func TestRefused_NotAtAnAddressThatALiveBrokerHasLeft(t *testing.T) {
	for _, dns := range failingDNS {
		withNames(t, func(t *testing.T, network *vnet.Mem, a *node) {
			mustReach(t, a)
			network.SetDNS("b1", dns)
			network.SetName("two", "b2")
			network.SetAddress("old", "refusing")
			network.Reset("b1", "b2")
			<-time.After(time.Second)
			if refused, err := a.peers.Refused(2); refused || err == nil || sawDeath(a) {
				t.Errorf("with %+v, Refused = %v (%v) and the losses are %+v, want no death", dns, refused, err, a.losses())
			}
		})
	}
}

func TestClose_EndsALookup(t *testing.T) {
	withNames(t, func(t *testing.T, network *vnet.Mem, a *node) {
		network.SetDNS("b1", vnet.DNS{Lost: true})
		a.peers.Watch(2)
		synctest.Wait()
		began := time.Now()
		a.peers.Close()
		if took := time.Since(began); took > 0 {
			t.Errorf("Close took %v, want no wait for the DNS", took)
		}
	})
}
