package group

import (
	"fmt"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func TestCommit_WithAPartitionThatHasMoved(t *testing.T) {
	s, _ := consumerSettings()
	r := classicPair(t, s, assignmentOf("", 0), assignmentOf("", 1))
	r.beat("new", 0)
	r.assign()
	q := commitRequest("a", 1, 7)
	q.Topics[0].Partitions = append(q.Topics[0].Partitions, wire.OffsetCommitRequestTopicPartition{Partition: 1, Offset: 7})

	c := r.call()
	r.take(r.m.CommitInTransaction(r.now, c, TxnCommitRequest{CommitRequest: q}))
	r.want("its own partition, in a transaction", commitCode(r, c), kafka.ErrIllegalGeneration)

	codes := answer[*wire.OffsetCommitResponse](r, r.commit(q)).Topics[0].Partitions
	r.want("its own", kafka.ErrorCode(codes[0].ErrorCode), kafka.ErrNone)
	r.want("the other", kafka.ErrorCode(codes[1].ErrorCode), kafka.ErrIllegalGeneration)
	stored := r.m.Fetch(asking("t", kafka.TopicID{1}), true).Value.Topics[0].Partitions
	r.want("stored", fmt.Sprint(stored[0].Offset, stored[1].Offset), "7 -1")
}

func TestFetch_TellsTheOffsetWhileTheTopicIsDeleted(t *testing.T) {
	w, id := newNameWorld(1, func(s TopicState) TopicState { return s }), kafka.TopicID{1}
	want := func(when string, offset int64) {
		t.Helper()
		got := w.m.Fetch(asking("a", w.topics.ID("a")), false).Value.Topics[0].Partitions
		if got[0].Offset != offset || got[0].ErrorCode != 0 || got[1].ErrorCode != 0 {
			t.Errorf("%s: %+v", when, got)
		}
	}
	w.topics[id] = TopicState{Name: "a"}
	w.commitTo(0, 0, "a")
	w.topics[id] = TopicState{Name: "a", Deleted: true}
	want("deleted", 1)
	w.topics[kafka.TopicID{2}] = TopicState{Name: "a"}
	want("another topic has the name", -1)
	w.topics = fakeCatalog{id: {Name: "a"}}
	want("back", 1)
}
