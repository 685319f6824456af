package brokers_test

import (
	"context"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestCluster_RotIsMended: bits rot on both disks that hold a partition, in different
// segments. Either replica takes what it needs from the other, nobody else leads, and
// consumers get every record.
func TestCluster_RotIsMended(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const records, size = 60, 100_000
		f := newFlock(t, 47, 3, "scrub.interval.ms", "5000")
		for _, b := range f.boxes {
			b.said = &journal{}
		}
		f.startAll()
		defer f.stopAll()
		c := f.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer c.Close()
		ctx, adm := context.Background(), kadm.NewClient(c)
		f.createTopic(c, "orders", 1, 2)
		if r, err := adm.AlterTopicConfigs(ctx, set("segment.bytes", "1048576"), "orders"); err != nil || r[0].Err != nil {
			t.Fatal(err, r)
		}
		for i := range records {
			if err := c.ProduceSync(ctx, &kgo.Record{Topic: "orders", Key: make([]byte, size), Value: fmt.Append(nil, i)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(checkpointed) // checkpoints seal the segments
		leader := f.leader(c, "orders", 0)
		held := f.replicas(adm, "orders")
		for n, segment := range []int{0, 10} { // each holds ten records
			b := f.boxes[held[n]-1]
			if err := b.ground.Disk.FlipBit(path.Join(dataDir, "orders-0", fmt.Sprintf("%020d.log", segment)), 500_000); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(30 * time.Second)
		for _, id := range held {
			if text := f.boxes[id-1].said.String(); !strings.Contains(text, "corrupt records were replaced") {
				t.Errorf("broker %d has mended nothing:\n%s", id, text)
			}
		}
		wantValues(t, f.readAll("orders", 0, records), numbers(0, records))
		if now := f.leader(c, "orders", 0); now != leader {
			t.Errorf("broker %d leads instead of broker %d", now.id, leader.id)
		}
		f.awaitISR(c, "orders", 0, 2)
	})
}
