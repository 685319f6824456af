package brokers_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/archivestatus"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/platform/vfs"
)

// beginLongRestore starts a restore that is throttled so much that it keeps running.
func (v archiveRig) beginLongRestore() int64 {
	call := restoreAs("orders", "copy", "")
	call.Restore.Throttle = new(int64(1))
	return v.beginRestore(call)
}

func (v archiveRig) readRequests() (n int64) {
	for _, w := range v.state().Brokers {
		n += w.ReadRequests
	}
	return n
}

func TestYield_ReadingBackWaitsForARestoreButNotForEver(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 3)
		h := v.backUpOrders()
		v.beginRestore(restoreAs("orders", "copy", h.point)) // this restore gets stuck on a missing chunk
		v.topic("other", 3)
		for lot := range 2 {
			v.produce(v.admin, "other", 0, lot, lot+1)
			v.anyPoint()
			if <-time.After(time.Minute); v.reading().Unread == 0 {
				t.Fatal("a point is read back beside the restore")
			}
			v.awaitTrouble(archivestatus.Yielding, trouble.Passing)
			v.eventually("the point is read back", func() bool { return v.reading().Unread == 0 })
			<-time.After(time.Minute)
		}
		if v.state().Restoring != 1 {
			t.Error("the restore has ended")
		}
	})
}

func TestYield_AScrubWaitsUntilTheRestoreEnds(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, config.ArchiveScrubKey, "5000")
		v.backUpThreeChunks()
		number := v.beginLongRestore()
		<-time.After(20 * time.Second)
		before := v.readRequests()
		if <-time.After(time.Minute); v.readRequests() != before || v.state().Restoring != 1 {
			t.Fatalf("%d requests beside %d restore(s)", v.readRequests()-before, v.state().Restoring)
		}
		v.awaitSaid("have not been read", "restore")
		v.call(archivecall.Call{Kind: archivecall.Finish, Number: number})
		if <-time.After(5 * time.Second); v.readRequests() == before {
			t.Error("the scrub still waits")
		}
	})
}

// On a slow network link, verification reads that are in progress can take minutes, so a restore must cancel them.
func TestYield_ARestoreEndsTheReadsThatAreUnderWay(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		var isReading atomic.Bool
		v.store.SetLatency(v.world.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpRead && strings.Contains(name, ".chunk") && !isReading.Swap(true) {
				return 10 * time.Second
			}
			return 0
		})
		v.produce(v.admin, "orders", 0, 9, 12)
		point := v.point().Point
		v.eventually("its chunk is being read", isReading.Load)
		number := v.beginLongRestore()
		for range 20 {
			if <-time.After(time.Second); v.reading().Verified == point || v.reading().DamageCount > 0 || v.state().Watch.ReadError != nil {
				t.Fatalf("the read has gone on, or has failed: %+v, %v", v.reading(), v.state().Watch.ReadError)
			}
		}
		v.call(archivecall.Call{Kind: archivecall.Finish, Number: number})
		v.eventually("the point is sound", func() bool { return v.reading().Verified == point })
	})
}

func TestRestore_ReadsEachChunkOnce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		var reads atomic.Int64
		v.store.SetLatency(v.world.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpRead && strings.Contains(name, ".chunk") {
				reads.Add(1)
			}
			return 0
		})
		if v.wantRestored("orders", "", v.records("orders")); reads.Load() != 3 {
			t.Errorf("3 chunks took %d reads", reads.Load())
		}
	})
}

// The scrub (the periodic re-verification of old restore points) must pause only while new points are being read,
// and must read each old point once.
func TestYield_AScrubHasTheTimeThatNewPointsLeave(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, config.ArchiveIntervalKey, "1000")
		v.backUpThreeChunks()
		const points, read = 300, 10 * time.Millisecond
		<-time.After(points * time.Second)
		v.store.SetLatency(v.world.Clock, func(op vfs.Op, _ string, _ int) time.Duration {
			if op == vfs.OpRead {
				return read
			}
			return 0
		})
		began := time.Now()
		v.setForAll(config.ArchiveScrubKey, "60000")
		for v.reading().ScrubAge > time.Since(began) && time.Since(began) < time.Hour {
			<-time.After(time.Second)
		}
		// Verifying a restore point takes two reads.
		if took, most := time.Since(began), 2*points*2*read; took > most {
			t.Errorf("the scrub has taken %v, and its reads %v", took, most/2)
		}
	})
}
