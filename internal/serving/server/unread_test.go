package server_test

import (
	"encoding/binary"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/api"
	"holdfast/internal/serving/server"
)

// TestServer_RepliesThatNobodyReadsAreBounded: each of many clients asks for one long
// reply and never reads. Together they hold a bounded amount of memory, and whoever
// reads is served soon.
func TestServer_RepliesThatNobodyReadsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const (
			room     = 10 * longReply
			onTheWay = 2 // replies that the network takes of a connection
		)
		w := start(t, func(l *server.Limits) { l.ReplyMemory = room })
		defer w.stop()
		var deaf []net.Conn
		for range 200 {
			c := w.dial(t)
			defer c.Close()
			for i := range 6 {
				c.Write(request(3, int32(i), 0))
			}
			deaf = append(deaf, c)
		}
		<-time.After(10 * time.Millisecond)
		if n := int(w.echo.begun.Load()); n > onTheWay*len(deaf)+room/longReply { // else one more of each
			t.Errorf("%d replies of %d bytes were made in room for %d", n, longReply, room)
		}
		w.serves(t, 42*time.Second) // five of the 200 and more end in a second
		if n := w.server.Stats().ClosedSlow.Load(); n == 0 || int(n) > len(deaf) {
			t.Errorf("%d connections were closed", n)
		}
	})
}

// TestServer_RepliesBehindAParkedRequest: replies that cannot leave before an earlier one
// count too, though nobody is slow to read.
func TestServer_RepliesBehindAParkedRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients = 15
		w := start(t, func(l *server.Limits) { l.ReplyMemory = 5 * longReply })
		defer w.stop()
		for range clients {
			c := w.dial(t)
			defer c.Close()
			for i := range 6 {
				c.Write(request(int16(min(1+2*i, 3)), int32(i), 0)) // parked for a minute, then long replies
			}
		}
		<-time.After(10 * time.Millisecond)
		w.serves(t, (clients+2)*time.Second) // one ends in a second, or more
	})
}

// serves has another client ask for a long reply, and read it within that time. What the
// watch frees goes to anybody who waits: to this client at the latest when no other is left.
func (w *world) serves(t *testing.T, within time.Duration) {
	t.Helper()
	reads := w.dial(t)
	defer reads.Close()
	began := time.Now()
	reads.Write(request(3, 7, 0))
	if got := correlations(t, reads, 1); got[0] != 7 {
		t.Errorf("replies %v", got)
	}
	if took := time.Since(began); took > within {
		t.Errorf("the one that reads waited %v, want at most %v", took, within)
	}
}

// TestServer_RepliesThatAHandlerKeepsCount, as those in the queue do.
func TestServer_RepliesThatAHandlerKeepsCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, func(l *server.Limits) { l.ReplyMemory = longReply })
		defer w.stop()
		w.echo.asks = func(c *api.Conn) { c.Owes(2 * longReply) }
		c := w.dial(t)
		defer c.Close()
		if _, err := c.Write(request(0, 1, 0)); err != nil {
			t.Fatal(err)
		}
		<-time.After(2 * time.Second)
		if w.server.Stats().ClosedSlow.Load() == 0 {
			t.Error("the connection stays open")
		}
	})
}

func TestServer_WritesDoNotWaitForTheUnreadRepliesOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, func(l *server.Limits) { l.ReplyMemory = longReply })
		defer w.stop()
		deaf, producer := w.dial(t), w.dial(t)
		defer deaf.Close()
		defer producer.Close()
		for i := range 6 {
			if _, err := deaf.Write(request(3, int32(i), 0)); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(10 * time.Millisecond)
		write := request(0, 7, 0)
		binary.BigEndian.PutUint16(write[4:], uint16(wire.KeyProduce))
		binary.BigEndian.PutUint16(write[6:], 4)
		if _, err := producer.Write(write); err != nil {
			t.Fatal(err)
		}
		if correlations(t, producer, 1); w.server.Stats().ClosedSlow.Load() > 0 {
			t.Error("the write has waited until the other connection was closed")
		}
	})
}
