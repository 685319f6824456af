package partition_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
)

// testSubscriber remembers a partition's read results, and which changes the partition has reported since.
type testSubscriber struct {
	of       *partition.Partition
	notified partition.Change
	answer   [3]consumerView
}

// consumerView is what a waiting fetch must be told of. Compaction may change the records without a notification.
type consumerView struct {
	code       kafka.ErrorCode
	offsets    partition.Offsets
	hasRecords bool
}

// Changed implements partition.Subscriber.
func (s *testSubscriber) Changed(c partition.Change) { s.notified |= c }

// Waits implements partition.Subscriber.
func (s *testSubscriber) Waits() bool { return false }

// readAll reads as a consumer at offset 0, at the high watermark and at the log end.
func (s *testSubscriber) readAll() (out [3]consumerView) {
	o := s.of.Offsets()
	for i, from := range []kafka.Offset{0, o.HighWatermark, o.LogEnd} {
		r := s.of.ReadForConsumer(partition.ConsumerRead{ReadRequest: partition.ReadRequest{From: from, MaxBytes: 1 << 20,
			MinOne: true, CurrentEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}, FromFollower: true})
		if r.Range.Source != nil {
			r.Range.Source.Release()
		}
		r.Offsets.Durable = 0
		out[i] = consumerView{r.Code, r.Offsets, r.Range.Length > 0}
	}
	return out
}

// Subscribers must be notified of every change, with the right kind, until they unsubscribe.
func TestSubscribe(t *testing.T) {
	c := newCluster(t, "ABC", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a, b)
	first, second := &testSubscriber{}, &testSubscriber{}
	a.Subscribe(first)
	a.Subscribe(second)
	for _, x := range []struct {
		what string
		do   func()
		want partition.Change
	}{
		{"an append", func() { a.produce("m1") }, partition.Grown},
		{"nothing", func() { a.Tick(c.clock.Now()) }, 0},
		{"a commit", func() { c.catchUp(b) }, partition.Committed},
		{"the metadata as it was", c.tell, 0},
		{"another incarnation of a follower", func() { b.epoch++; c.tell() }, partition.Altered},
		{"deleted records", func() { _, _ = a.DeleteRecords(1) }, partition.Altered},
		{"a refused proposal", func() { a.ISRAnswered(isr.Answer{Refused: true}) }, partition.Altered},
		{"the end of the leadership", func() { c.elect(b, a, b) }, partition.Altered},
	} {
		first.notified, second.notified = 0, 0
		if x.do(); first.notified != x.want || second.notified != x.want {
			t.Errorf("%s tells %b and %b, want %b", x.what, first.notified, second.notified, x.want)
		}
	}
	a.Unsubscribe(first)
	first.notified, second.notified = 0, 0
	if a.Resign(); first.notified != 0 || second.notified == 0 {
		t.Errorf("after the first has gone: %b and %b", first.notified, second.notified)
	}
}
