package cluster_test

import (
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
)

// A replica that was replaced while its broker was down may be deleted only if another replica is known to have its
// records. Broker 1 has crashed and broker 2 has restarted, possibly from a backup, so the outcome depends on
// broker 4.
func TestReplaced_IsKeptUnlessAnotherReplicaHasRunOn(t *testing.T) {
	for name, x := range map[string]struct {
		before, meanwhile, after func(*brokertest.Cluster)
		allCrash                 bool
		kept                     int
	}{
		"it has run on": {},
		"it has a new disk": {kept: 1, meanwhile: func(f *brokertest.Cluster) {
			f.Brokers[3].Kill(1)
			f.Brokers[3].Env = f.World.Host(f.Brokers[3].Host, 50)
			startFor(time.Minute, f.Brokers[3])
		}},
		"it was not in sync": {kept: 1, before: func(f *brokertest.Cluster) {
			f.Brokers[3].HangDisk(22 * time.Second)
			c := f.Client()
			defer c.Close()
			f.Produce(c, "orders", 0, 10, 20)
			f.AwaitISR(c, "orders", 0, 2)
		}},
		"a start ends before the directory is set aside": {kept: 1, allCrash: true, after: func(f *brokertest.Cluster) {
			good := f.Brokers[0]
			good.Env.Disk.Inject(vfs.Fault{Op: vfs.OpRename, Path: "orders-0*", Err: syscall.EACCES})
			f.StartAll()
			<-time.After(time.Second)
			good.Kill(4)
			good.Env.Disk.Heal()
		}},
	} {
		brokertest.Bubble(t, func(t *testing.T) {
			f := brokertest.New(t, brokertest.Options{Brokers: 4, Seed: 5007, AdminListeners: true,
				Settings: []string{"broker.replace.after.ms", "60000"}})
			do := func(step func(*brokertest.Cluster)) {
				if step != nil {
					step(f)
				}
			}
			f.StartAll()
			c, good := f.Client(), f.Brokers[0]
			defer c.Close()
			f.CreateOn(c, "orders", 1, "2", 1, 2, 4)
			f.Produce(c, "orders", 0, 0, 10)
			<-time.After(time.Second)
			do(x.before)
			good.PowerCut(1)
			if x.allCrash {
				f.Brokers[3].PowerCut(2)
				f.Brokers[2].PowerCut(2)
			}
			f.Brokers[1].PowerCut(3)
			startFor(time.Minute, slices.DeleteFunc(slices.Clone(f.Brokers[1:]),
				func(b *brokertest.Broker) bool { return b.Node != nil })...)
			<-time.After(10 * time.Second) // until the restarted brokers rejoin the ISR
			do(x.meanwhile)
			<-time.After(80 * time.Second)
			do(x.after)
			f.StartAll()
			if kept := good.Files("", "-stray"); len(kept) != x.kept || len(good.Files("", "orders-0")) > 0 {
				t.Errorf("%s: broker 1 has set aside %q, and still has %q", name, kept, good.Files("", "orders-0"))
			}
		})
	}
}

// If the file with the time of its last run is corrupt, a broker cannot detect a wrong clock, so it must pause
// retention.
func TestLastRun_DamagedHoldsRetentionForAnHour(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 5008, AdminListeners: true,
			Settings: []string{"log.retention.check.interval.ms", "60000"}})
		c, b := f.Client(), f.Brokers[0]
		defer c.Close()
		f.CreateOn(c, "orders", 1, "1", 1)
		f.Produce(c, "orders", 0, 0, 3)
		b.BootWith(month, func() {
			if err := b.Env.Disk.FlipBit(path.Join(brokertest.DataDir, "holdfast.last-run"), 20); err != nil {
				t.Fatal(err)
			}
		})
		<-time.After(5 * time.Minute)
		brokertest.WantValues(t, f.ReadAll("orders", 0, 3), brokertest.Numbers(0, 3))
		if said := b.Check("clock").Reason; !strings.Contains(said, "holdfast.last-run") {
			t.Errorf("health says %q", said)
		}
	})
}

func TestLastRun_AFailedWriteShowsInHealth(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 5009, AdminListeners: true})
		b := f.Brokers[0]
		heal := b.Env.Disk.Inject(vfs.Fault{Path: "holdfast.last-run*", Err: syscall.EACCES})
		for _, warns := range []bool{true, false} {
			<-time.After(2 * time.Minute)
			if said := b.Check("last run").Reason; strings.Contains(said, "permission denied") != warns {
				t.Errorf("health says %q", said)
			}
			heal()
		}
	})
}
