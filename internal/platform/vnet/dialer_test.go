package vnet_test

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
)

// withDialer runs a test in which the hosts "up" and "also-up" listen, "silent" drops all packets, and all others refuse.
func withDialer(t *testing.T, test func(*testing.T, *vnet.Mem, vnet.Dialer)) {
	synctest.Test(t, func(t *testing.T) {
		m := vnet.NewMem(clock.Real{}, 1)
		m.PowerOff("silent")
		for _, address := range []string{"up:1", "also-up:1"} {
			if _, err := m.Listen(address); err != nil {
				t.Fatal(err)
			}
		}
		m.SetName("store", "up")
		test(t, m, vnet.Dialer{Net: m.Host("a"), Clock: clock.Real{}, Limit: time.Second})
	})
}

func TestDialer_TheLookupAndEachAddressHaveTheirOwnLimits(t *testing.T) {
	for _, deadServers := range []time.Duration{0, 1, 2} {
		withDialer(t, func(t *testing.T, m *vnet.Mem, d vnet.Dialer) {
			m.SetDNS("a", vnet.DNS{Delay: deadServers * 5 * time.Second})
			m.SetName("store", "silent", "refusing", "silent", "silent", "silent", "up")
			if _, err := d.DialContext(t.Context(), "tcp", "store:1"); err != nil {
				t.Errorf("with %d dead name servers, the dial fails with %v, want a connection", deadServers, err)
			}
		})
	}
}

func TestDialer_RemembersNoAddress(t *testing.T) {
	for _, dns := range []vnet.DNS{{Lost: true}, {Delay: time.Minute}, {Denies: true}} {
		withDialer(t, func(t *testing.T, m *vnet.Mem, d vnet.Dialer) {
			if _, err := d.DialContext(t.Context(), "tcp", "store:1"); err != nil {
				t.Fatal(err)
			}
			m.SetDNS("a", dns)
			began := time.Now()
			_, err := d.DialContext(t.Context(), "tcp", "store:1")
			_, isLookup := errors.AsType[*net.DNSError](err)
			_, isDial := errors.AsType[vnet.DialError](err)
			if took := time.Since(began); !isLookup || !isDial || took > vnet.LookupWait {
				t.Errorf("with %+v, the dial ends after %v with %v, want a failed lookup within %v", dns, took, err, vnet.LookupWait)
			}
		})
	}
}

func TestDialer_TheContextEndsALookup(t *testing.T) {
	withDialer(t, func(t *testing.T, m *vnet.Mem, d vnet.Dialer) {
		m.SetDNS("a", vnet.DNS{Lost: true})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		_, err := d.DialContext(ctx, "tcp", "store:1")
		if took := time.Since(began); took != time.Second || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the dial ends after %v with %v, want the context's deadline after 1s", took, err)
		}
	})
}

func TestFirst_DoesNotWaitForASilentAddress(t *testing.T) {
	withDialer(t, func(t *testing.T, _ *vnet.Mem, d vnet.Dialer) {
		began := time.Now()
		_, at, _ := d.First(t.Context(), []string{"silent:1", "up:1"}, func(net.Conn) error {
			if took := time.Since(began); took >= d.Limit {
				t.Errorf("the second address connects after %v, want less than the limit of the first", took)
			}
			return nil
		})
		if at != "up:1" {
			t.Errorf("the accepted address is %q, want up:1", at)
		}
	})
}

func TestFirst_ClosesAConnectionThatComesSecond(t *testing.T) {
	withDialer(t, func(t *testing.T, m *vnet.Mem, d vnet.Dialer) {
		far, err := m.Listen("far:1")
		if err != nil {
			t.Fatal(err)
		}
		m.SetLink("a", "far", vnet.Link{Latency: 500 * time.Millisecond})
		uses := 0
		_, at, _ := d.First(t.Context(), []string{"far:1", "up:1"}, func(net.Conn) error {
			uses++
			return nil
		})
		if at != "up:1" || uses != 1 {
			t.Errorf("%q is accepted after %d uses, want up:1 after one", at, uses)
		}
		late, err := far.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := late.Read(make([]byte, 1)); err == nil {
			t.Error("the late connection carries data, want it closed")
		}
	})
}

func TestFirst_ReturnsTheErrorOfEachAddress(t *testing.T) {
	withDialer(t, func(t *testing.T, _ *vnet.Mem, d vnet.Dialer) {
		rejected := errors.New("rejected")
		conn, _, got := d.First(t.Context(), []string{"up:1", "refusing:1", "also-up:1"}, func(net.Conn) error { return rejected })
		if conn != nil || !errors.Is(got[0], rejected) || !vnet.IsRefused(got[1]) || !errors.Is(got[2], rejected) {
			t.Errorf("the errors are %v, want a rejection, a refusal and a rejection", got)
		}
	})
}

// A command sends its password to whoever is at the address, so its Resolver obeys the DNS.
func TestResolver_NoSuchHostEndsAnAddressByDefault(t *testing.T) {
	withDialer(t, func(t *testing.T, m *vnet.Mem, d vnet.Dialer) {
		d.Resolver = vnet.NewResolver(d.Net, d.Clock)
		defer d.Resolver.Close()
		if _, err := d.DialContext(t.Context(), "tcp", "store:1"); err != nil {
			t.Fatal(err)
		}
		m.SetDNS("a", vnet.DNS{Denies: true})
		_, err := d.DialContext(t.Context(), "tcp", "store:1")
		if lookup, ok := errors.AsType[*net.DNSError](err); !ok || !lookup.IsNotFound {
			t.Errorf("the dial ends with %v, want \"no such host\"", err)
		}
	})
}
