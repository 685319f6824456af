package brokers_test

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
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
	"holdfast/internal/storage/datadir"
)

// offline opens the data directory of a stopped broker, and calls `do` with it.
func (b *box) offline(do func(d *rescue.Directory) error) error {
	d, err := b.open()
	if err != nil {
		return err
	}
	return errors.Join(do(d), d.Close())
}

func TestRecover_AsksWhetherTheClusterWorks(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3300)
		defer f.stopAll()
		restored := f.boxes[0].copyTo(f, "elsewhere")
		want := func(refusal string, secrets ...auth.Secret) {
			t.Helper()
			restored.wantRefusal(t, refusal, secrets...)
		}
		other := auth.NewSecret(f.world.Rand)
		want("the cluster works", other, f.secret)
		want("--broker-secret-file")
		want("--broker-secret-file", other)

		f.boxes[1].kill(1) // the broker whose directory was copied is now part of the majority
		<-time.After(5 * time.Second)
		want("the cluster works", f.secret)

		f.boxes[0].kill(2)
		<-time.After(5 * time.Second)
		want("", f.secret) // only one of three brokers is running

		// Brokers with new disks wait for the quorum, as restarted Kubernetes pods do.
		for _, b := range f.boxes[:2] {
			b.ground = f.world.Host(b.host, 3310+uint64(b.id))
		}
		gaveUp := make(chan []error)
		go func() { gaveUp <- startFor(10*time.Second, f.boxes[:2]...) }()
		<-time.After(5 * time.Second)
		want("", f.secret)
		<-gaveUp

		f.boxes[2].kill(3)
		want("")
		founding, err := f.boxes[2].foundAnew()
		if err := errors.Join(err, f.boxes[2].start(context.Background())); err != nil {
			t.Fatal(err)
		}
		want("--join "+founding.String(), f.secret)
	})
}

// foundCopy runs the equivalent of `holdfast cluster recover`, with --as-copy if `flag` is true.
func (b *box) foundCopy(flag bool, others ...kafka.BrokerID) (founding kafka.Founding, err error) {
	err = b.offline(func(d *rescue.Directory) (err error) {
		if flag {
			err = d.AsCopy()
		}
		var plan *survivor.Plan
		if founding = d.Founding(); err == nil && !d.IsDecided() {
			plan, err = d.Plan(others, false)
		}
		if err != nil {
			return err
		}
		return d.Found(plan)
	})
	return founding, err
}

// Backups of all three brokers are recovered as a separate cluster next to the original, after the retention of
// their records has passed. The copy must not delete them at once.
func TestRecover_ACopyIsAClusterOfItsOwn(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3320)
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		drill := &flock{t: t, world: f.world, secret: f.secret, extra: []config.Setting{setting("log.retention.check.interval.ms", "1000")}}
		defer drill.stopAll()
		short := []kadm.AlterConfig{{Name: "retention.ms", Value: new("1000")}}
		if _, err := kadm.NewClient(c).AlterTopicConfigs(t.Context(), short, "orders"); err != nil {
			t.Fatal(err)
		}
		<-time.After(100 * time.Millisecond)
		for _, b := range f.boxes {
			drill.boxes = append(drill.boxes, b.copyTo(drill, fmt.Sprint("drill", b.id)))
		}
		founding, err := drill.boxes[0].foundCopy(true, 2, 3)
		for _, b := range drill.boxes[1:] {
			err = errors.Join(err, b.offline(func(d *rescue.Directory) error { return errors.Join(d.AsCopy(), d.Join(founding)) }))
		}
		if err != nil {
			t.Fatal(err)
		}
		drill.startAll()
		if id := drill.boxes[1].node.Identity().ClusterID; id == f.boxes[1].node.Identity().ClusterID {
			t.Errorf("both are cluster %s", id)
		}
		dc := drill.client()
		defer dc.Close()
		drill.awaitISR(dc, "orders", 0, 3)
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
		f.wantUndisturbed()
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
	bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3330)
		b := f.boxes[0]
		original := b.node.Identity()
		f.stopAll()
		before := b.copyDisk()
		for k, interrupted := 1, true; interrupted; k++ {
			b.restore(before.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep}))
			b.ground.Disk.CrashAfter(k)
			_, err := b.foundCopy(true)
			if interrupted = b.ground.Disk.Crashed(); !interrupted && err != nil {
				t.Fatal(err)
			}
			b.ground = b.ground.Crash(uint64(k))
			var id datadir.Identity
			look := func(d *rescue.Directory) error {
				id = d.Identity()
				if id.Recovering == "" && id != original && !survivor.IsCopy(d.Remains().Image, b.id) {
					return errors.New("it knows the addresses of the original")
				}
				return nil
			}
			if err = b.offline(look); err == nil && id.Recovering != "" {
				_, err = b.foundCopy(false)
			}
			if err := errors.Join(err, b.offline(look)); err != nil {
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
	bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3340)
		defer f.stopAll()
		drill := &flock{t: t, world: f.world, secret: f.secret}
		defer drill.stopAll()
		for _, b := range f.boxes {
			f.write(fmt.Sprint("before", b.id), 0, 5)
			if err := b.stop(); err != nil {
				t.Fatal(err)
			}
			drill.boxes = append(drill.boxes, b.copyTo(drill, fmt.Sprint("drill", b.id)))
			f.startAll()
		}
		founding, err := drill.boxes[2].foundCopy(true, 1, 2)
		for _, b := range drill.boxes[:2] {
			err = errors.Join(err, b.offline(func(d *rescue.Directory) error { return errors.Join(d.AsCopy(), d.Join(founding)) }))
		}
		if err != nil {
			t.Fatal(err)
		}
		drill.startAll()
		wantValues(t, drill.readAll("orders", 0, 10), numbers(0, 10))
		wantValues(t, drill.readAll("before3", 0, 5), numbers(0, 5))
	})
}
