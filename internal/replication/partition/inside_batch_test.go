package partition_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
)

// TestFollower_TheLogStartIsInsideABatch: DeleteRecords names any offset, and batches
// stay whole. A replica that has nothing yet takes the batch, and starts where the
// leader does; also when it dies in between.
func TestFollower_TheLogStartIsInsideABatch(t *testing.T) {
	for _, crash := range []bool{false, true} {
		c := newCluster(t, "AB", 1)
		a, b := c.nodes[0], c.nodes[1]
		c.elect(a, a)
		ten := record.NewBuilder(record.Options{})
		for i := range 10 {
			ten.Append(kafka.Timestamp(1000), nil, []byte{byte('a' + i)})
		}
		data, err := ten.Build(nil)
		c.must(err)
		a.Append(partition.AppendRequest{Records: data, Asked: -1, Wait: partition.WaitISR, Waiter: purgatory.New(1, func() {})})
		a.produce("z")
		a.flush()
		if _, code := a.DeleteRecords(5); code != kafka.ErrNone {
			t.Fatal(code)
		}
		c.must(b.ask().arrive()) // out of range: it begins anew
		damaged := b.ask()
		damaged.answer.Records[70] ^= 1
		if err := damaged.arrive(); err == nil || b.Offsets().LogEnd != 5 {
			t.Errorf("a damaged batch: %v, the log ends at %d", err, b.Offsets().LogEnd)
		}
		c.must(b.ask().arrive())
		if o := b.Offsets(); o.LogStart != 5 || o.LogEnd != 10 {
			t.Errorf("the replica has [%d, %d), want only the first batch, [5, 10)", o.LogStart, o.LogEnd)
		}
		if crash {
			b.powerCut()
			b.start()
			for range 3 {
				c.must(b.ask().arrive())
			}
		}
		c.must(b.ask().arrive())
		b.flush()
		c.must(b.ask().arrive())
		b.wantHolds(a.holds())
		b.wantHigh(11)
	}
}
