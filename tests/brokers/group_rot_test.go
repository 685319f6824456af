package brokers_test

import (
	"bytes"
	"context"
	"path"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/platform/vfs"
)

// A bit flips in the active __consumer_offsets segment of a follower, which later becomes the coordinator. Only the
// coordinator's load reads that data, so the load must trigger the repair.
func TestCluster_RotInGroupOffsetsIsRepaired(t *testing.T) {
	for _, restarted := range []bool{false, true} { // a broker does not verify data that its own process wrote
		bubble(t, func(t *testing.T) {
			const topic = "__consumer_offsets"
			f := newFlock(t, 47, 3, "offsets.topic.num.partitions", "1")
			f.startAll()
			defer f.stopAll()
			c := f.client()
			defer c.Close()
			ctx, adm := context.Background(), kadm.NewClient(c)
			f.createTopic(c, "t", 1, 3)
			for _, at := range []int64{10, 42} {
				var offsets kadm.Offsets
				offsets.AddOffset("t", 0, at, -1)
				if err := adm.CommitAllOffsets(ctx, "billing", offsets); err != nil {
					t.Fatal(err)
				}
			}
			<-time.After(time.Minute) // until the records have left the journal
			leader, next := f.leader(c, topic, 0), f.boxes[f.replicas(adm, topic)[1]-1]
			if restarted {
				noError(t, next.stop())
			}
			file := path.Join(dataDir, topic+"-0", "00000000000000000000.log")
			stored, err := vfs.ReadFile(next.ground.FS, file, 1<<20)
			if err == nil {
				err = next.ground.Disk.FlipBit(file, int64(bytes.Index(stored, []byte("billing"))))
			}
			if err != nil {
				t.Fatal(err)
			}
			if restarted {
				noError(t, next.start(ctx))
				f.awaitISR(c, topic, 0, 3)
			}
			noError(t, leader.stop())
			<-time.After(20 * time.Second)
			if now := f.leader(c, topic, 0); now != next {
				t.Fatalf("broker %d leads instead of broker %d", now.id, next.id)
			}
			got, err := adm.FetchOffsets(ctx, "billing")
			if at, _ := got.Lookup("t", 0); err != nil || at.At != 42 {
				t.Errorf("restarted %v: the offset is %d, want 42: %v", restarted, at.At, err)
			}
		})
	}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
