package backups_test

import (
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/sizetest"
)

// cost is the resource usage of one archive operation, including everything else that the broker and its clients do
// meanwhile.
type cost struct {
	// calls counts calls to the store's file system. A listing takes one call per entry.
	calls, bytes, allocated int64
	cpu                     time.Duration
}

func allocatedBytes() int64 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.TotalAlloc)
}

// costOf measures the cost of `work`. Each store read and write takes 30 ms, as on S3, so that work which is
// repeated while waiting for the store is counted.
func costOf(v fixture.ArchiveCluster, work func()) (c cost) {
	var calls, bytes atomic.Int64
	v.Store.SetLatency(v.World.Clock, func(op vfs.Op, _ string, n int) time.Duration {
		if calls.Add(1); op == vfs.OpRead || op == vfs.OpWrite {
			bytes.Add(int64(n))
			return 30 * time.Millisecond
		}
		return 0
	})
	defer v.Store.SetLatency(nil, nil)
	before := allocatedBytes()
	c.cpu = sizetest.CPUTime(v.T, work)
	c.calls, c.bytes, c.allocated = calls.Load(), bytes.Load(), allocatedBytes()-before
	return c
}

// awaitVerifiedPoint creates a restore point, and waits until it is verified.
func awaitVerifiedPoint(v fixture.ArchiveCluster) {
	v.T.Helper()
	call, answer := archivecall.Call{Kind: archivecall.Point}, archivecall.Reply{}
	polling.Within(6*time.Hour).Every(time.Second/2).Until(v.T, "a point is made", func() bool {
		answer = v.Call(call)
		call.After = answer.After
		return answer.Point != nil
	})
	polling.Within(6*time.Hour).Every(time.Second).Until(v.T, "it is read back", func() bool {
		return v.State().Reading.Verified == answer.Point.Point
	})
}

var archiveWork = []string{"point", "verify", "restore", "sweep"}

// archiveCosts creates `points` restore points, with one new record per partition before each. It returns the cost
// of each operation in archiveWork.
func archiveCosts(t *testing.T, partitions, points int) (costs []cost) {
	const day = "86400000"
	v := fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, day, "log.retention.ms", "-1")
	v.Topic("orders", int32(partitions))
	write := func() {
		records := make([]*kgo.Record, partitions)
		for i := range records {
			records[i] = &kgo.Record{Topic: "orders", Partition: int32(i), Value: []byte("slowly")}
		}
		v.Must(v.Admin.ProduceSync(t.Context(), records...).FirstErr())
	}
	for range points - 1 {
		write()
		awaitVerifiedPoint(v)
	}
	// let the new leader finish its scan for orphaned objects
	<-time.After(2*time.Minute + time.Duration(partitions)*10*time.Millisecond)
	write()
	costs = append(costs, costOf(v, func() { awaitVerifiedPoint(v) }))
	newest := v.State().Reading.Verified
	costs = append(costs, costOf(v, func() { wantWhole(v, newest) }))
	v.StopAll()

	w := v.Another(1)
	costs = append(costs, costOf(w, func() {
		w.BeginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}})
		pause := max(time.Second, time.Duration(partitions)*time.Millisecond) // the same polling interval as the CLI's
		polling.Within(6*time.Hour).Every(pause).Until(w.T, "the restore ends", func() bool { return !w.State().Restores[0].Running })
		if got := len(w.Records("orders")); got != points || w.State().Restores[0].Phase != "restored" {
			t.Fatalf("the first partition has %d of %d records after %+v", got, points, w.State().Restores)
		}
		w.StopAll() // a short restore would otherwise end before its logs are flushed from the journal
	}))

	v.StartAll() // a broker deletes expired objects soon after it starts
	costs = append(costs, costOf(v, func() {
		setForAll(v, config.ArchiveHistoryKey, "0")
		polling.Within(6*time.Hour).Every(10*time.Second).Until(v.T, "all old manifests are deleted", func() bool {
			work := v.State().Brokers[0]
			return work.Deleted >= int64(partitions*(points-1)) && len(work.Deletions) == 0
		})
	}))
	if left := len(v.Stored(".manifest")); left != partitions {
		t.Fatalf("%d manifests are left", left)
	}
	return costs
}

// Compares the cost at each size with the cost at a tenth of that size. CPU time is only logged, because it depends
// on the machine.
func TestArchive_CostsGrowLinearly(t *testing.T) {
	brokertest.SkipWithInvariants(t)
	sizetest.SkipSweep(t)
	type size struct{ partitions, points int }
	partitions, points := sizetest.Pick(1000, 10_000), sizetest.Pick(200, 2000)
	most := sizetest.Pick[int64](20, 12) // the smallest size has no manifest pages, and finishes before any checkpoint
	for of, sizes := range map[string][2]size{
		"partitions": {{partitions / 10, 3}, {partitions, 3}},
		"points":     {{10, points / 10}, {10, points}},
	} {
		t.Run(of, func(t *testing.T) {
			var costs [2][]cost
			for i, s := range sizes {
				brokertest.BusyBubble(t, func(t *testing.T) { costs[i] = archiveCosts(t, s.partitions, s.points) })
			}
			for i := range min(len(costs[0]), len(costs[1])) {
				small, large := costs[0][i], costs[1][i]
				t.Log(comparison(archiveWork[i], small, large))
				if large.calls > 12*small.calls || large.bytes > most*small.bytes || large.allocated > most*small.allocated {
					t.Errorf("%s: %+v costs too much, compared with %+v", archiveWork[i], sizes[1], sizes[0])
				}
			}
		})
	}
}

func comparison(what string, small, large cost) string {
	times := func(x, y int64) float64 { return float64(y) / float64(x) }
	return fmt.Sprintf("%s: %d calls (%.1fx), %d KB (%.1fx), %d MB allocated (%.1fx), %v of CPU (%.1fx)", what,
		large.calls, times(small.calls, large.calls), large.bytes/1000, times(small.bytes, large.bytes),
		large.allocated/1e6, times(small.allocated, large.allocated),
		large.cpu.Round(time.Millisecond), times(int64(small.cpu), int64(large.cpu)))
}
