package api_test

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// strangeProducer is a producer id that belongs to no transactional id.
const strangeProducer = 1 << 40

// transactionACLCases returns cases for the transactional ids "x", which is idle, and "open", whose transaction
// includes topics t and u.
func transactionACLCases() []aclCase {
	writesX := onTransaction(mayWrite, "x")
	add := func(topics ...string) func(*aclFixture) kmsg.Request {
		return func(*aclFixture) kmsg.Request { return addPartitions(0, "x", producer{id: strangeProducer}, topics...) }
	}
	addOffsets := func(*aclFixture) kmsg.Request {
		return &kmsg.AddOffsetsToTxnRequest{TransactionalID: "x", ProducerID: strangeProducer, Group: "g"}
	}
	return []aclCase{
		{"24_add_partitions_to_txn", []aclGrant{writesX, onTopic(mayWrite, "t")}, add("t")},
		{"24_add_partitions_to_txn_topics", []aclGrant{writesX, onTopic(mayWrite, "t")}, add(theTopics...)},
		{"25_add_offsets_to_txn", []aclGrant{writesX, onGroup(mayRead, "g")}, addOffsets},
		{"25_add_offsets_to_txn_group", []aclGrant{writesX}, addOffsets},
		{"26_end_txn", []aclGrant{writesX}, func(*aclFixture) kmsg.Request { return endTxn(0, "x", producer{id: strangeProducer}, true) }},
		{"27_write_txn_markers", []aclGrant{onCluster(mayAlter)}, func(*aclFixture) kmsg.Request {
			return &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: strangeProducer,
				Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "nothing", Partitions: []int32{0}}}}}}
		}},
		{"65_describe_transactions_topics", []aclGrant{onTransaction(mayDescribe, "open"), onTopic(mayDescribe, "t")},
			func(*aclFixture) kmsg.Request {
				return &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"open"}}
			}},
	}
}

func prepareTransactions(c *conn) {
	c.t.Helper()
	c.firstEpoch("x")
	added := ask[*kmsg.AddPartitionsToTxnResponse](c, addPartitions(3, "open", c.firstEpoch("open"), "t", "u"))
	if code := added.Topics[0].Partitions[0].ErrorCode; code != 0 {
		c.t.Fatalf("begin a transaction: %d", code)
	}
}

// producer is a producer id with an epoch.
type producer struct {
	id    int64
	epoch int16
}

// firstEpoch calls InitProducerId for a transactional id, retrying until the coordinator is available.
func (c *conn) firstEpoch(id string) producer {
	c.t.Helper()
	for range 1000 {
		ask[*kmsg.FindCoordinatorResponse](c, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorType: 1, CoordinatorKey: id})
		if p := ask[*kmsg.InitProducerIDResponse](c, initTxn(4, id, producer{-1, -1}, 900_000)); p.ErrorCode == 0 {
			return producer{p.ProducerID, p.ProducerEpoch}
		}
		<-time.After(100 * time.Millisecond)
	}
	c.t.Fatalf("%s has no coordinator", id)
	return producer{}
}

func initTxn(version int16, id string, p producer, timeout int32) kmsg.Request {
	return &kmsg.InitProducerIDRequest{Version: version, TransactionalID: &id, ProducerID: p.id, ProducerEpoch: p.epoch,
		TransactionTimeoutMillis: timeout}
}

func addPartitions(version int16, id string, p producer, topics ...string) kmsg.Request {
	q := &kmsg.AddPartitionsToTxnRequest{Version: version, TransactionalID: id, ProducerID: p.id, ProducerEpoch: p.epoch}
	for _, topic := range topics {
		q.Topics = append(q.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: topic, Partitions: []int32{0}})
	}
	return q
}

func endTxn(version int16, id string, p producer, commit bool) kmsg.Request {
	return &kmsg.EndTxnRequest{Version: version, TransactionalID: id, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: commit}
}
