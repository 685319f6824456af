package brokers_test

import (
	"context"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/datadir"
)

// believed is the epoch that the next registration from this disk would be believed for.
func (b *box) believed() kafka.BrokerEpoch {
	b.f.t.Helper()
	disk := b.ground.Disk.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep})
	ground := *b.ground
	ground.FS, ground.Disk = disk, disk
	d, err := datadir.Open(datadir.Options{Env: ground.Env, Dir: dataDir, NodeID: b.id, Undecided: true, Log: quietLog()})
	if err != nil {
		b.f.t.Fatal(err)
	}
	defer d.Close()
	return d.PreviousEpoch()
}

// TestMarker_HalfAStartLeavesNone: only an incarnation that had all its logs may say that
// it stopped in order. One whose start is given up at any moment says nothing, nor does
// one that runs without a log that does not open; and the marker from before is gone.
func TestMarker_HalfAStartLeavesNone(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 510, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 0, 10)
		b := f.boxes[2]
		stopInOrder := func() {
			t.Helper()
			if err := b.stop(); err != nil {
				t.Fatal(err)
			}
			if b.believed() == datadir.NoBrokerEpoch {
				t.Fatal("a stop in order leaves no marker")
			}
		}
		stopInOrder()
		failed := 0
		for patience := time.Duration(0); ; patience += time.Millisecond {
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			err := b.start(ctx)
			cancel()
			if err == nil {
				break
			}
			failed++
			b.node = nil
			if epoch := b.believed(); epoch != datadir.NoBrokerEpoch {
				t.Errorf("a start that was given up after %v (%v) leaves the marker of epoch %d", patience, err, epoch)
			}
		}
		if failed == 0 {
			t.Error("no start failed: nothing was shown")
		}
		f.awaitISR(c, "orders", 0, 3)
		stopInOrder()
		heal := b.ground.Disk.Inject(vfs.Fault{Op: vfs.OpOpen, Path: dataDir + "/orders-0/*.log"})
		if err := b.start(context.Background()); err != nil {
			t.Fatal(err)
		}
		_ = b.stop()
		heal()
		if epoch := b.believed(); epoch != datadir.NoBrokerEpoch {
			t.Errorf("a broker without one of its logs leaves the marker of epoch %d", epoch)
		}
	})
}
