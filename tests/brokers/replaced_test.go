package brokers_test

import (
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
)

// A replica that was replaced while its broker was down may be deleted only if another replica is known to have its
// records. Broker 1 has crashed and broker 2 has restarted, possibly from a backup, so the outcome depends on
// broker 4.
func TestReplaced_IsKeptUnlessAnotherReplicaHasRunOn(t *testing.T) {
	for name, x := range map[string]struct {
		before, meanwhile, after func(*flock)
		allCrash                 bool
		kept                     int
	}{
		"it has run on": {},
		"it has a new disk": {kept: 1, meanwhile: func(f *flock) {
			f.boxes[3].kill(1)
			f.boxes[3].ground = f.world.Host(f.boxes[3].host, 50)
			startFor(time.Minute, f.boxes[3])
		}},
		"it was not in sync": {kept: 1, before: func(f *flock) {
			f.boxes[3].hang(22 * time.Second)
			c := f.client()
			defer c.Close()
			f.produce(c, "orders", 0, 10, 20)
			f.awaitISR(c, "orders", 0, 2)
		}},
		"a start ends before the directory is set aside": {kept: 1, allCrash: true, after: func(f *flock) {
			good := f.boxes[0]
			good.ground.Disk.Inject(vfs.Fault{Op: vfs.OpRename, Path: "orders-0*", Err: syscall.EACCES})
			f.startAll()
			<-time.After(time.Second)
			good.kill(4)
			good.ground.Disk.Heal()
		}},
	} {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, 5007, 4, "broker.replace.after.ms", "60000")
			f.doors = true
			do := func(step func(*flock)) {
				if step != nil {
					step(f)
				}
			}
			f.startAll()
			defer f.stopAll()
			c, good := f.client(), f.boxes[0]
			defer c.Close()
			f.createOn(c, "orders", 1, "2", 1, 2, 4)
			f.produce(c, "orders", 0, 0, 10)
			<-time.After(time.Second)
			do(x.before)
			good.powerCut(1)
			if x.allCrash {
				f.boxes[3].powerCut(2)
				f.boxes[2].powerCut(2)
			}
			f.boxes[1].powerCut(3)
			startFor(time.Minute, slices.DeleteFunc(slices.Clone(f.boxes[1:]), func(b *box) bool { return b.node != nil })...)
			<-time.After(10 * time.Second) // until the restarted brokers rejoin the ISR
			do(x.meanwhile)
			<-time.After(80 * time.Second)
			do(x.after)
			f.startAll()
			if kept := good.files("", "-stray"); len(kept) != x.kept || len(good.files("", "orders-0")) > 0 {
				t.Errorf("%s: broker 1 has set aside %q, and still has %q", name, kept, good.files("", "orders-0"))
			}
		})
	}
}

// If the file with the time of its last run is corrupt, a broker cannot detect a wrong clock, so it must pause
// retention.
func TestLastRun_DamagedHoldsRetentionForAnHour(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 5008, 1, "log.retention.check.interval.ms", "60000")
		f.doors = true
		f.startAll()
		defer f.stopAll()
		c, b := f.client(), f.boxes[0]
		defer c.Close()
		f.createOn(c, "orders", 1, "1", 1)
		f.produce(c, "orders", 0, 0, 3)
		b.bootWith(month, func() {
			if err := b.ground.Disk.FlipBit(path.Join(dataDir, "holdfast.last-run"), 20); err != nil {
				t.Fatal(err)
			}
		})
		<-time.After(5 * time.Minute)
		wantValues(t, f.readAll("orders", 0, 3), numbers(0, 3))
		if said := b.check("clock").Reason; !strings.Contains(said, "holdfast.last-run") {
			t.Errorf("health says %q", said)
		}
	})
}

func TestLastRun_AFailedWriteShowsInHealth(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 5009, 1)
		f.doors = true
		f.startAll()
		defer f.stopAll()
		b := f.boxes[0]
		heal := b.ground.Disk.Inject(vfs.Fault{Path: "holdfast.last-run*", Err: syscall.EACCES})
		for _, warns := range []bool{true, false} {
			<-time.After(2 * time.Minute)
			if said := b.check("last run").Reason; strings.Contains(said, "permission denied") != warns {
				t.Errorf("health says %q", said)
			}
			heal()
		}
	})
}
