//go:build rig

package queues_test

import (
	"flag"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/sizetest"
)

var (
	backlog = sizetest.Pick[int64](1_000_000, 2_000_000)
	turns   = sizetest.Pick(1, 3)
	warming = flag.Duration("warming", sizetest.Pick(15*time.Second, 60*time.Second), "how long Kafka works before it is measured")
)

const (
	turn        = 2 * time.Second
	warmingTurn = 15 * time.Second // A warmed-up Kafka may exhaust the backlog in not much more than this time.
)

// fetchSizes are the settings for how many records a share consumer fetches at once.
var fetchSizes = []struct {
	name string
	opts []kgo.Opt
}{
	{"batches", nil}, // about 500 records, the default of all clients
	{"single", []kgo.Opt{kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict()}},
}

// Each sub-benchmark consumes the same backlog with a new share group.
func BenchmarkJobs(b *testing.B) {
	systems := startSystems(b)
	for _, s := range systems {
		s.fill(b, partitions, backlog)
	}
	for left := *warming; left > 0 && !*withoutKafka && *against == ""; left -= warmingTurn {
		warm(b, systems[1])
	}
	for _, a := range fetchSizes {
		for _, workers := range []int{1, 16, 200} {
			b.Run(fmt.Sprintf("%s/workers=%d", a.name, workers), func(b *testing.B) { measureRate(b, systems, workers, a.opts) })
		}
	}
	b.Run("slow", func(b *testing.B) { measureExpiry(b, systems) })
}

// warm runs consumers of both fetch sizes to warm up the JVM's JIT compiler.
func warm(b *testing.B, s *system) {
	var all sync.WaitGroup
	for _, a := range fetchSizes {
		c := s.startConsumers(b, s.newGroup(b), 8, a.opts...)
		all.Go(func() {
			c.work(warmingTurn, backlog)
			c.closeAll()
		})
	}
	all.Wait()
}

func measureRate(b *testing.B, systems []*system, workers int, opts []kgo.Opt) {
	var crews []*crew
	for _, s := range systems {
		c := s.startConsumers(b, s.newGroup(b), workers, opts...)
		defer c.closeAll()
		crews = append(crews, c)
	}
	awaitAssignments(b, crews)
	takeTurns(b, crews, turns, backlog)
}

// takeTurns measures the groups in short alternating turns, so that other load on the machine affects all of them
// equally.
func takeTurns(b *testing.B, crews []*crew, turns int, backlog int64) {
	share := backlog / int64(turns+1)
	sums := make([]struct{ jobs, seconds, serving, compiling float64 }, len(crews))
	for round := range turns + 1 {
		for i, c := range crews {
			if round == 0 { // The first round only opens the share sessions.
				c.work(turn/2, share/4)
				continue
			}
			serving, compiling := c.cpu(b)
			began, jobs := time.Now(), c.jobs.Load()
			c.work(turn, share)
			sums[i].seconds += time.Since(began).Seconds()
			sums[i].jobs += float64(c.jobs.Load() - jobs)
			served, compiled := c.cpu(b)
			sums[i].serving += served - serving
			sums[i].compiling += compiled - compiling
		}
	}
	for i, c := range crews {
		b.ReportMetric(sums[i].jobs/sums[i].seconds, c.name+"-jobs/s")
		b.ReportMetric(sums[i].serving*1e6/sums[i].jobs, c.name+"-cpu-µs/job")
		if sums[i].compiling > 0 {
			b.ReportMetric(sums[i].compiling/sums[i].seconds, c.name+"-compiler-cores")
		}
		if c.repeated.Load()+c.refused.Load() > 0 {
			b.Logf("%s: %d jobs were delivered again, and %d acknowledgements refused", c.name, c.repeated.Load(), c.refused.Load())
		}
	}
	b.ReportMetric(0, "ns/op")
}

// measureExpiry counts expired acquisition locks, with times scaled down tenfold: a lock lasts 3 s, and 500 records
// take one or two thirds of that. No record is released and no member leaves, so each redelivery is an expired
// lock. The consumers mostly sleep, so all groups run at once.
func measureExpiry(b *testing.B, systems []*system) {
	var crews []*crew
	for _, each := range []time.Duration{2 * time.Millisecond, 4 * time.Millisecond} {
		for _, workers := range []int{2, 6, 16} {
			for _, s := range systems {
				// Fetch once per poll, as the Java client does, so that no records are acquired in advance.
				c := s.startConsumers(b, s.newGroup(b, "share.record.lock.duration.ms=3000"), workers, kgo.MaxConcurrentFetches(0))
				defer c.closeAll()
				c.each, crews = each, append(crews, c)
			}
		}
	}
	awaitAssignments(b, crews)
	limit := sizetest.Pick(15*time.Second, 30*time.Second)
	var all sync.WaitGroup
	for _, c := range crews {
		all.Go(func() { c.work(limit, backlog) })
	}
	all.Wait()
	for _, c := range crews {
		fmt.Printf("%2d workers, %v a job, %-8s %6.0f jobs/s, %6.1f expired locks for 1,000 jobs\n", len(c.workers), c.each, c.name,
			float64(c.jobs.Load())/limit.Seconds(), 1000*float64(c.repeated.Load())/float64(c.jobs.Load()))
	}
	b.ReportMetric(0, "ns/op")
}
