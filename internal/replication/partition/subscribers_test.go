package partition_test

import (
	"reflect"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
)

// testSubscriber remembers a partition's read results, and which changes the partition has reported since.
type testSubscriber struct {
	of       *partition.Partition
	notified partition.Change
	answer   [3]partition.ConsumerResult
}

// Changed implements partition.Subscriber.
func (s *testSubscriber) Changed(c partition.Change) { s.notified |= c }

// Waits implements partition.Subscriber.
func (s *testSubscriber) Waits() bool { return false }

// readAll reads as a consumer at offset 0, at the high watermark and at the log end.
func (s *testSubscriber) readAll() (out [3]partition.ConsumerResult) {
	o := s.of.Offsets()
	for i, from := range []kafka.Offset{0, o.HighWatermark, o.LogEnd} {
		r := s.of.ReadForConsumer(partition.ConsumerRead{ReadRequest: partition.ReadRequest{From: from, MaxBytes: 1 << 20,
			MinOne: true, CurrentEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}, FromFollower: true})
		if r.Range.Source != nil {
			r.Range.Source.Release()
			r.Range.Source = nil
		}
		r.Offsets.Durable, r.Range.Position = 0, 0
		out[i] = r
	}
	return out
}

// checkNotified fails the test if a partition's read results have changed without a notification to subscribers.
func (w *chaos) checkNotified() {
	for _, n := range w.nodes {
		if n.down {
			continue
		}
		s := w.witnesses[n]
		if s == nil || s.of != n.Partition {
			s = &testSubscriber{of: n.Partition}
			w.witnesses[n] = s
			s.of.Subscribe(s)
		} else if is := s.readAll(); s.notified == 0 && !reflect.DeepEqual(is, s.answer) {
			w.t.Errorf("%s has told nobody that its answers changed from %+v to %+v", n.name, s.answer, is)
		}
		s.notified, s.answer = 0, s.readAll()
	}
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
