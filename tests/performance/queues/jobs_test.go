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
	warmingTurn = 15 * time.Second // a warm Kafka may use up the backlog soon after
)

// appetites are how much a worker asks for.
var appetites = []struct {
	name string
	opts []kgo.Opt
}{
	{"batches", nil}, // about 500 jobs, the default of all clients
	{"single", []kgo.Opt{kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict()}},
}

// BenchmarkJobs works off the same backlog with a new group for each row.
func BenchmarkJobs(b *testing.B) {
	systems := startSystems(b)
	for _, s := range systems {
		s.fill(b, partitions, backlog)
	}
	for left := *warming; left > 0 && !*withoutKafka && *against == ""; left -= warmingTurn {
		warm(b, systems[1])
	}
	for _, a := range appetites {
		for _, workers := range []int{1, 16, 200} {
			b.Run(fmt.Sprintf("%s/workers=%d", a.name, workers), func(b *testing.B) { measureRate(b, systems, workers, a.opts) })
		}
	}
	b.Run("slow", func(b *testing.B) { measureExpiry(b, systems) })
}

// warm gives the JVM's compiler both kinds of work.
func warm(b *testing.B, s *system) {
	var all sync.WaitGroup
	for _, a := range appetites {
		c := s.hire(b, s.newGroup(b), 8, a.opts...)
		all.Go(func() {
			c.work(warmingTurn, backlog)
			c.dismiss()
		})
	}
	all.Wait()
}

func measureRate(b *testing.B, systems []*system, workers int, opts []kgo.Opt) {
	var crews []*crew
	for _, s := range systems {
		c := s.hire(b, s.newGroup(b), workers, opts...)
		defer c.dismiss()
		crews = append(crews, c)
	}
	awaitAssignments(b, crews)
	takeTurns(b, crews, turns, backlog)
}

// takeTurns measures the rates so that whatever else the machine does falls on all crews.
func takeTurns(b *testing.B, crews []*crew, turns int, backlog int64) {
	share := backlog / int64(turns+1)
	sums := make([]struct{ jobs, seconds, serving, compiling float64 }, len(crews))
	for round := range turns + 1 {
		for i, c := range crews {
			if round == 0 { // opens the sessions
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

// measureExpiry runs at ten times the speed of life: a lock lasts 3 s, and 500 jobs take a third or two thirds of it. Nothing is
// released and nobody leaves, so each repeated delivery is a lock that has expired. The workers mostly sleep, so all run at once.
func measureExpiry(b *testing.B, systems []*system) {
	var crews []*crew
	for _, each := range []time.Duration{2 * time.Millisecond, 4 * time.Millisecond} {
		for _, workers := range []int{2, 6, 16} {
			for _, s := range systems {
				// One fetch for each poll, as in Java: nothing is acquired ahead.
				c := s.hire(b, s.newGroup(b, "share.record.lock.duration.ms=3000"), workers, kgo.MaxConcurrentFetches(0))
				defer c.dismiss()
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
