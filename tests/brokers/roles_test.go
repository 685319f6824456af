package brokers_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"holdfast/internal/protocol/kafka"
)

// TestRoles_ControllersApart: three controllers and three brokers found a cluster. The
// controllers vote and hold nothing; clients do not see them. One of them dies, and
// topics are still made.
func TestRoles_ControllersApart(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 900, 6)
		for i, b := range f.boxes {
			if b.role = "broker"; i >= 3 {
				b.role = "controller"
			}
		}
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.awaitVoting(c, 4, 5, 6)
		m, err := metadata(c)
		if err != nil || !slices.Equal(m.Brokers.NodeIDs(), []int32{1, 2, 3}) || !slices.Contains(m.Brokers.NodeIDs(), m.Controller) {
			t.Fatalf("clients see the brokers %v and controller %d: %v", m.Brokers.NodeIDs(), m.Controller, err)
		}
		f.createTopic(c, "orders", 6, -1)
		for p := range int32(6) {
			f.awaitISR(c, "orders", p, 3)
			f.produce(c, "orders", p, 0, 10)
		}
		f.boxes[3].kill(1)
		f.createTopic(c, "later", 1, 3)
		f.produce(c, "later", 0, 0, 10)
		f.boxes[0].kill(2)
		f.produce(c, "later", 0, 10, 20)
		wantValues(t, f.readAll("later", 0, 20), numbers(0, 20))
		f.startAll()
		f.awaitISR(c, "later", 0, 3)
	})
}

// TestRoles_VotesMove: the votes of three brokers go to controllers that come later, and
// to five members that an operator names, and back, while records are written.
func TestRoles_VotesMove(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		f := newFlock(t, 950, 6)
		for _, b := range f.boxes[3:] {
			b.role = "controller"
		}
		all := f.boxes
		f.boxes = all[:3]
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.awaitVoting(c, 1, 2, 3)
		next := 0
		write := func() { f.produce(c, "orders", 0, next, next+20); next += 20 }
		write()
		f.boxes = all
		f.startAll()
		f.awaitVoting(c, 4, 5, 6)
		write()
		f.name(c, "1,2,3,4,5")
		f.awaitVoting(c, 1, 2, 3, 4, 5)
		write()
		f.boxes[4].kill(1)
		f.boxes[0].kill(2)
		write() // three of five are left
		f.startAll()
		f.name(c, "1,2,3")
		f.awaitVoting(c, 1, 2, 3)
		f.name(c, "")
		f.awaitVoting(c, 4, 5, 6)
		write()
		wantValues(t, f.readAll("orders", 0, next), numbers(0, next))
	})
}

// TestRoles_RefusesToForgetReplicas: who holds partitions does not come back as a
// controller and nothing else.
func TestRoles_RefusesToForgetReplicas(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 960, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 0, 10)
		b := f.boxes[2]
		if err := b.stop(); err != nil {
			t.Fatal(err)
		}
		b.role = "controller"
		if err := b.start(context.Background()); !errors.Is(err, kafka.ErrInvalidRegistration) {
			t.Errorf("got %v", err)
		}
		b.node, b.role = nil, ""
		f.startAll()
		f.awaitISR(c, "orders", 0, 3)
	})
}
