package brokers_test

import (
	"bytes"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
)

// bulk writes records of 500 KB with distinct keys. 34 such records fill an archive chunk.
func (v archiveRig) bulk(topic string, records int) {
	c := v.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer c.Close()
	for i := range records {
		r := &kgo.Record{Topic: topic, Key: fmt.Append(nil, i), Value: bytes.Repeat([]byte{byte(i)}, 500_000)}
		v.must(c.ProduceSync(v.t.Context(), r).FirstErr())
	}
}

// watchChunks returns a function that counts the chunk uploads that have started, including failed uploads.
func (v archiveRig) watchChunks() (count func() int) {
	var mu sync.Mutex
	names := map[string]bool{}
	v.store.SetLatency(v.world.Clock, func(op vfs.Op, name string, _ int) time.Duration {
		mu.Lock()
		defer mu.Unlock()
		if op == vfs.OpWrite && strings.HasSuffix(name, ".chunk.tmp") {
			names[name] = true
		}
		return 0
	})
	return func() int {
		mu.Lock()
		defer mu.Unlock()
		return len(names)
	}
}

// startUnarchivedRig starts a cluster that has records in the topic "orders", and whose archive is not initialized
// yet.
func startUnarchivedRig(t *testing.T, records int, settings ...string) archiveRig {
	v := newArchiveRig(t, 1, "log.cleaner.backoff.ms", "200")
	v.begin()
	v.topic("orders", 1, settings...)
	v.bulk("orders", records)
	return v
}

// startCompactedRig starts a cluster with a compacted topic whose backup is correct only with all three chunks: a
// key of the first chunk was overwritten in the last.
func startCompactedRig(t *testing.T) archiveRig {
	v := startUnarchivedRig(t, 80, "cleanup.policy", "compact", "max.compaction.lag.ms", "500")
	v.bulk("orders", 1)
	<-time.After(5 * time.Second)
	v.must(v.admin.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Key: []byte("last"), Value: []byte("v")}).FirstErr())
	v.eventually("it is compacted", func() bool { return v.readAll("orders", 0, 1)[0].Offset > 0 })
	return v
}

func (v archiveRig) wantWhole(point string) {
	v.t.Helper()
	v.must(v.verifyPoint(point))
}

// corruptLog flips a bit at byte position `at` of the log of "orders", with the broker stopped.
func (v archiveRig) corruptLog(at int64) {
	b := v.boxes[0]
	v.must(b.stop())
	for _, name := range b.files("orders-0", ".log") {
		name = path.Join(dataDir, "orders-0", path.Base(name))
		info, err := b.ground.Disk.Stat(name)
		v.must(err)
		if 0 <= at && at < info.Size {
			v.must(b.ground.Disk.FlipBit(name, at))
		}
		at -= info.Size
	}
	v.startAll()
}

func TestArchive_ADamagedBatchIsUploadedUpToOnce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startUnarchivedRig(t, 72, "segment.bytes", "8388608")
		v.corruptLog(25_250_000)
		puts := v.watchChunks()
		v.call(archivecall.Call{Kind: archivecall.Init})
		v.awaitTrouble(archivecall.Unreadable, trouble.Warning)
		<-time.After(20 * time.Second)
		if puts() != 2 {
			t.Fatalf("%d chunks were put", puts())
		}
		v.setForAll(config.ArchiveIntervalKey, "10000")
		if h := v.anyPoint(); h.Incomplete != 1 || h.Bytes < 24_000_000 || puts() != 2 {
			t.Errorf("after %d puts, the point lacks records from before the damage: %+v", puts(), h)
		}
	})
}

func TestArchive_ADamagedCompactedLogIsUploadedOnce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startCompactedRig(t)
		v.corruptLog(25_250_000)
		puts := v.watchChunks()
		v.call(archivecall.Call{Kind: archivecall.Init})
		v.awaitTrouble(archivecall.Unreadable, trouble.Warning)
		<-time.After(20 * time.Second)
		if puts() != 2 {
			t.Fatalf("%d chunks were put", puts())
		}
		<-time.After(3 * time.Minute) // by then the leader has scanned for orphaned objects
		if puts() != 2 || len(v.stored(".chunk")) != 2 || len(v.stored(".manifest")) != 0 {
			t.Errorf("after %d puts the store has %q", puts(), v.stored(""))
		}
	})
}

func TestArchive_AnUploadGoesOnWhereItHasFailed(t *testing.T) {
	for kind, start := range map[string]func(*testing.T) archiveRig{
		"ordinary":  func(t *testing.T) archiveRig { return startUnarchivedRig(t, 80) },
		"compacted": startCompactedRig,
	} {
		t.Run(kind, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				v := start(t)
				puts := v.watchChunks()
				v.store.Inject(vfs.Fault{Op: vfs.OpRename, Path: "*.chunk*", After: 1, Times: 2})
				v.store.Inject(vfs.Fault{Op: vfs.OpRename, Path: "*.manifest*", Times: 1})
				v.call(archivecall.Call{Kind: archivecall.Init})
				h := v.point()
				if puts() != 3+2 || len(v.stored(".chunk")) != 3 {
					t.Errorf("after %d puts the store has %q", puts(), v.stored(".chunk"))
				}
				v.wantWhole(h.Point)
				v.awaitNoTrouble()
			})
		})
	}
}

func TestArchive_AManifestWaitsForTheController(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := newArchiveRig(t, 2)
		v.boxes[0].role, v.boxes[1].role = "controller", "broker"
		v.begin()
		v.call(archivecall.Call{Kind: archivecall.Init})
		v.topic("orders", 1)
		v.point()
		puts, heal := v.watchChunks(), v.store.Inject(vfs.Fault{Op: vfs.OpCreate, Path: "*.chunk.tmp"})
		v.bulk("orders", 36)
		v.must(v.boxes[0].stop())
		heal()
		<-time.After(2 * time.Minute)
		if len(v.stored(".manifest")) == 0 {
			t.Fatal("nothing was uploaded: this test shows nothing")
		}
		if puts() != 1 {
			t.Errorf("%d chunks were put", puts())
		}
		v.startAll()
		v.wantWhole(v.point().Point)
	})
}

// plantLeftover stores an orphaned chunk, like an upload whose process was killed. The chunk's version is the
// version of the only manifest plus `ahead`.
func (v archiveRig) plantLeftover(ahead int64, size int) (name string) {
	manifest := v.stored(".manifest")[0]
	version, _ := archive.VersionOf(path.Base(manifest))
	name = path.Join(path.Dir(manifest), archive.Name(version+ahead, 7, archive.KindChunk))
	v.must(vfs.WriteFile(v.store, name, make([]byte, size)))
	return name
}

func (v archiveRig) awaitGone(name string) {
	v.t.Helper()
	v.eventually(name+" is deleted", func() bool { return !slices.Contains(v.stored(""), name) })
}

func TestArchive_LeftoversGoBeforeAnyPointExpires(t *testing.T) {
	for kind, later := range map[string]int{"idle": 0, "written": 3} {
		t.Run(kind, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				v := startArchiveRig(t, 1, config.ArchiveIntervalKey, "30000")
				v.topic("orders", 1)
				v.produce(v.admin, "orders", 0, 0, 3)
				points := []string{v.point().Point}
				v.boxes[0].kill(1)
				leftover := v.plantLeftover(1, 100)
				v.startAll()
				for i := range later {
					v.produce(v.admin, "orders", 0, 3+i, 4+i)
					points = append(points, v.point().Point)
				}
				v.awaitGone(leftover)
				for _, point := range append(points, v.point().Point) {
					v.wantWhole(point)
				}
			})
		})
	}
}

func TestArchive_LeftoversLeaveAFullStore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, config.ArchiveIntervalKey, "10000")
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		v.point()
		v.boxes[0].kill(1)
		leftover := v.plantLeftover(1, 2<<20)
		v.store.SetCapacity(2 << 20)
		v.startAll()
		v.produce(v.admin, "orders", 0, 3, 6)
		v.awaitTrouble(objects.Full, trouble.Passing)
		v.awaitGone(leftover)
		v.awaitNoTrouble()
		v.wantRestored("orders", v.point().Point, v.records("orders"))
	})
}

func TestArchive_ALogThatDoesNotFitLeavesItsRoomToOthers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startCompactedRig(t)
		v.store.SetCapacity(20 << 20)
		puts := v.watchChunks()
		v.call(archivecall.Call{Kind: archivecall.Init})
		v.awaitTrouble(objects.Full, trouble.Warning)
		if puts() > 2*8 {
			t.Fatalf("%d chunks were put in a minute", puts())
		}
		v.eventually("its chunks go", func() bool { return len(v.stored(".chunk")) == 0 })
		v.store.SetCapacity(0)
		v.awaitNoTrouble()
		v.wantWhole(v.point().Point)
	})
}

func TestArchive_PartitionsWhosePutsFailStopNoOther(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, config.ArchiveIntervalKey, "30000")
		const partitions = 40
		for _, topic := range []string{"locked", "orders"} {
			v.topic(topic, partitions)
		}
		v.point()
		var locked archive.TopicID
		for _, x := range v.call(archivecall.Call{Kind: archivecall.Show, Topics: []string{"locked"}}).Topics {
			locked = x.ID
		}
		puts := v.watchChunks()
		heal := v.store.Inject(vfs.Fault{Op: vfs.OpRename, Path: fmt.Sprintf("%s/*/%s/*/*", storeDir, locked)})
		for i := range int32(partitions) {
			v.produce(v.admin, "locked", i, 0, 1)
			v.produce(v.admin, "orders", i, 0, 1)
		}
		if h := v.anyPoint(); h.Incomplete != partitions {
			t.Errorf("%d partitions are incomplete, and %d cannot be stored", h.Incomplete, partitions)
		}
		v.produce(v.admin, "orders", 0, 1, 2)
		<-time.After(2 * time.Minute)
		before := puts()
		<-time.After(time.Minute)
		if n := puts() - before; n < partitions || n > 3*partitions {
			t.Errorf("%d partitions have tried %d times in a minute", partitions, n)
		}
		if w := v.state().Brokers[0]; w.StoreError != nil || len(w.Failing) != partitions || w.Failing[0].Topic != "locked" {
			t.Errorf("the store's trouble is %v, and these fail: %v", w.StoreError, w.Failing)
		}
		heal()
		v.awaitNoTrouble()
	})
}
