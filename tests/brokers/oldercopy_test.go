package brokers_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/quorum"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/datadir"
	"holdfast/tests/harness/sizetest"
)

// copyDisk is the disk as it is at this moment, as a snapshot of a machine is.
func (b *box) copyDisk() *vfs.Mem {
	return b.ground.Disk.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep})
}

// restore puts an older disk into a machine that is down.
func (b *box) restore(disk *vfs.Mem) { b.ground.FS, b.ground.Disk = disk, disk }

// TestOlderCopy_ComesBackByItself: a broker gets an older copy of its disk. It is found
// out before anybody counts on it, comes back as a new member, gets a vote and what it
// lacks, and nothing that was acknowledged is lost, also when the other two are the next
// to go.
func TestOlderCopy_ComesBackByItself(t *testing.T) {
	for seed := range 3 {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, uint64(300+seed*10), 3)
			f.startAll()
			defer f.stopAll()
			c := f.client()
			defer c.Close()
			f.createTopic(c, "orders", 2, 3)
			f.produce(c, "orders", 0, 0, 30)
			b := f.boxes[seed]
			was := b.node.Identity()
			backup := b.copyDisk()
			f.produce(c, "orders", 0, 30, 60)
			f.createTopic(c, "later", 1, 3)
			<-time.After(2 * time.Second)
			b.kill(uint64(seed))
			f.produce(c, "orders", 0, 60, 70)
			b.restore(backup)
			began := time.Now()
			f.startAll()
			is := b.node.Identity()
			t.Logf("broker %d is back after %v", b.id, time.Since(began))
			if is.DirectoryID == was.DirectoryID || is.ClusterID != was.ClusterID || !is.Replaces.IsZero() {
				t.Errorf("the directory was %+v and is %+v", was, is)
			}
			f.awaitVoters(c, 3, is.DirectoryID)
			f.awaitISR(c, "orders", 0, 3)
			f.awaitISR(c, "later", 0, 3)
			if kept := b.aside(t); len(kept) != 2 {
				t.Errorf("set aside: %v", kept)
			}
			n := 70
			for i, other := range f.boxes {
				if other != b {
					other.powerCut(uint64(i))
					f.produce(c, "orders", 0, n, n+10)
					n += 10
					f.startAll()
					f.awaitISR(c, "orders", 0, 3)
				}
			}
			wantValues(t, f.readAll("orders", 0, n), numbers(0, n))
		})
	}
}

// TestOlderCopy_FoundByItsStartCounter: of a broker without a vote nobody recalls terms
// and entries. Its start counter, which every registration carries, tells the copy: to
// the voters that it asks, and to the controller, also where the counter is the same.
func TestOlderCopy_FoundByItsStartCounter(t *testing.T) {
	for restarts := 1; restarts <= 2; restarts++ {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, uint64(340+restarts), 4)
			f.startAll()
			defer f.stopAll()
			c := f.client()
			defer c.Close()
			f.createTopic(c, "orders", 1, 4)
			f.produce(c, "orders", 0, 0, 10)
			b := f.boxes[3]
			was := b.node.Identity()
			backup := b.copyDisk()
			for i := range restarts {
				b.kill(uint64(i))
				f.startAll()
			}
			f.awaitISR(c, "orders", 0, 4)
			f.produce(c, "orders", 0, 10, 20)
			b.kill(9)
			b.restore(backup)
			b.said = &journal{}
			f.startAll()
			if said := b.said.String(); restarts > 1 && !strings.Contains(said, ", start 3 and") {
				t.Errorf("no voter told it:\n%s", said)
			}
			if is := b.node.Identity(); is.DirectoryID == was.DirectoryID || is.Starts != 1 {
				t.Errorf("%d restarts: the directory was %+v and is %+v", restarts, was, is)
			}
			f.awaitISR(c, "orders", 0, 4)
			f.produce(c, "orders", 0, 20, 30)
			wantValues(t, f.readAll("orders", 0, 30), numbers(0, 30))
		})
	}
}

// comingBack is what a start does with an older copy until its new member has a place.
type comingBack func(d *datadir.Dir, o quorum.Options) error

func placeThenMark(d *datadir.Dir, o quorum.Options) error {
	q, err := quorum.Open(o)
	if err != nil {
		return err
	}
	return errors.Join(d.MarkFounded(), q.Close())
}

func markThenPlace(d *datadir.Dir, o quorum.Options) error {
	if err := d.MarkFounded(); err != nil {
		return err
	}
	q, err := quorum.Open(o)
	if err == nil {
		err = q.Close()
	}
	return err
}

// again is one start of a directory that is an older copy, or that was one.
func again(ground *env.Test, olderCopy bool, back comingBack) (id datadir.Identity, err error) {
	quiet := slog.New(slog.DiscardHandler)
	d, err := datadir.Open(datadir.Options{Env: ground.Env, Dir: dataDir, NodeID: kafka.NoBroker, OlderCopy: olderCopy, JournalBytes: 1 << 20, Log: quiet})
	if err != nil {
		return id, err
	}
	defer func() { _ = d.Close() }()
	id = d.Identity()
	return id, back(d, quorum.Options{Env: ground.Env, Dir: dataDir, Self: id.NodeID, ClusterID: id.ClusterID, DirectoryID: id.DirectoryID,
		Founded: id.Founded, Replaces: id.Replaces, Log: quiet})
}

// crashWhileComingBack interrupts the change of identity at each of its operations,
// loses power in several ways, and starts again, without being told that the directory
// is an older copy: it is the member that it was, whole, or a new one. The metadata of
// the old one is there in either case.
func crashWhileComingBack(t *testing.T, back comingBack) error {
	t.Helper()
	ways := sizetest.Pick[uint64](1, 2)
	for k := 0; ; k++ {
		for seed := range ways {
			ground := env.NewTest(seed)
			was, err := again(ground, false, placeThenMark)
			if err != nil {
				return err
			}
			metadata := snapshots(t, ground, quorum.StateDirectory)
			ground.Disk.CrashAfter(k)
			_, err = again(ground, true, back)
			whole := err == nil && !ground.Disk.Crashed()
			after := ground.Crash(seed)
			is, err := again(after, false, back)
			if err != nil {
				return fmt.Errorf("crash at operation %d, seed %d: the next start: %w", k, seed, err)
			}
			place := quorum.StateDirectory
			if is.DirectoryID != was.DirectoryID {
				place += "." + was.DirectoryID.String() + "-stray"
			} else if whole {
				return fmt.Errorf("crash at operation %d, seed %d: it has the identity that it had", k, seed)
			}
			if got := snapshots(t, after, place); !slices.Equal(got, metadata) {
				return fmt.Errorf("crash at operation %d, seed %d: the metadata was %v and is %v", k, seed, metadata, got)
			}
			if whole && seed == ways-1 {
				t.Logf("%d operations", k)
				return nil
			}
		}
	}
}

// snapshots lists the snapshots of the metadata in a directory.
func snapshots(t *testing.T, ground *env.Test, dir string) (names []string) {
	t.Helper()
	entries, err := ground.FS.ReadDir(path.Join(dataDir, dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name, quorum.SnapshotSuffix) {
			names = append(names, e.Name)
		}
	}
	return names
}

func TestOlderCopy_CrashAtEveryWrite(t *testing.T) {
	bubble(t, func(t *testing.T) {
		if err := crashWhileComingBack(t, placeThenMark); err != nil {
			t.Error(err)
		}
		if err := crashWhileComingBack(t, markThenPlace); err == nil {
			t.Error("the wrong order is not noticed")
		} else {
			t.Logf("mark first: %v", err)
		}
	})
}

// TestOlderCopy_BrokerCrashesWhileItComesBack does the same with whole brokers. In the
// end the first copy comes back, of a directory that was replaced long ago.
func TestOlderCopy_BrokerCrashesWhileItComesBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 360, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 0, 10)
		b, n := f.boxes[1], 10
		first, was := b.copyDisk(), kafka.DirectoryID{}
		restore := func(disk *vfs.Mem, k int) {
			f.produce(c, "orders", 0, n, n+2)
			f.createTopic(c, fmt.Sprint("topic", n), 1, 3)
			f.awaitISR(c, fmt.Sprint("topic", n), 0, 3) // the copied broker knows, too
			<-time.After(time.Second)
			n += 2
			b.kill(uint64(k))
			b.restore(disk)
		}
		for k := 1; ; k += 1 + k/sizetest.Pick(1, 4) {
			f.awaitVoters(c, 3, b.node.Identity().DirectoryID)
			was = b.node.Identity().DirectoryID
			restore(b.copyDisk(), k)
			b.ground.Disk.CrashAfter(k)
			ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
			err := b.start(ctx)
			cancel()
			whole := err == nil && !b.ground.Disk.Crashed()
			if b.node != nil {
				b.powerCut(uint64(1000 + k))
			} else {
				b.ground = b.ground.Crash(uint64(1000 + k))
			}
			f.startAll()
			f.awaitISR(c, "orders", 0, 3)
			if b.node.Identity().DirectoryID == was {
				t.Errorf("crash at operation %d: it is the member that it was", k)
			}
			if whole {
				t.Logf("%d operations", k)
				break
			}
		}
		restore(first, 2000)
		f.startAll()
		f.awaitISR(c, "orders", 0, 3)
		wantValues(t, f.readAll("orders", 0, n), numbers(0, n))
	})
}

// aside lists what was set aside on a broker's disk.
func (b *box) aside(t *testing.T) (names []string) {
	t.Helper()
	entries, err := b.ground.FS.ReadDir(dataDir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name, "-stray") {
			names = append(names, e.Name)
		}
	}
	return names
}
