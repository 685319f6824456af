package clients_test

import (
	"bytes"
	"context"
	"path"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
)

// A bit flips in the active __consumer_offsets segment of a follower, which later becomes the coordinator. Only the
// coordinator's load reads that data, so the load must trigger the repair.
func TestCluster_RotInGroupOffsetsIsRepaired(t *testing.T) {
	for _, restarted := range []bool{false, true} { // a broker does not verify data that its own process wrote
		brokertest.Bubble(t, func(t *testing.T) {
			const topic = "__consumer_offsets"
			f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 47, Settings: []string{"offsets.topic.num.partitions", "1"}})
			c := f.Client()
			ctx, adm := context.Background(), kadm.NewClient(c)
			f.CreateTopic(c, "t", 1, 3)
			for _, at := range []int64{10, 42} {
				var offsets kadm.Offsets
				offsets.AddOffset("t", 0, at, -1)
				if err := adm.CommitAllOffsets(ctx, "billing", offsets); err != nil {
					t.Fatal(err)
				}
			}
			<-time.After(time.Minute) // until the records have left the journal
			leader, next := f.Leader(c, topic, 0), f.Brokers[f.Replicas(adm, topic)[1]-1]
			if restarted {
				noError(t, next.Stop())
			}
			file := path.Join(brokertest.DataDir, topic+"-0", "00000000000000000000.log")
			stored, err := vfs.ReadFile(next.Env.FS, file, 1<<20)
			if err == nil {
				err = next.Env.Disk.FlipBit(file, int64(bytes.Index(stored, []byte("billing"))))
			}
			if err != nil {
				t.Fatal(err)
			}
			if restarted {
				noError(t, next.Start(ctx))
				f.AwaitISR(c, topic, 0, 3)
			}
			noError(t, leader.Stop())
			<-time.After(20 * time.Second)
			if now := f.Leader(c, topic, 0); now != next {
				t.Fatalf("broker %d leads instead of broker %d", now.ID, next.ID)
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
