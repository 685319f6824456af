package brokers_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/lifecycle"
)

// TestStart_DirectoryOfAnotherCluster: a founded directory that is pointed at a
// running cluster is refused, in words that name both, and is as it was.
func TestStart_DirectoryOfAnotherCluster(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 7, 4)
		stranger := f.boxes[3]
		stranger.alone = true
		if err := stranger.start(context.Background()); err != nil {
			t.Fatal(err)
		}
		own := stranger.node.Identity()
		if err := stranger.stop(); err != nil {
			t.Fatal(err)
		}
		f.boxes = f.boxes[:3]
		f.startAll()
		defer f.stopAll()
		theirs := f.boxes[0].node.Identity().ClusterID
		stranger.alone = false
		began := time.Now()
		err := stranger.start(context.Background())
		var foreign *lifecycle.ForeignClusterError
		if !errors.As(err, &foreign) {
			t.Fatalf("start: %v", err)
		}
		for _, word := range []string{dataDir, own.ClusterID.String(), theirs.String(), foreign.Address, "another directory"} {
			if !strings.Contains(err.Error(), word) {
				t.Errorf("%q is not in: %v", word, err)
			}
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("refused after %v", took)
		}
		var nc net.Conn
		if nc, err = f.world.Network.Host("client").Dial(stranger.address(), time.Second); err == nil {
			_ = nc.Close()
			t.Error("it still listens")
		}
		stranger.alone = true
		if err := stranger.start(context.Background()); err != nil {
			t.Fatalf("alone again: %v", err)
		}
		defer func() { _ = stranger.stop() }()
		if got := stranger.node.Identity(); got.ClusterID != own.ClusterID || got.DirectoryID != own.DirectoryID {
			t.Errorf("the directory was %+v and is %+v", own, got)
		}
	})
}

// TestStart_StrangerThatSpeaksLater: a named address is silent while a broker starts, and
// turns out to belong to another cluster. A start that waits ends and says so; a broker
// that serves goes on, says so, and nothing is exchanged.
func TestStart_StrangerThatSpeaksLater(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 9, 4)
		all, stranger, first := f.boxes, f.boxes[3], f.boxes[0]
		f.boxes = all[:3]
		f.startAll()
		defer func() { f.boxes = all; f.stopAll() }()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 0, 10)
		if err := first.stop(); err != nil {
			t.Fatal(err)
		}
		first.said, f.boxes = &journal{}, all
		if err := first.start(context.Background()); err != nil {
			t.Fatal(err)
		}
		stranger.alone = true
		if err := stranger.start(context.Background()); err != nil {
			t.Fatal(err)
		}
		own, theirs := first.node.Identity().ClusterID, stranger.node.Identity().ClusterID
		<-time.After(15 * time.Second)
		if said := first.said.String(); strings.Count(said, "belongs to another cluster, and is ignored") != 1 || !strings.Contains(said, theirs.String()) {
			t.Errorf("not said once that %s is of cluster %s:\n%s", stranger.address(), theirs, said)
		}
		f.boxes = all[:3] // for clients
		f.awaitISR(c, "orders", 0, 3)
		f.produce(c, "orders", 0, 10, 20)
		wantValues(t, f.readAll("orders", 0, 20), numbers(0, 20))

		if err := stranger.stop(); err != nil {
			t.Fatal(err)
		}
		f.stopAll()
		f.boxes = all
		failed := make(chan error)
		go func() { failed <- first.start(context.Background()) }() // no majority
		<-time.After(5 * time.Second)
		if err := stranger.start(context.Background()); err != nil {
			t.Fatal(err)
		}
		err := <-failed
		if foreign, ok := errors.AsType[*lifecycle.ForeignClusterError](err); !ok || foreign.Own != own || foreign.Address != stranger.address() {
			t.Errorf("start: %v", err)
		}
		if got := stranger.node.Identity().ClusterID; got != theirs {
			t.Errorf("the stranger came into cluster %s", got)
		}
	})
}

// TestStart_AllAtOnceDoNotWaitForEachOther: brokers that ask each other at their
// start answer each other as well, although none of them serves anything yet.
func TestStart_AllAtOnceDoNotWaitForEachOther(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 8, 3)
		f.startAll()
		defer f.stopAll()
		for round := range 3 {
			for i, b := range f.boxes {
				b.kill(uint64(round*3 + i))
			}
			began := time.Now()
			f.startAll()
			// An election at most: without answers it is a second more.
			if took := time.Since(began); took > 900*time.Millisecond {
				t.Errorf("round %d: %v", round, took)
			}
		}
	})
}
