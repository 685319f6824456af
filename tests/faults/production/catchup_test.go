//go:build rig

package production_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sizetest"
)

// largeWindows are kernel parameters with which TCP does not limit a link without losses. Reno is in every kernel,
// and does not slow down when a busy machine delays packets.
var largeWindows = map[string]string{
	"net.ipv4.tcp_rmem":                  "4096 33554432 67108864",
	"net.ipv4.tcp_wmem":                  "4096 33554432 67108864",
	"net.ipv4.tcp_congestion_control":    "reno",
	"net.ipv4.tcp_slow_start_after_idle": "0",
}

// A follower copies the backlog of one partition from a distant leader. The rate is only reported, because it also
// depends on the machine's processors and disk.
func TestDistantFollowerCatchesUp(t *testing.T) {
	const recordBytes = 64 << 10
	mib := sizetest.Pick(96, 512)
	// No backup starts during the measurement.
	o := production.Options{DiskMiB: 512 + mib, Sysctls: largeWindows, Set: []string{"archive.interval.ms=3600000"}}
	production.Run(t, o, func(c *production.Cluster) {
		began, tp := time.Now(), kafka.TopicPartition{Topic: "app-backlog"}
		must(t, c.CreateTopics(rig.Topic{Name: tp.Topic, Partitions: 1, Replicas: 3}))
		p, err := c.Partition(within(t), tp)
		must(t, err)
		follower := c.Node(p.Follower())
		must(t, follower.Stop(waitTimeout))
		value, records := make([]byte, recordBytes), make([]*kgo.Record, mib<<20/recordBytes)
		for i := range records {
			records[i] = &kgo.Record{Topic: tp.Topic, Value: value}
		}
		client := rig.NewClient(t, c.Addr(), kgo.ProducerBatchCompression(kgo.NoCompression()))
		must(t, client.ProduceSync(within(t), records...).FirstErr())

		p, err = c.Partition(within(t), tp)
		must(t, err)
		c.SetRoundTrip(betweenRegions)
		link, carried := c.Link(p.Leader, follower.ID), traffic{{at: time.Now()}}
		link.Observe(func(packet []byte) { carried = append(carried, sample{time.Now(), carried.total() + len(packet)}) })
		must(t, follower.Start())
		_, err = c.WaitPartition(2*waitTimeout, tp, "all records on the follower's disk", func(p cluster.Partition) bool {
			time.Sleep(500 * time.Millisecond) // Frequent requests would take processor time from the brokers.
			replica, _ := p.On(follower.ID)
			return replica.Durable == int64(len(records))
		})
		must(t, err)
		link.Observe(nil)
		if carried.total() < mib<<20 {
			t.Fatalf("the link from the leader carried %d bytes of a backlog of %d MiB", carried.total(), mib)
		}
		rig.Record(t, rig.Result{What: "a follower catches up with one partition over a distant link", Seconds: time.Since(began).Seconds(),
			Figures: fmt.Sprintf("a backlog of %d MiB in one partition was copied at %.1f MiB in the time of a round trip on "+
				"average, including the time to send and append it, and at most %.1f MiB",
				mib, carried.mean(betweenRegions)/(1<<20), carried.peak(betweenRegions)/(1<<20))})
	})
}

// sample is the number of bytes that a link has carried up to some time.
type sample struct {
	at    time.Time
	bytes int
}

// traffic has a sample for each packet.
type traffic []sample

func (t traffic) total() int { return t[len(t)-1].bytes }

// mean returns the average bytes in a period. It leaves out TCP's slow start, and the idle time at the end.
func (t traffic) mean(period time.Duration) float64 {
	var first, last sample
	for _, s := range t {
		if s.bytes <= t.total()/4 {
			first = s
		}
		if s.bytes <= t.total()*95/100 {
			last = s
		}
	}
	return float64(last.bytes-first.bytes) * period.Seconds() / last.at.Sub(first.at).Seconds()
}

// peak returns the most bytes in any period.
func (t traffic) peak(period time.Duration) float64 {
	most, first := 0, 0
	for _, s := range t {
		for s.at.Sub(t[first].at) > period {
			first++
		}
		most = max(most, s.bytes-t[first].bytes)
	}
	return float64(most)
}
