package server

import (
	"slices"
	"testing"
	"testing/synctest"
)

// Handshake slots go first to clients that have already replied, then to the newest client. A client that has
// disconnected takes no slot.
func TestTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := &handshakeSlots{free: 1}
		if !all.acquire(false, nil) {
			t.Fatal("no turn where none is taken")
		}
		var order []string
		leave := make(chan struct{})
		for _, x := range []struct {
			name     string
			answered bool
			gone     chan struct{}
		}{{"first", false, nil}, {"second", false, nil}, {"leaves", false, leave}, {"answered", true, nil}, {"third", false, nil}} {
			go func() {
				if all.acquire(x.answered, x.gone) {
					order = append(order, x.name)
					all.release()
				}
			}()
			synctest.Wait()
		}
		close(leave)
		synctest.Wait()
		all.release()
		synctest.Wait()
		if want := []string{"answered", "third", "second", "first"}; !slices.Equal(order, want) {
			t.Errorf("turns went to %v, want %v", order, want)
		}
		if all.free != 1 || all.answered.Len()+all.fresh.Len() != 0 {
			t.Errorf("%d turns are free and %d wait at the end, want 1 and none", all.free, all.answered.Len()+all.fresh.Len())
		}
	})
}

// A slot that is granted just as its connection closes must not leak.
func TestTurns_GoneWithItsTurn(t *testing.T) {
	for range 2000 {
		all, gone, over := &handshakeSlots{free: 1}, make(chan struct{}), make(chan bool)
		all.acquire(false, nil)
		go func() { over <- all.acquire(false, gone) }()
		go close(gone)
		all.release()
		if <-over {
			all.release()
		}
		if all.free != 1 {
			t.Fatalf("%d turns are free, want 1", all.free)
		}
	}
}
