package brokers_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/datadir"
)

// TestCluster_DiskFullOnOneBroker: the disk of one broker of three fills. Others lead
// what it led, writes go on in every partition, and when space returns it is in sync
// again by itself. Nothing that was acknowledged is missing.
func TestCluster_DiskFullOnOneBroker(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		f := newFlock(t, 21, 3)
		for _, b := range f.boxes {
			b.ground.Disk.SetCapacity(1 << 30)
		}
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 3, 3)
		for p := range int32(3) {
			f.produce(c, "orders", p, 0, 20)
		}
		full := f.leader(c, "orders", 0)
		full.ground.Disk.SetCapacity(1) // everything that is there is more than that
		<-time.After(2 * time.Second)   // it looks at its free space once a second
		for p := range int32(3) {
			gap := f.produce(c, "orders", p, 20, 40)
			t.Logf("partition %d: the longest wait for an acknowledgement: %v", p, gap)
		}
		if next := f.leader(c, "orders", 0); next == full {
			t.Error("the broker without space leads")
		}
		full.ground.Disk.SetCapacity(1 << 30)
		for p := range int32(3) {
			f.awaitISR(c, "orders", p, 3)
			f.produce(c, "orders", p, 40, 50)
			wantValues(t, f.readAll("orders", p, 50), numbers(0, 50))
		}
	})
}

// TestCluster_StopOnAFullDisk: a broker that stops while its disk is full leaves no
// marker of a stop in order (KAFKA-13773). With space again it starts as after a crash,
// is in sync, and lacks nothing.
func TestCluster_StopOnAFullDisk(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 22, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 0, 20)
		full := f.leader(c, "orders", 0)
		full.ground.Disk.SetCapacity(1)
		if err := full.stop(); !errors.Is(err, vfs.ErrNoSpace) {
			t.Errorf("a stop without space says %v", err)
		}
		full.ground.Disk.SetCapacity(0)
		if epoch := full.believed(); epoch != datadir.NoBrokerEpoch {
			t.Errorf("it leaves the marker of epoch %d", epoch)
		}
		f.produce(c, "orders", 0, 20, 40)
		if err := full.start(context.Background()); err != nil {
			t.Fatal(err)
		}
		f.awaitISR(c, "orders", 0, 3)
		wantValues(t, f.readAll("orders", 0, 40), numbers(0, 40))
	})
}
