package partition_test

import (
	"context"
	"errors"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
)

// fakeEvicted answers every read and every look-up as the test says.
type fakeEvicted struct {
	result partition.EvictedResult
	asked  partition.EvictedRequest
	found  *partition.OffsetAt
}

func (f *fakeEvicted) Read(r partition.EvictedRequest) partition.EvictedResult {
	f.asked = r
	return f.result
}

func (f *fakeEvicted) FindTime(context.Context, kafka.TopicIDPartition, kafka.Timestamp, kafka.Offset, kafka.Offset) (partition.OffsetAt,
	bool, error) {
	if f.found == nil {
		return partition.OffsetAt{}, false, f.result.Err
	}
	return *f.found, true, nil
}

func (*fakeEvicted) UploadedEnd(kafka.TopicIDPartition) kafka.Offset { return 4 }

// storeWith returns a store that answers every read with one record.
func (c *cluster) storeWith(offset kafka.Offset, value string) *fakeEvicted {
	b := record.NewBuilder(record.Options{})
	b.Append(1000, nil, []byte(value))
	batch, err := b.Build(nil)
	c.must(err)
	record.SetBase(batch, offset, kafka.NoLeaderEpoch)
	return &fakeEvicted{result: partition.EvictedResult{Batches: batch, Base: offset, End: offset + 1}}
}

// withEvicted returns a cluster with four records, of which the first is deleted and those below localStart are evicted.
// The follower has not learned yet that the partition is tiered.
func withEvicted(t *testing.T, localStart kafka.Offset) (*cluster, *fakeEvicted) {
	c, store := trimmable(t, "AB", 1), &fakeEvicted{}
	c.leader.trim(localStart)
	c.catchUp(c.nodes[1])
	c.leader.SetEvicted(partition.Tier{Exists: true, Start: 1, Evictable: 4}, store)
	return c, store
}

func (n *node) consumeFrom(from kafka.Offset) partition.ConsumerResult {
	r := n.ReadForConsumer(partition.ConsumerRead{ReadRequest: partition.ReadRequest{From: from, MaxBytes: 1 << 20, MinOne: true,
		CurrentEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}, FromFollower: true})
	if r.Range.Source != nil {
		r.Range.Source.Release()
	}
	return r
}

func TestReadEvicted_IsOutOfRangeOnlyBelowTheLogStart(t *testing.T) {
	c, store := withEvicted(t, 3)
	if r := c.leader.consumeFrom(0); r.Code != kafka.ErrOffsetOutOfRange {
		t.Errorf("a deleted offset gets %v", r.Code)
	}
	if r := c.nodes[1].consumeFrom(1); r.Code != kafka.ErrNotLeaderOrFollower {
		t.Errorf("a follower answers %v", r.Code)
	}
	store.result = partition.EvictedResult{Err: errors.New("the store is down")}
	if r := c.leader.consumeFrom(1); r.Code != kafka.ErrKafkaStorageError {
		t.Errorf("a failing store gives %v", r.Code)
	}
	store.result = partition.EvictedResult{Batches: []byte("batches"), Base: 1, End: 3}
	if r := c.leader.consumeFrom(1); r.Code != kafka.ErrNone || string(r.Evicted) != "batches" || r.Range.End != 3 || store.asked.To != 3 {
		t.Errorf("the read has %+v after the request %+v", r, store.asked)
	}
}

func TestReadEvicted_WakesTheConsumerAfterTheDownload(t *testing.T) {
	c, store := withEvicted(t, 3)
	store.result = partition.EvictedResult{End: 1, Downloading: make(chan struct{})}
	if r := c.leader.consumeFrom(1); r.Code != kafka.ErrNone || r.Downloading == nil || !r.More {
		t.Errorf("the read has %+v", r)
	}
	w := purgatory.New(1, func() {})
	c.leader.AwaitData(4, w)
	if store.asked.Wake(); !w.Done() {
		t.Error("the consumer still waits")
	}
}

func TestReadEvicted_PassesEmptyOffsets(t *testing.T) {
	c, store := withEvicted(t, 3)
	store.result = partition.EvictedResult{End: 3}
	if r := c.leader.consumeFrom(1); r.Range.Base != 3 || r.Range.End != 4 || r.Range.Hollow {
		t.Errorf("with a local record behind them, the read has %+v", r.Range)
	}
	c, store = withEvicted(t, 4)
	store.result = partition.EvictedResult{End: 4}
	if r := c.leader.consumeFrom(1); r.Range.Base != 1 || r.Range.End != 4 || !r.Range.Hollow || len(r.Evicted) == 0 {
		t.Errorf("at the end of the log, the read has %+v", r.Range)
	}
}

func TestReadEvicted_EndsWithAMarkerUnlessATombstoneWasThere(t *testing.T) {
	c, store := withEvicted(t, 4)
	store.result = partition.EvictedResult{End: 4}
	read := func() (record.Header, []byte) {
		r := c.leader.ReadForConsumer(partition.ConsumerRead{SkipsMarkers: true, Committed: true, ReadRequest: partition.ReadRequest{
			From: 1, MinOne: true, CurrentEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}})
		h, err := record.ParseHeader(r.Evicted)
		c.must(errors.Join(err, record.Verify(r.Evicted)))
		return h, r.Evicted
	}
	c.leader.reap(3)
	h, batch := read()
	if !h.IsSyntheticMarker() || h.IsGap() || h.BaseOffset != 3 || h.End() != 4 || h.LeaderEpoch != c.epoch {
		t.Errorf("the last batch is %+v, want a synthetic marker at offset 3 in epoch %d", h, c.epoch)
	}
	if marker, ok, err := record.BatchEndTxn(batch); !ok || !marker.Commit {
		t.Errorf("the batch has the marker %+v and the error %v, want a commit", marker, err)
	}
	c.leader.reap(4)
	if h, _ := read(); !h.IsFiller() {
		t.Errorf("where a tombstone was removed, the last batch is %+v, want an empty one", h)
	}
}

func TestLookUp_CoversBothTiers(t *testing.T) {
	c, store := withEvicted(t, 3)
	for ts, want := range map[kafka.Timestamp]kafka.Offset{kafka.TimestampEarliest: 1, kafka.TimestampEarliestLocal: 3,
		kafka.TimestampLatestTiered: 3, kafka.TimestampEarliestPending: 4} {
		at, found, err := c.leader.LookUp(ts, kafka.NoLeaderEpoch, false)
		if !found || err != nil || at.Offset != want || at.Epoch != c.epoch {
			t.Errorf("timestamp %d is at %+v, %v, %v; want offset %d in epoch %d", ts, at, found, err, want, c.epoch)
		}
	}
	for _, x := range []struct {
		ts      kafka.Timestamp
		evicted *partition.OffsetAt
		want    kafka.Offset
	}{
		{500, nil, 3},
		{500, &partition.OffsetAt{Timestamp: 600, Offset: 2}, 2},
		{kafka.TimestampMax, &partition.OffsetAt{Timestamp: 999, Offset: 2}, 3},
		{kafka.TimestampMax, &partition.OffsetAt{Timestamp: 1000, Offset: 2}, 2},
	} {
		if _, _, err := c.leader.LookUp(x.ts, kafka.NoLeaderEpoch, false); !errors.Is(err, partition.ErrEvicted) {
			t.Errorf("timestamp %d is answered without the store: %v", x.ts, err)
		}
		store.found = x.evicted
		if at, _, err := c.leader.LookUpInStore(t.Context(), x.ts, kafka.NoLeaderEpoch, false); err != nil || at.Offset != x.want {
			t.Errorf("timestamp %d is at %+v, %v; want offset %d", x.ts, at, err, x.want)
		}
	}
	store.found, store.result.Err = nil, errors.New("the store is down")
	if at, _, err := c.leader.LookUpInStore(t.Context(), 500, kafka.NoLeaderEpoch, false); err == nil {
		t.Errorf("without the store, the answer is %+v", at)
	}
}

// A forced recovery has cut the log at offset 4. A reader that had come further must go back there, also after the
// records around the cut were evicted together with their epochs.
func TestEndOfEpoch_RemembersACutBelowTheLocalStart(t *testing.T) {
	c := trimmable(t, "A", 1)
	a, old := c.leader, c.epoch
	c.epoch++
	term := c.leadership()
	term.Forced, term.KeptTo = c.epoch, 4
	a.Lead(term)
	for _, v := range []string{"e", "f", "g", "h"} {
		a.produce(v)
	}
	a.flush()
	a.trim(7)
	a.SetEvicted(partition.Tier{Exists: true, Evictable: 7}, &fakeEvicted{result: partition.EvictedResult{End: 7}})
	if end, _ := a.EndOfEpoch(old, kafka.NoLeaderEpoch); end.End != 4 {
		t.Errorf("the epoch before the cut ends at %d", end.End)
	}
	if at := a.CutFor(old, 6); at != 4 {
		t.Errorf("a share group at offset 6 goes on at %d", at)
	}
	for from, diverges := range map[kafka.Offset]bool{3: false, 6: true} {
		r := a.ReadForConsumer(partition.ConsumerRead{ReadRequest: partition.ReadRequest{From: from, CurrentEpoch: c.epoch,
			LastFetchedEpoch: old}})
		if (r.Diverging != nil) != diverges {
			t.Errorf("a fetch at offset %d diverges at %v", from, r.Diverging)
		}
	}
}
