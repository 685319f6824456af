//go:build rig

package compat_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
)

// A client in zone 1 writes to six partitions with three replicas, and reads them with and without its rack. Two thirds
// of the leaders are in other zones, and each leader sends every record to two more.
func TestBytesThatCrossZones(t *testing.T) {
	const topic, partitions, records, size = "traffic", 6, 30_000, 1024
	runZoneCluster(t, func(c *zoneCluster) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), failoverTimeout)
		defer cancel()
		c.must(c.CreateTopics(rig.Topic{Name: topic, Partitions: partitions, Replicas: 3}))
		c.must(c.WaitISR(failoverTimeout, topic))
		var onLinks atomic.Int64
		for _, link := range c.links {
			link.Observe(func(packet []byte) { onLinks.Add(int64(len(packet))) })
		}
		perByte := func(what string, least, most float64, do func()) float64 {
			before := onLinks.Load() + c.clientBytesOutside(1)
			do()
			crossed := float64(onLinks.Load()+c.clientBytesOutside(1)-before) / (records * size)
			if crossed < least || crossed > most {
				t.Errorf("%.2f bytes have crossed zones for each byte %s, want from %v to %v", crossed, what, least, most)
			}
			return crossed
		}
		read := func(more ...kgo.Opt) {
			cl := rig.NewClient(t, c.Addr(), append(more, kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
			for n := 0; n < records; {
				fetches := cl.PollFetches(ctx)
				c.must(fetches.Err())
				n += fetches.NumRecords()
			}
		}
		written := perByte("written", 2, 3.2, func() {
			var all []*kgo.Record
			for i := range int32(records) {
				all = append(all, &kgo.Record{Topic: topic, Partition: i % partitions, Value: make([]byte, size)})
			}
			cl := rig.NewClient(t, c.Addr(), kgo.RecordPartitioner(kgo.ManualPartitioner()),
				kgo.ProducerBatchCompression(kgo.NoCompression()))
			c.must(cl.ProduceSync(ctx, all...).FirstErr())
		})
		withoutRack := perByte("read without a rack", 0.4, 0.9, func() { read() })
		withRack := perByte("read with a rack", 0, 0.1, func() { read(kgo.Rack(zone(1).rack())) })
		rig.Record(t, rig.Result{What: "a client in one of three zones writes and reads", Acknowledged: records,
			Seconds: time.Since(began).Seconds(),
			Figures: fmt.Sprintf("for each byte, %.2f cross zones in a write, %.2f in a read without a rack, and %.3f in a read with one",
				written, withoutRack, withRack)})
	})
}

// clientBytesOutside returns how many bytes the clients have exchanged with the zones other than `own`.
func (c *zoneCluster) clientBytesOutside(own zone) (total int64) {
	devices, err := os.ReadFile("/proc/self/net/dev")
	c.must(err)
	for line := range strings.Lines(string(devices)) {
		var z zone
		var received, sent, other int64
		_, err := fmt.Sscanf(strings.TrimSpace(line), "host%d: %d %d %d %d %d %d %d %d %d",
			&z, &received, &other, &other, &other, &other, &other, &other, &other, &sent)
		if err == nil && z != own {
			total += received + sent
		}
	}
	return total
}
