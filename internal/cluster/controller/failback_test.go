package controller_test

import (
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func TestReturnTopics_ALateOrderChangesNothing(t *testing.T) {
	w := newWorld(t, 3)
	w.mustDo(mirrorOf("orders", 1, ""))
	orders := func() *meta.Topic { return w.image.TopicByName("orders") }
	step := func(to meta.FailbackPhase, attempt int64, offsets ...kafka.Offset) controller.AdvanceFailback {
		var ends []meta.FailbackEnd
		for _, end := range offsets {
			ends = append(ends, meta.FailbackEnd{There: end, Here: end, Last: end - 1})
		}
		return controller.AdvanceFailback{Link: "old", To: to, Producer: kafka.ProducerID(70 + attempt),
			Topics: []controller.FailbackTopic{{ID: orders().ID, Attempt: attempt, Ends: ends}}}
	}
	w.wantRefused("a mirror", step(meta.FailingBack, 0), kafka.ErrUnknownTopicID)
	w.mustDo(promotion(orders(), 5))
	w.wantRefused("the end before the closing", step(meta.FailedBack, 0), kafka.ErrPolicyViolation)

	epoch := orders().Partitions[0].LeaderEpoch
	w.mustDo(step(meta.FailingBack, 0))
	w.mustDo(step(meta.FailingBack, 0))
	if m := orders().Mirror; !m.IsFailingBack() || m.Failback.Attempt != 1 || orders().Partitions[0].LeaderEpoch != epoch+1 {
		t.Fatalf("closed twice: %+v in epoch %d", m.Failback, orders().Partitions[0].LeaderEpoch)
	}
	w.wantRefused("its deletion", controller.DeleteTopics{Topics: []controller.TopicRef{{Name: "orders"}}}, kafka.ErrPolicyViolation)
	w.wantRefused("the end of its link", controller.RemoveLink{Link: "old"}, kafka.ErrPolicyViolation)
	w.wantRefused("more partitions", controller.CreatePartitions{Topics: []controller.MorePartitions{{Topic: "orders", Count: 2}}},
		kafka.ErrPolicyViolation)

	w.mustDo(step(meta.Reopened, 1, 8))
	w.wantRefused("a late closing", step(meta.FailingBack, 0), kafka.ErrPolicyViolation)
	w.wantRefused("the end of a run that was given up", step(meta.FailedBack, 1), kafka.ErrPolicyViolation)
	if m := orders().Mirror; m.IsClosed() || m.SharedEnd(0) != 8 {
		t.Fatalf("opened again: %+v", m.Failback)
	}

	w.mustDo(step(meta.FailingBack, 1))
	w.wantRefused("a late opening", step(meta.Reopened, 1), kafka.ErrPolicyViolation)
	w.mustDo(step(meta.FailedBack, 2, 12))
	w.wantRefused("opening what has gone back", step(meta.Reopened, 2), kafka.ErrPolicyViolation)
	w.mustDo(controller.NoteRanges{Ranges: []controller.PartitionRange{{ID: kafka.TopicIDPartition{TopicID: orders().ID},
		Cause: meta.RangeLate, From: 5, To: 12}}})
	if m := orders().Mirror; !m.IsClosed() || m.IsFailingBack() || m.Failback.Producer != 70 || len(orders().LossRangesOf(0).List) > 0 {
		t.Fatalf("returned: %+v, with the ranges %v", m.Failback, orders().LossRangesOf(0))
	}

	loss := func(attempt int64) controller.VerifyFailback {
		return controller.VerifyFailback{Verdicts: []controller.FailbackVerdict{{ID: kafka.TopicIDPartition{TopicID: orders().ID},
			Attempt: attempt, IsLost: true}}}
	}
	if w.mustDo(loss(1)); orders().Mirror.IsLostAtSource() {
		t.Fatal("a verdict on an earlier attempt counts")
	}
	w.mustDo(loss(2))
	w.wantRefused("the end of the link of the only copy", controller.RemoveLink{Link: "old"}, kafka.ErrPolicyViolation)
	again := step(meta.FailingBack, 2)
	again.Topics[0].IsLost, again.Topics[0].IsAllLost = true, true
	w.mustDo(again)
	w.mustDo(step(meta.FailedBack, 3, 12))
	w.mustDo(again)
	if m := orders().Mirror; m.IsFailingBack() || m.Failback.Attempt != 3 || m.Failback.Producer != 72 || m.SharedEnd(0) != 12 {
		t.Fatalf("returned again: %+v", m.Failback)
	}
}
