package server_test

import (
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/server"
)

// After a connection limit is lowered, more connections are open than it allows. They must not use up the
// connections reserved for brokers.
func TestServer_TheReserveOutlastsALoweredLimit(t *testing.T) {
	for _, lowered := range []string{"max.connections", "max.connections.per.ip"} {
		synctest.Test(t, func(t *testing.T) {
			var open, perIP atomic.Int32
			open.Store(100)
			perIP.Store(100)
			w := &world{net: vnet.NewMem(&clock.Wall{}, 1), echo: &echo{}, wall: &clock.Wall{}}
			limits := server.DefaultLimits()
			limits.BrokerReserve = 2
			w.server = server.New(server.Options{Handler: w.echo, Clock: w.wall, Limits: limits, Log: slog.New(slog.DiscardHandler),
				Connections: func(string) (int, int) { return int(open.Load()), int(perIP.Load()) }})
			defer w.stop()
			l, err := w.net.Listen("broker:9092")
			if err != nil {
				t.Fatal(err)
			}
			w.server.Serve(server.Listener{Name: "PLAINTEXT", Listener: l})
			want := func(key kafka.APIKey, answered bool, what string) net.Conn {
				c := w.dial(t)
				t.Cleanup(func() { _ = c.Close() })
				f := request(0, 1, 1)
				binary.BigEndian.PutUint16(f[4:], uint16(key))
				_, _ = c.Write(f) // a rejection shows up in the read
				if _, err := io.ReadFull(c, make([]byte, 8)); (err == nil) != answered {
					t.Errorf("%s, %s: %v", lowered, what, err)
				}
				synctest.Wait()
				return c
			}
			for range 5 {
				want(wire.KeyFetch, true, "a client before")
			}
			map[string]*atomic.Int32{"max.connections": &open, "max.connections.per.ip": &perIP}[lowered].Store(1)
			want(wire.KeyFetch, false, "a client afterwards")
			first := want(wire.KeyBrokerHello, true, "the first of the reserve")
			want(wire.KeyBrokerHello, true, "the second")
			want(wire.KeyBrokerHello, false, "one more")
			_ = first.Close() // the next connection checks the effect
			synctest.Wait()
			want(wire.KeyBrokerHello, true, "one in the place of the first")
		})
	}
}

func TestServer_ASilentOneMakesRoomWhileOthersSitInTheReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, func(l *server.Limits) { l.Connections, l.BrokerReserve = 1, 2 })
		defer w.stop()
		for range 3 {
			silent := w.dial(t)
			t.Cleanup(func() { _ = silent.Close() })
			synctest.Wait()
		}
		clock.Real{}.Sleep(server.DefaultLimits().Proof - time.Second)
		c := w.dial(t)
		defer c.Close()
		_, _ = c.Write(request(0, 1, 0)) // a rejection shows up in the read
		correlations(t, c, 1)
	})
}

func TestServer_TheReserveGrowsWithTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{net: vnet.NewMem(&clock.Wall{}, 1), echo: &echo{}, wall: &clock.Wall{}}
		w.server = server.New(server.Options{Handler: w.echo, Clock: w.wall, Limits: server.DefaultLimits(),
			Log:         slog.New(slog.DiscardHandler),
			Connections: func(string) (int, int) { return 1, 1000 }, Members: func() int { return 100 }})
		defer w.stop()
		l, err := w.net.Listen("broker:9092")
		if err != nil {
			t.Fatal(err)
		}
		w.server.Serve(server.Listener{Name: "PLAINTEXT", Listener: l})
		for n := range 402 {
			c := w.dial(t)
			t.Cleanup(func() { _ = c.Close() })
			f := request(0, 1, 1)
			binary.BigEndian.PutUint16(f[4:], uint16(wire.KeyBrokerHello))
			_, _ = c.Write(f) // a rejection shows up in the read
			if _, err := io.ReadFull(c, make([]byte, 8)); (err == nil) != (n <= 400) {
				t.Fatalf("connection %d: %v", n, err)
			}
		}
	})
}
