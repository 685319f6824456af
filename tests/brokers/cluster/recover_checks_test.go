package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/rescue"
	"holdfast/internal/cluster/rescue/survivor"
	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/auth"
	"holdfast/internal/storage/datadir"
	"holdfast/tests/harness/brokertest"
)

func TestRecover_AsksWhetherTheClusterWorks(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3300)
		defer f.StopAll()
		restored := copyTo(f.Brokers[0], f, "elsewhere")
		want := func(refusal string, secrets ...auth.Secret) {
			t.Helper()
			wantRefusal(restored, t, refusal, secrets...)
		}
		other := auth.NewSecret(f.World.Rand)
		want("the cluster works", other, f.Secret)
		want("--broker-secret-file")
		want("--broker-secret-file", other)

		f.Brokers[1].Kill(1) // the broker whose directory was copied is now part of the majority
		<-time.After(5 * time.Second)
		want("the cluster works", f.Secret)

		f.Brokers[0].Kill(2)
		<-time.After(5 * time.Second)
		want("", f.Secret) // only one of three brokers is running

		// Brokers with new disks wait for the quorum, as restarted Kubernetes pods do.
		for _, b := range f.Brokers[:2] {
			b.Env = f.World.Host(b.Host, 3310+uint64(b.ID))
		}
		gaveUp := make(chan []error)
		go func() { gaveUp <- startFor(10*time.Second, f.Brokers[:2]...) }()
		<-time.After(5 * time.Second)
		want("", f.Secret)
		<-gaveUp

		f.Brokers[2].Kill(3)
		want("")
		founding, err := f.Brokers[2].RecoverCluster()
		if err := errors.Join(err, f.Brokers[2].Start(context.Background())); err != nil {
			t.Fatal(err)
		}
		want("--join "+founding.String(), f.Secret)
	})
}

// Backups of all three brokers are recovered as a separate cluster next to the original, after the retention of
// their records has passed. The copy must not delete them at once.
func TestRecover_ACopyIsAClusterOfItsOwn(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3320)
		defer f.StopAll()
		c := f.Client()
		defer c.Close()
		drill := &brokertest.Cluster{T: t, World: f.World, Secret: f.Secret,
			Settings: []config.Setting{brokertest.Setting("log.retention.check.interval.ms", "1000")}}
		defer drill.StopAll()
		short := []kadm.AlterConfig{{Name: "retention.ms", Value: new("1000")}}
		if _, err := kadm.NewClient(c).AlterTopicConfigs(t.Context(), short, "orders"); err != nil {
			t.Fatal(err)
		}
		<-time.After(100 * time.Millisecond)
		for _, b := range f.Brokers {
			drill.Brokers = append(drill.Brokers, copyTo(b, drill, fmt.Sprint("drill", b.ID)))
		}
		founding, err := drill.Brokers[0].RecoverCopy(true, 2, 3)
		for _, b := range drill.Brokers[1:] {
			err = errors.Join(err, b.Offline(func(d *rescue.Directory) error { return errors.Join(d.AsCopy(), d.Join(founding)) }))
		}
		if err != nil {
			t.Fatal(err)
		}
		drill.StartAll()
		if id := drill.Brokers[1].Node.Identity().ClusterID; id == f.Brokers[1].Node.Identity().ClusterID {
			t.Errorf("both are cluster %s", id)
		}
		dc := drill.Client()
		defer dc.Close()
		drill.AwaitISR(dc, "orders", 0, 3)
		start := func(of *kadm.Client) int64 {
			<-time.After(40 * time.Second)
			offsets, err := of.ListStartOffsets(t.Context(), "orders")
			if err != nil {
				t.Fatal(err)
			}
			return offsets["orders"][0].Offset
		}
		if got := start(kadm.NewClient(dc)); got != 0 {
			t.Errorf("the copy has deleted the records below %d", got)
		}
		wantUndisturbed(f)
		resume := []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: config.DeletionPausedKey}}
		if _, err := kadm.NewClient(dc).AlterBrokerConfigs(t.Context(), resume); err != nil {
			t.Fatal(err)
		}
		if got := start(kadm.NewClient(dc)); got != 10 {
			t.Errorf("after the pause, the log starts at %d", got)
		}
	})
}

// Wherever a crash interrupts `cluster recover --as-copy`, the directory must stay unchanged or become a copy, even
// if the command is then repeated without the flag.
func TestRecover_ACopyStaysOneAfterACrash(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3330)
		b := f.Brokers[0]
		original := b.Node.Identity()
		f.StopAll()
		before := b.CopyDisk()
		for k, interrupted := 1, true; interrupted; k++ {
			b.RestoreDisk(before.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep}))
			b.Env.Disk.CrashAfter(k)
			_, err := b.RecoverCopy(true)
			if interrupted = b.Env.Disk.Crashed(); !interrupted && err != nil {
				t.Fatal(err)
			}
			b.Env = b.Env.Crash(uint64(k))
			var id datadir.Identity
			look := func(d *rescue.Directory) error {
				id = d.Identity()
				if id.Recovering == "" && id != original && !survivor.IsCopy(d.Remains().Image, b.ID) {
					return errors.New("it knows the addresses of the original")
				}
				return nil
			}
			if err = b.Offline(look); err == nil && id.Recovering != "" {
				_, err = b.RecoverCopy(false)
			}
			if err := errors.Join(err, b.Offline(look)); err != nil {
				t.Fatalf("crash %d: %v", k, err)
			}
			if (id != original || !interrupted) && id.ClusterID != survivor.CopyID(original.ClusterID, id.Founding) {
				t.Fatalf("crash %d: %+v, of %+v", k, id, original)
			}
		}
	})
}

// The brokers are stopped and backed up one after the other, and the copy is recovered from the newest backup. That
// backup knows of broker restarts and topics that the other backups lack.
func TestRecover_ACopyFromBackupsOfDifferentMoments(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3340)
		defer f.StopAll()
		drill := &brokertest.Cluster{T: t, World: f.World, Secret: f.Secret}
		defer drill.StopAll()
		for _, b := range f.Brokers {
			write(f, fmt.Sprint("before", b.ID), 0, 5)
			if err := b.Stop(); err != nil {
				t.Fatal(err)
			}
			drill.Brokers = append(drill.Brokers, copyTo(b, drill, fmt.Sprint("drill", b.ID)))
			f.StartAll()
		}
		founding, err := drill.Brokers[2].RecoverCopy(true, 1, 2)
		for _, b := range drill.Brokers[:2] {
			err = errors.Join(err, b.Offline(func(d *rescue.Directory) error { return errors.Join(d.AsCopy(), d.Join(founding)) }))
		}
		if err != nil {
			t.Fatal(err)
		}
		drill.StartAll()
		brokertest.WantValues(t, drill.ReadAll("orders", 0, 10), brokertest.Numbers(0, 10))
		brokertest.WantValues(t, drill.ReadAll("before3", 0, 5), brokertest.Numbers(0, 5))
	})
}
