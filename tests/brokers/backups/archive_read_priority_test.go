package backups_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// beginLongRestore starts a restore that is throttled so much that it keeps running.
func beginLongRestore(v fixture.ArchiveCluster) int64 {
	call := fixture.RestoreAs("orders", "copy", "")
	call.Restore.Throttle = new(int64(1))
	return v.BeginRestore(call)
}

func readRequests(v fixture.ArchiveCluster) (n int64) {
	for _, w := range v.State().Brokers {
		n += w.ReadRequests
	}
	return n
}

func TestYield_ReadingBackWaitsForARestoreButNotForEver(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 3)
		h := backUpOrders(v)
		v.BeginRestore(fixture.RestoreAs("orders", "copy", h.point)) // this restore gets stuck on a missing chunk
		v.Topic("other", 3)
		for lot := range 2 {
			v.Produce(v.Admin, "other", 0, lot, lot+1)
			v.AnyPoint()
			if <-time.After(time.Minute); v.ReadBack().Unread == 0 {
				t.Fatal("a point is read back beside the restore")
			}
			awaitTrouble(v, finding.BackupScrubYields.Cause, finding.Passing)
			v.Await("the point is read back", func() bool { return v.ReadBack().Unread == 0 })
			<-time.After(time.Minute)
		}
		if v.State().Restoring != 1 {
			t.Error("the restore has ended")
		}
	})
}

func TestYield_AScrubWaitsUntilTheRestoreEnds(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, config.ArchiveScrubKey, "5000")
		backUpThreeChunks(v)
		number := beginLongRestore(v)
		<-time.After(20 * time.Second)
		before := readRequests(v)
		if <-time.After(time.Minute); readRequests(v) != before || v.State().Restoring != 1 {
			t.Fatalf("%d requests beside %d restore(s)", readRequests(v)-before, v.State().Restoring)
		}
		awaitSaid(v, "have not been read", "restore")
		v.Call(archivecall.Call{Kind: archivecall.Finish, Number: number})
		if <-time.After(5 * time.Second); readRequests(v) == before {
			t.Error("the scrub still waits")
		}
	})
}

// On a slow network link, verification reads that are in progress can take minutes, so a restore must cancel them.
func TestYield_ARestoreEndsTheReadsThatAreUnderWay(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		var isReading atomic.Bool
		v.Store.SetLatency(v.World.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpRead && strings.Contains(name, ".chunk") && !isReading.Swap(true) {
				return 10 * time.Second
			}
			return 0
		})
		v.Produce(v.Admin, "orders", 0, 9, 12)
		point := v.Point().Point
		v.Await("its chunk is being read", isReading.Load)
		number := beginLongRestore(v)
		for range 20 {
			if <-time.After(time.Second); v.ReadBack().Verified == point || v.ReadBack().DamageCount > 0 ||
				v.State().Watch.ReadError != nil {
				t.Fatalf("the read has gone on, or has failed: %+v, %v", v.ReadBack(), v.State().Watch.ReadError)
			}
		}
		v.Call(archivecall.Call{Kind: archivecall.Finish, Number: number})
		v.Await("the point is sound", func() bool { return v.ReadBack().Verified == point })
	})
}

func TestRestore_ReadsEachChunkOnce(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		var reads atomic.Int64
		v.Store.SetLatency(v.World.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpRead && strings.Contains(name, ".chunk") {
				reads.Add(1)
			}
			return 0
		})
		if v.WantRestored("orders", "", v.Records("orders")); reads.Load() != 3 {
			t.Errorf("3 chunks took %d reads", reads.Load())
		}
	})
}

// The scrub (the periodic re-verification of old restore points) must pause only while new points are being read,
// and must read each old point once.
func TestYield_AScrubHasTheTimeThatNewPointsLeave(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, "1000")
		backUpThreeChunks(v)
		const points, read = 300, 10 * time.Millisecond
		<-time.After(points * time.Second)
		v.Store.SetLatency(v.World.Clock, func(op vfs.Op, _ string, _ int) time.Duration {
			if op == vfs.OpRead {
				return read
			}
			return 0
		})
		began := time.Now()
		setForAll(v, config.ArchiveScrubKey, "60000")
		for v.ReadBack().ScrubAge > time.Since(began) && time.Since(began) < time.Hour {
			<-time.After(time.Second)
		}
		// Verifying a restore point takes two reads.
		if took, most := time.Since(began), 2*points*2*read; took > most {
			t.Errorf("the scrub has taken %v, and its reads %v", took, most/2)
		}
	})
}
