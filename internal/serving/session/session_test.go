package session_test

import (
	"slices"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/session"
)

const version = 18

// request asks for partitions of one topic: index, leader epoch, offset.
func request(epoch int32, wants ...[3]int) *wire.FetchRequest {
	q := wire.NewFetchRequest()
	q.SessionEpoch = epoch
	t := wire.FetchRequestTopic{TopicID: kafka.TopicID{7}}
	for _, w := range wants {
		p := wire.NewFetchRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.FetchOffset = int32(w[0]), int32(w[1]), int64(w[2])
		t.Partitions = append(t.Partitions, p)
	}
	q.Topics = []wire.FetchRequestTopic{t}
	return &q
}

// A client is told what it does not know: nothing twice, and everything again where it asks
// in another epoch or from further back.
func TestPartition_Knows(t *testing.T) {
	s := session.New(version, session.Wanted(request(0, [3]int{0, 3, 10}), version))
	answer := session.Answer{HighWatermark: 10, LogStart: 2}
	moved := session.Answer{HighWatermark: 11, LogStart: 2}
	knows := func(want bool) {
		t.Helper()
		s.MarkAllDue()
		for _, p := range s.BeginScan(nil) {
			if all, _ := p.Knows(answer); all != want {
				t.Errorf("it knows the answer: %v, want %v", all, want)
			}
			if all, rest := p.Knows(moved); all || rest != want {
				t.Errorf("a high watermark that has moved: %v %v", all, rest)
			}
			s.EndScan([]session.ReadResult{{Partition: p, Answer: answer, Included: true}}, true)
		}
	}
	knows(false)
	knows(true)
	for i, step := range []struct {
		epoch, from int
		known       bool
	}{{3, 10, true}, {3, 12, true}, {3, 11, false}, {4, 11, false}, {4, 11, true}} {
		if code := s.Continue(request(int32(i+2), [3]int{0, step.epoch, step.from}), version); code != kafka.ErrNone {
			t.Fatalf("step %d: %v", i, code)
		}
		knows(step.known)
	}
}

// A request out of turn changes nothing, and partitions that had records are read last.
func TestSession_Continue(t *testing.T) {
	s := session.New(version, session.Wanted(request(0, [3]int{0, 1, 0}, [3]int{1, 1, 0}, [3]int{2, 1, 0}), version))
	look := func(answered bool, bytes ...int) (list []kafka.PartitionIndex) {
		var seen []session.ReadResult
		for i, p := range s.BeginScan(nil) {
			list = append(list, p.Want.Key.ID.Partition)
			a := session.Answer{Bytes: append(bytes, 0, 0, 0)[i], More: true}
			seen = append(seen, session.ReadResult{Partition: p, Answer: a, Included: true})
		}
		s.EndScan(seen, answered)
		return list
	}
	order := func() []kafka.PartitionIndex { return look(false) }
	look(true, 5)
	if got := order(); !slices.Equal(got, []kafka.PartitionIndex{1, 2, 0}) {
		t.Errorf("read in the order %v", got)
	}
	for _, epoch := range []int32{0, 2} {
		if code := s.Continue(request(epoch, [3]int{9, 1, 0}), version); code != kafka.ErrInvalidFetchSessionEpoch || s.Len() != 3 {
			t.Errorf("epoch %d: %v, %d partitions", epoch, code, s.Len())
		}
	}
	if code := s.Continue(request(1), 12); code != kafka.ErrFetchSessionTopicIDError {
		t.Errorf("another version: %v", code)
	}
	q := request(1)
	q.ForgottenTopics = []wire.FetchRequestForgottenTopic{{TopicID: kafka.TopicID{7}, Partitions: []int32{2}}}
	if code := s.Continue(q, version); code != kafka.ErrNone || !slices.Equal(order(), []kafka.PartitionIndex{1, 0}) {
		t.Errorf("%v, %v", code, order())
	}
}
