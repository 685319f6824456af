package backups_test

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/sizetest"
)

const uploadRateKey = "remote.log.manager.copy.max.bytes.per.second"

// megabyte is the value of a large record. The simulated disks need no memory for zeroes.
var megabyte = make([]byte, 1e6)

// storeLoad records the reads and writes of one kind of object.
type storeLoad struct {
	mu     sync.Mutex
	ends   map[vfs.Op][]time.Time
	atOnce map[vfs.Op]int
	total  map[vfs.Op]int
}

// slowDownStore gives the store 30 ms for each call and 85 MB/s for each connection, and records the load on the objects
// whose names contain `kind`.
func slowDownStore(v fixture.ArchiveCluster, kind string) *storeLoad {
	l := &storeLoad{ends: map[vfs.Op][]time.Time{}, atOnce: map[vfs.Op]int{}, total: map[vfs.Op]int{}}
	v.Store.SetLatency(v.World.Clock, func(op vfs.Op, name string, bytes int) (takes time.Duration) {
		switch {
		case op == vfs.OpOpen, op == vfs.OpRemove, op == vfs.OpList && path.Ext(name) == "":
			takes = 30 * time.Millisecond
		case op == vfs.OpRead, op == vfs.OpWrite:
			takes = time.Duration(bytes) * time.Second / 85e6
		}
		if now := time.Now(); strings.Contains(name, kind) {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.ends[op] = append(slices.DeleteFunc(l.ends[op], func(end time.Time) bool { return !end.After(now) }), now.Add(takes))
			l.atOnce[op], l.total[op] = max(l.atOnce[op], len(l.ends[op])), l.total[op]+1
		}
		return takes
	})
	return l
}

// of returns how many operations of a kind there were in all, and at most at the same time.
func (l *storeLoad) of(op vfs.Op) (total, atOnce int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.total[op], l.atOnce[op]
}

// megabyteWriter creates the tiered topic "events", and returns a function that writes records of 1 MB to its partitions
// in turn.
func megabyteWriter(v fixture.ArchiveCluster, partitions int32) func(count int) {
	for _, b := range v.Brokers { // Zeroes would take memory in preallocated pages.
		b.Env.Disk.Inject(vfs.Fault{Op: vfs.OpPreallocate, Path: "*.log", Err: errors.ErrUnsupported})
	}
	tieredTopic(v, "events", partitions)
	c := v.Client(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(1<<20), kgo.ProducerLinger(0))
	v.T.Cleanup(c.Close)
	var next int32
	return func(count int) {
		var records []*kgo.Record
		for range count {
			records, next = append(records, &kgo.Record{Topic: "events", Partition: next, Value: megabyte}), (next+1)%partitions
		}
		v.Must(c.ProduceSync(v.T.Context(), records...).FirstErr())
	}
}

func evictedMegabytes(v fixture.ArchiveCluster) (sum int) {
	starts, err := kadm.NewClient(v.Admin).ListLocalLogStartOffsets(v.T.Context(), "events")
	v.Must(err)
	starts.Each(func(o kadm.ListedOffset) { sum += int(o.Offset) })
	return sum
}

// startRateRig leaves all limits at their defaults. It shortens the waits, because the default interval between two
// restore points would take 180 GB for each broker.
func startRateRig(t *testing.T, brokers int, settings ...string) fixture.ArchiveCluster {
	return startTieredRig(t, brokers, append(settings, config.ArchiveIntervalKey, "4000", "log.retention.check.interval.ms", "1000",
		"log.segment.delete.delay.ms", "0", "default.replication.factor", "1", "min.insync.replicas", "1")...)
}

func TestRates_TheDefaultsSustain200MBASecondForEachBroker(t *testing.T) {
	// A record waits for the next restore point, its upload, the read-back and a retention check. If a step were too slow,
	// that delay would grow for as long as the test writes.
	const rate, delayMax = 200, 18 * time.Second
	cases := []struct{ brokers, partitions int }{{1, 1}, {1, 100}, {3, 3}}
	for _, c := range cases[:sizetest.Pick(2, 3)] {
		t.Run(fmt.Sprintf("%d brokers, %d partitions", c.brokers, c.partitions), func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := startRateRig(t, c.brokers)
				write, load := megabyteWriter(v, int32(c.partitions)), slowDownStore(v, ".chunk")
				const step = 250 * time.Millisecond
				each, total := rate*c.brokers/4, rate*c.brokers*sizetest.Pick(12, 60)
				var delay time.Duration // delay is the longest time from a write to its eviction.
				began := time.Now()
				for i, evicted := 0, 0; evicted < total && delay < 5*time.Minute; i++ {
					if <-time.After(time.Until(began.Add(time.Duration(i) * step))); i*each < total {
						write(each)
					}
					delay = max(delay, time.Since(began)-time.Duration(evicted/each)*step)
					evicted = evictedMegabytes(v)
				}
				t.Logf("%d MB were evicted after %v, and a record after at most %v", total, time.Since(began), delay)
				if delay > delayMax {
					t.Errorf("eviction has fallen more than %v behind", delayMax)
				}
				_, chunks := load.of(vfs.OpWrite)
				if _, pieces := load.of(vfs.OpRead); chunks > 8*c.brokers || pieces > 20*c.brokers {
					t.Errorf("the memory held %d chunks for uploads, and %d pieces for the read-back", chunks, pieces)
				}
			})
		})
	}
}

func TestRates_TheOperatorsLimitsHold(t *testing.T) {
	for key, value := range map[string]string{uploadRateKey: "1000000", config.ArchiveReadBytesKey: "1000000",
		config.ArchiveReadRequestsKey: "1"} {
		t.Run(key, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := startRateRig(t, 1, key, value)
				megabyteWriter(v, 2)(80)
				if <-time.After(25 * time.Second); evictedMegabytes(v) == 80 {
					t.Error("the limit is ignored")
				}
				v.Await("all is evicted", func() bool { return evictedMegabytes(v) == 80 })
			})
		})
	}
}

func TestRates_HealthWarnsWhileABacklogGrows(t *testing.T) {
	for key, says := range map[string]string{uploadRateKey: "uploads keep falling behind",
		config.ArchiveReadBytesKey: "the read-back has fallen behind"} {
		t.Run(key, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := startTieredRig(t, 1, key, "65536", config.ArchiveIntervalKey, "60000")
				write := megabyteWriter(v, 1)
				for range 20 {
					write(8)
					<-time.After(time.Minute)
				}
				awaitSaid(v, says, key)
				setForAll(v, key, "100000000")
				awaitNoTrouble(v)
			})
		})
	}
}

func TestRates_ARestoreDoesNotDelayEviction(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startTieredRig(t, 1, "log.retention.check.interval.ms", "1000")
		backUpThreeChunks(v)
		write := megabyteWriter(v, 1)
		beginLongRestore(v)
		write(1)
		v.AnyPoint()
		if <-time.After(10 * time.Second); evictedMegabytes(v) != 1 || v.State().Restoring != 1 {
			t.Errorf("%d MB are evicted beside %d restore(s)", evictedMegabytes(v), v.State().Restoring)
		}
	})
}

func TestRates_TheAuditAndTheSweepReadEachPageOnce(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		const pages, passes, sweepEvery = 3, 4, 20 * time.Second
		v := startTieredRig(t, 1, config.ArchiveIntervalKey, "1000")
		setForAll(v, config.ArchiveHistoryKey, "60000")
		tieredTopic(v, "events", 1)
		for i := 0; len(v.Stored(".chunk")) < 64*pages+2; i++ {
			v.Produce(v.Admin, "events", 0, i, i+1)
			<-time.After(time.Second)
		}
		<-time.After(5 * time.Second)
		setForAll(v, config.ArchiveIntervalKey, "19000")
		v.Await("the old manifests are deleted", func() bool { return len(v.Stored(".manifest")) == 1 })
		<-time.After(time.Second)
		load := slowDownStore(v, ".page")
		<-time.After(passes * sweepEvery)
		if reads, atOnce := load.of(vfs.OpOpen); reads > pages*passes || atOnce < pages {
			t.Errorf("%d passes over %d pages took %d reads, %d at a time", passes, pages, reads, atOnce)
		}
	})
}
