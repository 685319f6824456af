//go:build unix

package cli_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/brokertest"
)

func TestGroupDescribe_NamesTheTransactionWithPendingOffsets(t *testing.T) {
	t.Parallel()
	b := startTxnBroker(t)
	b.run("", "topic create in -p 2").want(t, 0)
	b.run("", "topic create out -p 1").want(t, 0)
	b.run("", "group seek other --topic in --to start --execute").want(t, 0)
	cl := b.open("stalled", "out", "x")
	q, p := kmsg.NewPtrTxnOffsetCommitRequest(), kmsg.NewTxnOffsetCommitRequestTopicPartition()
	var err error
	if q.ProducerID, q.ProducerEpoch, err = cl.ProducerID(t.Context()); err != nil {
		t.Fatal(err)
	}
	q.TransactionalID, q.Group, p.Partition, p.Offset = "stalled", "g", 1, 7
	q.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "in", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{p}}}
	q.Topics[0].TopicID = brokertest.TopicID(t, cl, "in")
	await(t, "the offset is pending", func() bool {
		answer, err := q.RequestWith(t.Context(), cl)
		return err == nil && answer.Topics[0].Partitions[0].ErrorCode == 0
	})
	b.run("", "group describe g").want(t, 0, "Pending offsets: transaction stalled (Ongoing) for ", "newly assigned in-1 waits")
	b.run("", "group describe g -O json").want(t, 0, `"pending_offsets"`, `"stalled"`)
	if out := b.run("", "group describe other").want(t, 0).out; strings.Contains(out, "Pending") {
		t.Errorf("another group:\n%s", out)
	}
}
