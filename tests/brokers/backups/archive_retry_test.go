package backups_test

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

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// bulk writes records of 500 KB with distinct keys. 34 such records fill an archive chunk.
func bulk(v fixture.ArchiveCluster, topic string, records int) {
	c := v.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer c.Close()
	for i := range records {
		r := &kgo.Record{Topic: topic, Key: fmt.Append(nil, i), Value: bytes.Repeat([]byte{byte(i)}, 500_000)}
		v.Must(c.ProduceSync(v.T.Context(), r).FirstErr())
	}
}

// watchChunks returns a function that counts the chunk uploads that have started, including failed uploads.
func watchChunks(v fixture.ArchiveCluster) (count func() int) {
	var mu sync.Mutex
	names := map[string]bool{}
	v.Store.SetLatency(v.World.Clock, func(op vfs.Op, name string, _ int) time.Duration {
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
func startUnarchivedRig(t *testing.T, records int, settings ...string) fixture.ArchiveCluster {
	v := fixture.NewArchiveCluster(t, 1, "log.cleaner.backoff.ms", "200")
	v.Start()
	v.Topic("orders", 1, settings...)
	bulk(v, "orders", records)
	return v
}

// startCompactedRig starts a cluster with a compacted topic whose backup is correct only with all three chunks: a
// key of the first chunk was overwritten in the last.
func startCompactedRig(t *testing.T) fixture.ArchiveCluster {
	v := startUnarchivedRig(t, 80, "cleanup.policy", "compact", "max.compaction.lag.ms", "500")
	bulk(v, "orders", 1)
	<-time.After(5 * time.Second)
	v.Must(v.Admin.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Key: []byte("last"), Value: []byte("v")}).FirstErr())
	v.Await("it is compacted", func() bool { return v.ReadAll("orders", 0, 1)[0].Offset > 0 })
	return v
}

func wantWhole(v fixture.ArchiveCluster, point string) {
	v.T.Helper()
	v.Must(verifyPoint(v, point))
}

// corruptLog flips a bit at byte position `at` of the log of "orders", with the broker stopped.
func corruptLog(v fixture.ArchiveCluster, at int64) {
	b := v.Brokers[0]
	v.Must(b.Stop())
	for _, name := range b.Files("orders-0", ".log") {
		name = path.Join(brokertest.DataDir, "orders-0", path.Base(name))
		info, err := b.Env.Disk.Stat(name)
		v.Must(err)
		if 0 <= at && at < info.Size {
			v.Must(b.Env.Disk.FlipBit(name, at))
		}
		at -= info.Size
	}
	v.StartAll()
}

func TestArchive_ADamagedBatchIsUploadedUpToOnce(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startUnarchivedRig(t, 72, "segment.bytes", "8388608")
		corruptLog(v, 25_250_000)
		puts := watchChunks(v)
		v.Call(archivecall.Call{Kind: archivecall.Init})
		awaitTrouble(v, archivecall.Unreadable, finding.Warning)
		<-time.After(20 * time.Second)
		if puts() != 2 {
			t.Fatalf("%d chunks were put", puts())
		}
		setForAll(v, config.ArchiveIntervalKey, "10000")
		if h := v.AnyPoint(); h.Incomplete != 1 || h.Bytes < 24_000_000 || puts() != 2 {
			t.Errorf("after %d puts, the point lacks records from before the damage: %+v", puts(), h)
		}
	})
}

func TestArchive_ADamagedCompactedLogIsUploadedOnce(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startCompactedRig(t)
		corruptLog(v, 25_250_000)
		puts := watchChunks(v)
		v.Call(archivecall.Call{Kind: archivecall.Init})
		awaitTrouble(v, archivecall.Unreadable, finding.Warning)
		<-time.After(20 * time.Second)
		if puts() != 2 {
			t.Fatalf("%d chunks were put", puts())
		}
		<-time.After(3 * time.Minute) // by then the leader has scanned for orphaned objects
		if puts() != 2 || len(v.Stored(".chunk")) != 2 || len(v.Stored(".manifest")) != 0 {
			t.Errorf("after %d puts the store has %q", puts(), v.Stored(""))
		}
	})
}

func TestArchive_AnUploadGoesOnWhereItHasFailed(t *testing.T) {
	for kind, start := range map[string]func(*testing.T) fixture.ArchiveCluster{
		"ordinary":  func(t *testing.T) fixture.ArchiveCluster { return startUnarchivedRig(t, 80) },
		"compacted": startCompactedRig,
	} {
		t.Run(kind, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := start(t)
				puts := watchChunks(v)
				v.Store.Inject(vfs.Fault{Op: vfs.OpRename, Path: "*.chunk*", After: 1, Times: 2})
				v.Store.Inject(vfs.Fault{Op: vfs.OpRename, Path: "*.manifest*", Times: 1})
				v.Call(archivecall.Call{Kind: archivecall.Init})
				h := v.Point()
				if puts() != 3+2 || len(v.Stored(".chunk")) != 3 {
					t.Errorf("after %d puts the store has %q", puts(), v.Stored(".chunk"))
				}
				wantWhole(v, h.Point)
				awaitNoTrouble(v)
			})
		})
	}
}

func TestArchive_AManifestWaitsForTheController(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.NewArchiveCluster(t, 2)
		v.Brokers[0].Roles, v.Brokers[1].Roles = "controller", "broker"
		v.Start()
		v.Call(archivecall.Call{Kind: archivecall.Init})
		v.Topic("orders", 1)
		v.Point()
		puts, heal := watchChunks(v), v.Store.Inject(vfs.Fault{Op: vfs.OpCreate, Path: "*.chunk.tmp"})
		bulk(v, "orders", 36)
		v.Must(v.Brokers[0].Stop())
		heal()
		<-time.After(2 * time.Minute)
		if len(v.Stored(".manifest")) == 0 {
			t.Fatal("nothing was uploaded: this test shows nothing")
		}
		if puts() != 1 {
			t.Errorf("%d chunks were put", puts())
		}
		v.StartAll()
		wantWhole(v, v.Point().Point)
	})
}

// plantLeftover stores an orphaned chunk, like an upload whose process was killed. The chunk's version is the
// version of the only manifest plus `ahead`.
func plantLeftover(v fixture.ArchiveCluster, ahead int64, size int) (name string) {
	manifest := v.Stored(".manifest")[0]
	version, _ := archive.VersionOf(path.Base(manifest))
	name = path.Join(path.Dir(manifest), archive.Name(version+ahead, 7, archive.KindChunk))
	v.Must(vfs.WriteFile(v.Store, name, make([]byte, size)))
	return name
}

func awaitGone(v fixture.ArchiveCluster, name string) {
	v.T.Helper()
	v.Await(name+" is deleted", func() bool { return !slices.Contains(v.Stored(""), name) })
}

func TestArchive_LeftoversGoBeforeAnyPointExpires(t *testing.T) {
	for kind, later := range map[string]int{"idle": 0, "written": 3} {
		t.Run(kind, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, "30000")
				v.Topic("orders", 1)
				v.Produce(v.Admin, "orders", 0, 0, 3)
				points := []string{v.Point().Point}
				v.Brokers[0].Kill(1)
				leftover := plantLeftover(v, 1, 100)
				v.StartAll()
				for i := range later {
					v.Produce(v.Admin, "orders", 0, 3+i, 4+i)
					points = append(points, v.Point().Point)
				}
				awaitGone(v, leftover)
				for _, point := range append(points, v.Point().Point) {
					wantWhole(v, point)
				}
			})
		})
	}
}

func TestArchive_LeftoversLeaveAFullStore(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, "10000")
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		v.Point()
		v.Brokers[0].Kill(1)
		leftover := plantLeftover(v, 1, 2<<20)
		v.Store.SetCapacity(2 << 20)
		v.StartAll()
		v.Produce(v.Admin, "orders", 0, 3, 6)
		awaitTrouble(v, objects.Full, finding.Passing)
		awaitGone(v, leftover)
		awaitNoTrouble(v)
		v.WantRestored("orders", v.Point().Point, v.Records("orders"))
	})
}

func TestArchive_ALogThatDoesNotFitLeavesItsRoomToOthers(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startCompactedRig(t)
		v.Store.SetCapacity(20 << 20)
		puts := watchChunks(v)
		v.Call(archivecall.Call{Kind: archivecall.Init})
		awaitTrouble(v, objects.Full, finding.Warning)
		if puts() > 2*8 {
			t.Fatalf("%d chunks were put in a minute", puts())
		}
		v.Await("its chunks go", func() bool { return len(v.Stored(".chunk")) == 0 })
		v.Store.SetCapacity(0)
		awaitNoTrouble(v)
		wantWhole(v, v.Point().Point)
	})
}

func TestArchive_PartitionsWhosePutsFailStopNoOther(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, "30000")
		const partitions = 40
		for _, topic := range []string{"locked", "orders"} {
			v.Topic(topic, partitions)
		}
		v.Point()
		var locked archive.TopicID
		for _, x := range v.Call(archivecall.Call{Kind: archivecall.Show, Topics: []string{"locked"}}).Topics {
			locked = x.ID
		}
		puts := watchChunks(v)
		heal := v.Store.Inject(vfs.Fault{Op: vfs.OpRename, Path: fmt.Sprintf("%s/*/%s/*/*", fixture.StoreDir, locked)})
		for i := range int32(partitions) {
			v.Produce(v.Admin, "locked", i, 0, 1)
			v.Produce(v.Admin, "orders", i, 0, 1)
		}
		if h := v.AnyPoint(); h.Incomplete != partitions {
			t.Errorf("%d partitions are incomplete, and %d cannot be stored", h.Incomplete, partitions)
		}
		v.Produce(v.Admin, "orders", 0, 1, 2)
		<-time.After(2 * time.Minute)
		before := puts()
		<-time.After(time.Minute)
		if n := puts() - before; n < partitions || n > 3*partitions {
			t.Errorf("%d partitions have tried %d times in a minute", partitions, n)
		}
		if w := v.State().Brokers[0]; w.StoreError != nil || len(w.Failing) != partitions || w.Failing[0].Topic != "locked" {
			t.Errorf("the store's trouble is %v, and these fail: %v", w.StoreError, w.Failing)
		}
		heal()
		awaitNoTrouble(v)
	})
}
