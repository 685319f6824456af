package partition_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
)

// A leader without contact with the controller may have a successor, from which a consumer has read further. No answer
// may make that consumer reset its position.
func TestSuspend_AConsumerThatIsAheadKeepsItsPosition(t *testing.T) {
	c := newCluster(t, "a", 1)
	c.elect(c.nodes[0], c.nodes[0])
	c.leader.produce("only")
	o := c.leader.Offsets()
	read := func(from kafka.Offset, last kafka.LeaderEpoch) kafka.ErrorCode {
		return c.leader.ReadForConsumer(partition.ConsumerRead{ReadRequest: partition.ReadRequest{From: from, MaxBytes: 100,
			CurrentEpoch: o.Epoch, LastFetchedEpoch: last}}).Code
	}
	if code := read(o.LogEnd+1, kafka.NoLeaderEpoch); code != kafka.ErrOffsetOutOfRange {
		t.Errorf("a leader in contact answers %v beyond its end", code)
	}
	c.leader.Suspend(true)
	if code := read(o.LogEnd, o.Epoch); code != kafka.ErrNone {
		t.Errorf("a suspended leader answers %v at its end", code)
	}
	_, ofEpoch := c.leader.EndOfEpoch(o.Epoch+1, o.Epoch)
	for what, code := range map[string]kafka.ErrorCode{"a fetch beyond its end": read(o.LogEnd+1, kafka.NoLeaderEpoch),
		"a fetch after a later epoch": read(o.LogEnd, o.Epoch+1), "the question for a later epoch's end": ofEpoch} {
		if code != kafka.ErrNotLeaderOrFollower {
			t.Errorf("a suspended leader answers %s with %v", what, code)
		}
	}
}

func TestSuspend_AConsumerReadsWhatIsStoredAndThenLooksElsewhere(t *testing.T) {
	c := newCluster(t, "a", 1)
	c.elect(c.nodes[0], c.nodes[0])
	c.leader.produce("only")
	c.leader.flush()
	end := c.leader.Offsets().HighWatermark
	read := func(from kafka.Offset) partition.ConsumerResult {
		r := c.leader.ReadForConsumer(partition.ConsumerRead{ReadRequest: partition.ReadRequest{From: from, MaxBytes: 100,
			CurrentEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}, AwaitsNew: true})
		if r.Range.Source != nil {
			r.Range.Source.Release()
		}
		return r
	}
	wait := partition.Await{From: end, Replica: kafka.NoBroker, SendsBack: true}
	parked, session := purgatory.New(1, func() {}), &testSubscriber{}
	c.leader.Subscribe(session)
	if !c.leader.Await(wait, parked) {
		t.Fatal("a consumer may not wait at a leader in contact")
	}

	c.leader.Suspend(true)
	if !parked.Done() || session.notified == 0 {
		t.Errorf("the waiting fetch is woken: %v, and the session is told %v; want both", parked.Done(), session.notified)
	}
	if c.leader.Await(wait, purgatory.New(1, func() {})) {
		t.Error("a consumer may wait at a suspended leader")
	}
	if r := read(0); r.Code != kafka.ErrNone || r.Range.End != end {
		t.Errorf("stored records are read up to %d with %v, want up to %d", r.Range.End, r.Code, end)
	}
	if r := read(end); r.Code != kafka.ErrNotLeaderOrFollower || !r.Suspended {
		t.Errorf("a consumer that has caught up gets %v, want NOT_LEADER_OR_FOLLOWER of a suspended leader", r.Code)
	}

	c.leader.Suspend(false)
	if r := read(end); r.Code != kafka.ErrNone {
		t.Errorf("a leader that is in contact again answers %v", r.Code)
	}
}
