package backups_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// pollOrders returns the next n records that a consumer gets, and fails the test if it is told of an error or a truncation.
func pollOrders(v fixture.ArchiveCluster, c *kgo.Client, n int) (records []*kgo.Record) {
	v.T.Helper()
	ctx, cancel := context.WithTimeout(v.T.Context(), time.Minute)
	defer cancel()
	for len(records) < n {
		fetches := c.PollRecords(ctx, n-len(records))
		v.Must(fetches.Err())
		records = append(records, fetches.Records()...)
	}
	return records
}

// consumerAt returns a consumer of the first partition of "orders".
func consumerAt(v fixture.ArchiveCluster, at kgo.Offset) *kgo.Client {
	return v.Client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: at}}))
}

// epochsOfOrders returns the leader epochs of the first n records.
func epochsOfOrders(v fixture.ArchiveCluster, n int) (epochs []int32) {
	v.T.Helper()
	c := consumerAt(v, kgo.NewOffset().AtStart())
	defer c.Close()
	for _, r := range pollOrders(v, c, n) {
		epochs = append(epochs, r.LeaderEpoch)
	}
	return epochs
}

// wantMarksCommitted commits an offset with a leader epoch. It then lets a group member mark two records from there on.
func wantMarksCommitted(v fixture.ArchiveCluster, from int64, epoch int32) {
	v.T.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, from, epoch)
	v.Must(kadm.NewClient(v.Admin).CommitAllOffsets(v.T.Context(), "sink", offsets))
	c := v.Client(kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("sink"), kgo.AutoCommitMarks())
	defer c.Close()
	c.MarkCommitRecords(pollOrders(v, c, 2)...)
	v.Must(c.CommitMarkedOffsets(v.T.Context()))
	if got := v.Position("sink", "orders"); got != from+2 {
		v.T.Errorf("the group has committed offset %d, want %d", got, from+2)
	}
}

// wantListedEpoch checks the leader epoch of the first record in ListOffsets, as the earliest offset and by time.
func wantListedEpoch(v fixture.ArchiveCluster, want int32) {
	v.T.Helper()
	for _, ts := range []int64{-2, 1} {
		listed, err := kadm.NewClient(v.Admin).ListOffsetsAfterMilli(v.T.Context(), ts, "orders")
		v.Must(err)
		if got := listed["orders"][0]; got.Err != nil || got.Offset != 0 || got.LeaderEpoch != want {
			v.T.Errorf("timestamp %d is at %+v, want offset 0 in epoch %d", ts, got, want)
		}
	}
}

func endOfEpoch(v fixture.ArchiveCluster, epoch int32) int64 {
	v.T.Helper()
	ends, err := kadm.NewClient(v.Admin).OffsetForLeaderEpoch(v.T.Context(), kadm.OffsetForLeaderEpochRequest{"orders": {0: epoch}})
	v.Must(err)
	v.Must(ends["orders"][0].Err)
	return ends["orders"][0].EndOffset
}

// restartAndProduce begins a new leader epoch, and writes the numbers [from, to) in it.
func restartAndProduce(v fixture.ArchiveCluster, from, to int) {
	v.T.Helper()
	v.StopAll()
	v.StartAll()
	v.Produce(v.Admin, "orders", 0, from, to)
}

func TestTiering_EvictedRecordsKeepTheirLeaderEpochs(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, quickEviction...)
		tieredTopic(v, "orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 4)
		restartAndProduce(v, 4, 6)
		local := epochsOfOrders(v, 6)
		if local[0] < 0 || local[0] >= local[5] {
			t.Fatalf("the local records have the epochs %v, want two different ones", local)
		}
		produceAndEvict(v, 6, 7)
		if got := epochsOfOrders(v, 6); !slices.Equal(got, local) {
			t.Errorf("the evicted records have the epochs %v, want %v", got, local)
		}
		wantListedEpoch(v, local[0])
		wantMarksCommitted(v, 1, local[0])
		wantMarksCommitted(v, 4, local[3])
	})
}

func TestTiering_AttachedRecordsHaveNoLeaderEpoch(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startWithHistory(t, 1)
		v.Point()
		v.StopAll()
		w := v.Another(1, quickEviction...)
		w.AwaitRestore(w.BeginRestore(restoreEverything))
		w.Produce(w.Admin, "orders", 0, 6, 8)
		own := epochsOfOrders(w, 8)[7]
		check := func(when string) {
			if got, want := epochsOfOrders(w, 8), []int32{-1, -1, -1, -1, -1, -1, own, own}; own < 0 || !slices.Equal(got, want) {
				t.Errorf("%s, the records have the epochs %v, want %v", when, got, want)
			}
			wantListedEpoch(w, -1)
			wantMarksCommitted(w, 1, own)
			wantMarksCommitted(w, 6, own)
		}
		check("before the claim")
		w.Call(claimCall)
		produceAndEvict(w, 8, 9)
		restartAndProduce(w, 9, 10)
		check("after the claim")
	})
}

// The recovered disk ends at offset 6, the store at 9, and the lost log at 11.
func TestTiering_ARecoverySendsBackOnlyReadersOfLostRecords(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startWithHistory(t, 1)
		older := v.Brokers[0].CopyDisk()
		produceAndEvict(v, 6, 9)
		v.Produce(v.Admin, "orders", 0, 9, 11)
		lost := epochsOfOrders(v, 11)[10]
		v.Brokers[0].Kill(1)
		v.Brokers[0].RestoreDisk(older)
		_, err := v.Brokers[0].RecoverCopy(true)
		v.Must(err)
		v.StartAll()
		v.Produce(v.Admin, "orders", 0, 9, 12)
		check := func(when string) {
			if got := endOfEpoch(v, lost); got != 9 {
				t.Errorf("%s, the epoch of the lost records ends at offset %d, want 9", when, got)
			}
			c := consumerAt(v, kgo.NewOffset().At(8).WithEpoch(lost))
			defer c.Close()
			if r := pollOrders(v, c, 1)[0]; r.Offset != 8 || r.LeaderEpoch != lost {
				t.Errorf("%s, a reader continues at offset %d in epoch %d, want 8 in epoch %d", when, r.Offset, r.LeaderEpoch, lost)
			}
		}
		check("after the recovery")
		v.Call(claimCall)
		setForAll(v, "deletion.paused", "false") // The recovery has paused eviction.
		produceAndEvict(v, 12, 13)
		check("after the new records were evicted")
	})
}
