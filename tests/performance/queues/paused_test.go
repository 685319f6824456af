//go:build rig

package queues_test

import (
	"testing"
	"time"

	"holdfast/tests/harness/sites"
)

// A million records wait in retry backoff in 200 partitions of one broker, which also coordinates their group. That
// group is then compared, on the same later records, with a group that has no records in backoff.
func BenchmarkPaused(b *testing.B) {
	const partitions, each = 200, 10_000 // Half of each partition's records fail.
	for _, layout := range []struct {
		name  string
		fails func(offset int64) bool
	}{
		{"outage", func(offset int64) bool { return offset < each/2 }},
		{"every-other", func(offset int64) bool { return offset < each && offset%2 == 0 }},
	} {
		b.Run(layout.name, func(b *testing.B) {
			s := newSystem(b, "holdfast", sites.NewHoldfast(b, 1, "group.share.max.partition.max.record.locks=10000").Cluster)
			s.fill(b, partitions, partitions*each)
			workOff := func(name string, fails func(int64) bool) *crew {
				c := s.startConsumers(b, s.newGroup(b, "share.partition.max.record.locks=10000", "share.retry.backoff.ms=3600000"), 4)
				b.Cleanup(c.closeAll)
				c.name, c.fails = name, fails
				if c.work(5*time.Minute, partitions*each); c.jobs.Load() != partitions*each {
					b.Fatalf("%d of %d jobs have come", c.jobs.Load(), partitions*each)
				}
				c.work(2*time.Second, 1) // One more poll acknowledges the last records.
				return c
			}
			plain := workOff("plain", nil)
			before := s.heap(b)
			paused := workOff("paused", layout.fails)
			b.ReportMetric((s.heap(b)-before)/1e6, "MB-added")
			s.add(b, 3*backlog)
			takeTurns(b, []*crew{plain, paused}, 8, 3*backlog)
		})
	}
}
