package brokers_test

import (
	"io"
	"net"
	"sync"
	"testing"
	"time"
)

// gateway passes connections to an address on to a broker, as a port that is published by
// another machine does. close ends it.
type gateway struct {
	mu    sync.Mutex
	ends  []io.Closer
	group sync.WaitGroup
}

func (g *gateway) add(c io.Closer) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ends = append(g.ends, c)
}

func (g *gateway) open(t *testing.T, b *box, host string) {
	from := b.f.world.Network.Host(host)
	l, err := from.Listen(b.gate)
	if err != nil {
		t.Fatal(err)
	}
	g.add(l)
	to := b.address()
	g.group.Go(func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := from.Dial(to, time.Second)
			if err != nil {
				_ = in.Close()
				continue
			}
			g.add(in)
			g.add(out)
			pass := func(to, from net.Conn) {
				_, _ = io.Copy(to, from)
				_, _ = to.Close(), from.Close()
			}
			g.group.Go(func() { pass(in, out) })
			g.group.Go(func() { pass(out, in) })
		}
	})
}

func (g *gateway) close() {
	g.mu.Lock()
	for _, c := range g.ends {
		_ = c.Close()
	}
	g.mu.Unlock()
	g.group.Wait()
}

// TestFounding_ByAnyAddress: brokers that advertise other ports than they listen on may be
// named by either. Each finds out by asking which address is its own, in a new cluster and
// when it comes back.
func TestFounding_ByAnyAddress(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 740, 3)
		var g gateway
		defer g.close()
		for i, gate := range []string{"gate1", "gate2", "gate3"} {
			f.boxes[i].gate = gate + ":19092"
			g.open(t, f.boxes[i], gate)
		}
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 0, 10)
		for _, b := range f.boxes {
			if err := b.stop(); err != nil {
				t.Fatal(err)
			}
		}
		f.startAll()
		f.produce(c, "orders", 0, 10, 20)
		wantValues(t, f.readAll("orders", 0, 20), numbers(0, 20))
	})
}
