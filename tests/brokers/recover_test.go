package brokers_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/datadir"
	"holdfast/tests/harness/sizetest"
)

// TestRecover_TwoOfThreeDisksAreLost: the cluster goes on from the third with every
// acknowledged record, position and setting; who was given up stays out, from whichever
// side it is tried; new brokers get the copies that there were before.
func TestRecover_TwoOfThreeDisksAreLost(t *testing.T) {
	for seed := range sizetest.Pick(2, 3) {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, uint64(900+seed*10), 3)
			f.startAll()
			defer f.stopAll()
			c := f.client()
			defer func() { c.Close() }()
			minISR := "2"
			if _, err := kadm.NewClient(c).CreateTopic(context.Background(), 2, 3, map[string]*string{"min.insync.replicas": &minISR}, "orders"); err != nil {
				t.Fatal(err)
			}
			f.produce(c, "orders", 0, 0, 50)
			commit(t, c, "workers", 20)
			left, lost := f.boxes[seed], f.boxes[(seed+1)%3]
			for i, b := range f.boxes {
				b.powerCut(uint64(seed*3 + i))
			}
			old := lost.ground
			founding, err := left.foundAnew()
			if err != nil || founding.Number() != 1 {
				t.Fatalf("found anew: %v, %v", founding, err)
			}
			if err := left.start(context.Background()); err != nil {
				t.Fatal(err)
			}
			c.Close()
			c = f.client(kgo.SeedBrokers(left.address()))
			f.produce(c, "orders", 0, 50, 60) // with min.insync.replicas=2 and one copy
			wantValues(t, f.readAll("orders", 0, 60), numbers(0, 60))
			at, err := kadm.NewClient(c).FetchOffsets(context.Background(), "workers")
			if o, _ := at.Lookup("orders", 0); err != nil || o.At != 20 {
				t.Errorf("the group is at %v (%v), want 20", o.At, err)
			}

			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			if err := lost.start(ctx); err == nil || !strings.Contains(err.Error(), "was recovered without the data directory") {
				t.Fatalf("a lost broker comes back: %v", err)
			}
			lost.node, lost.ground = nil, old

			for _, b := range f.boxes {
				if b != left {
					b.ground = f.world.Host(b.host, uint64(seed)+uint64(b.id)+50) // a new disk
				}
			}
			f.startAll()
			f.awaitISR(c, "orders", 0, 3)
			f.awaitISR(c, "orders", 1, 3)
			left.powerCut(uint64(seed)) // the next disk to go
			f.produce(c, "orders", 0, 60, 70)
			wantValues(t, f.readAll("orders", 0, 70), numbers(0, 70))
		})
	}
}

// TestRecover_LostBrokersAreNoMajority: two lost brokers that come back together are the old
// quorum, and serve while no survivor can be reached. When one can, they end.
func TestRecover_LostBrokersAreNoMajority(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 950, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 0, 10)
		for i, b := range f.boxes {
			b.powerCut(uint64(i))
		}
		left := f.boxes[0]
		if _, err := left.foundAnew(); err != nil {
			t.Fatal(err)
		}
		errs := make(chan error)
		for _, b := range f.boxes[1:] {
			go func() { errs <- b.start(context.Background()) }()
		}
		if err := errors.Join(<-errs, <-errs); err != nil {
			t.Fatal(err)
		}
		if err := left.start(context.Background()); err != nil {
			t.Fatal(err)
		}
		for _, b := range f.boxes[1:] {
			select {
			case <-b.node.Done():
				if err := b.node.Err(); err == nil || !strings.Contains(err.Error(), "was recovered without") {
					t.Errorf("broker %d ends: %v", b.id, err)
				}
			case <-time.After(30 * time.Second):
				t.Errorf("broker %d goes on in the cluster of before", b.id)
			}
		}
		select {
		case <-left.node.Done():
			t.Errorf("the survivor ends: %v", left.node.Err())
		default:
		}
	})
}

// join is `holdfast cluster recover --join` on a broker that is down.
func (b *box) join(founding kafka.Founding) error {
	d, err := b.open()
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Join(founding)
}

// TestRecover_OtherSurvivorsBringTheirRecords: of five brokers the disks of three are lost,
// and with them the quorum. What only another survivor has is there when it is brought
// over, also where the first one was not in sync.
func TestRecover_OtherSurvivorsBringTheirRecords(t *testing.T) {
	for seed := range 2 {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, uint64(960+seed*10), 5)
			f.startAll()
			defer f.stopAll()
			c := f.client()
			defer func() { c.Close() }()
			survivors := f.boxes[3:]
			f.createTopic(c, "orders", 10, 3)
			for p := range int32(10) {
				f.produce(c, "orders", p, 0, 10)
			}
			// The first survivor lags behind from here on.
			survivors[0].powerCut(uint64(seed))
			for p := range int32(10) {
				f.produce(c, "orders", p, 10, 30)
			}
			before, err := metadata(c, "orders")
			if err != nil {
				t.Fatal(err)
			}
			for i, b := range f.boxes {
				if b.node != nil {
					b.powerCut(uint64(i))
				}
			}
			founding, err := survivors[0].foundAnew(survivors[1].id)
			if err != nil {
				t.Fatal(err)
			}
			if err := survivors[0].start(context.Background()); err != nil {
				t.Fatal(err)
			}
			if err := survivors[1].join(founding); err != nil {
				t.Fatal(err)
			}
			if err := survivors[1].start(context.Background()); err != nil {
				t.Fatal(err)
			}
			c.Close()
			c = f.client(kgo.SeedBrokers(survivors[0].address(), survivors[1].address()))
			for p := range int32(10) {
				replicas, want := before.Topics["orders"].Partitions[p].Replicas, 0
				for _, id := range replicas {
					switch f.boxes[id-1] {
					case survivors[0]:
						want = max(want, 10)
					case survivors[1]:
						want = 30
					}
				}
				if want == 0 {
					continue // no copy is left
				}
				f.leader(c, "orders", p)
				wantValues(t, f.readAll("orders", p, want), numbers(0, want))
				f.produce(c, "orders", p, want, want+5)
				wantValues(t, f.readAll("orders", p, want+5), numbers(0, want+5))
			}
		})
	}
}

// TestRecover_OfOneThatWasCutOff: what was acknowledged without the survivor is not there.
// When another directory turns up later and is brought over, its log gives way to the one
// that clients have gone on with, and what it had beyond that is kept.
func TestRecover_OfOneThatWasCutOff(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 980, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer func() { c.Close() }()
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 0, 40)
		cut, found := f.boxes[2], f.boxes[0]
		f.world.Network.Partition([]string{cut.host}, f.others(cut), true)
		f.produce(c, "orders", 0, 40, 60)
		for i, b := range f.boxes {
			b.powerCut(uint64(i))
		}
		f.world.Network.Partition([]string{cut.host}, f.others(cut), false)
		founding, err := cut.foundAnew()
		if err != nil {
			t.Fatal(err)
		}
		if err := cut.start(context.Background()); err != nil {
			t.Fatal(err)
		}
		c.Close()
		c = f.client(kgo.SeedBrokers(cut.address()))
		f.produce(c, "orders", 0, 100, 110) // at the offsets that the lost records had
		wantValues(t, f.readAll("orders", 0, 50), append(numbers(0, 40), numbers(100, 110)...))

		if err := found.join(founding); err != nil {
			t.Fatal(err)
		}
		if err := found.start(context.Background()); err != nil {
			t.Fatal(err)
		}
		f.awaitISR(c, "orders", 0, 2)
		wantValues(t, f.readAll("orders", 0, 50), append(numbers(0, 40), numbers(100, 110)...))
		kept, err := found.ground.FS.ReadDir(path.Join(dataDir, datadir.KeptName))
		if err != nil || !slices.ContainsFunc(kept, func(e vfs.DirEntry) bool { return strings.HasPrefix(e.Name, "orders-0.") }) {
			t.Errorf("kept: %v (%v)", kept, err)
		}
	})
}

// TestRecover_CrashAtEveryWrite: wherever a crash interrupts the command, the directory is
// what it was, or the command goes on; no broker starts in between.
func TestRecover_CrashAtEveryWrite(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 940, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 0, 20)
		left := f.boxes[0]
		for i, b := range f.boxes {
			b.powerCut(uint64(i))
		}
		before := left.copyDisk()
		for k, interrupted := 1, true; interrupted; k++ {
			left.restore(before.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep}))
			left.ground.Disk.CrashAfter(k)
			_, err := left.foundAnew()
			if interrupted = left.ground.Disk.Crashed(); !interrupted && err != nil {
				t.Fatalf("found anew: %v", err)
			}
			left.ground = left.ground.Crash(uint64(k))
			d, err := left.open()
			if err != nil {
				t.Fatalf("crash %d: %v", k, err)
			}
			recovering, founding := d.Identity().Recovering, d.Identity().Founding
			d.Close()
			if recovering != "" {
				if err := left.start(context.Background()); !errors.As(err, new(*datadir.IdentityError)) {
					t.Fatalf("crash %d: a broker starts in the middle: %v", k, err)
				}
			}
			if founding == 0 || recovering != "" {
				if _, err := left.foundAnew(); err != nil {
					t.Fatalf("crash %d: the command does not go on: %v", k, err)
				}
			}
			if k%10 == 0 || !interrupted {
				if err := left.start(context.Background()); err != nil {
					t.Fatalf("crash %d: %v", k, err)
				}
				wantValues(t, f.readAll("orders", 0, 20), numbers(0, 20))
				left.powerCut(uint64(k))
			}
			if !interrupted {
				t.Log(fmt.Sprint(k, " writes"))
			}
		}
	})
}

// TestRecover_NobodyIsMissing: a broker that needs no other one is not founded anew, which
// would only shut older versions out.
func TestRecover_NobodyIsMissing(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 990, 1)
		f.boxes[0].alone = true
		f.startAll()
		defer f.stopAll()
		f.boxes[0].powerCut(1)
		if _, err := f.boxes[0].foundAnew(); err == nil || !strings.Contains(err.Error(), "start this broker") {
			t.Errorf("founded anew: %v", err)
		}
		f.startAll()
	})
}

// TestRecover_WhoNeverStoppedEndsToo: the others were cut off, not lost, and are the old
// quorum all the time. They end when they reach the one that was founded anew.
func TestRecover_WhoNeverStoppedEndsToo(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 955, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 0, 10)
		<-time.After(time.Minute) // each has met the others
		left := f.boxes[0]
		f.world.Network.Partition([]string{left.host}, f.others(left), true)
		left.powerCut(1)
		if _, err := left.foundAnew(); err != nil {
			t.Fatal(err)
		}
		if err := left.start(context.Background()); err != nil {
			t.Fatal(err)
		}
		f.world.Network.Partition([]string{left.host}, f.others(left), false)
		for _, b := range f.boxes[1:] {
			select {
			case <-b.node.Done():
				if err := b.node.Err(); err == nil || !strings.Contains(err.Error(), "was recovered without") {
					t.Errorf("broker %d ends: %v", b.id, err)
				}
			case <-time.After(time.Minute):
				t.Errorf("broker %d goes on in the cluster of before", b.id)
			}
		}
		select {
		case <-left.node.Done():
			t.Errorf("the survivor ends: %v", left.node.Err())
		default:
		}
	})
}
