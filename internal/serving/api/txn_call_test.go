package api_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

// An EndTxn request is delayed, its retry on a new connection succeeds, and the next transaction begins. The
// delayed request must not commit the new transaction.
func TestEndTxn_OnAnOlderConnection(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t, fewCoordinators)
		defer l.stop()
		old := l.dial()
		defer old.c.Close()
		old.createTopic("t", 1)
		p := old.firstEpoch("x")
		c := l.dial()
		defer c.c.Close()
		commit := func(on *conn) kafka.ErrorCode {
			return kafka.ErrorCode(ask[*kmsg.EndTxnResponse](on, endTxn(3, "x", p, true)).ErrorCode)
		}
		ask[kmsg.Response](c, addPartitions(3, "x", p, "t"))
		if code := commit(c); code != kafka.ErrNone {
			t.Fatal(code)
		}
		ask[kmsg.Response](c, addPartitions(3, "x", p, "t"))
		if code := commit(old); code != kafka.ErrCoordinatorNotAvailable {
			t.Errorf("the delayed commit: %v", code)
		}
		if _, err := old.answer(apiVersions()); !errors.Is(err, errClosed) {
			t.Errorf("its connection: %v", err)
		}
		described := ask[*kmsg.DescribeTransactionsResponse](c, &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"x"}})
		if state := described.TransactionStates[0].State; state != "Ongoing" {
			t.Errorf("the next transaction is %s", state)
		}
	})
}

// Transactional batches count against the produce quota, but a producer that has exhausted its quota can still
// commit.
func TestTransactions_CountAgainstQuotas(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t, fewCoordinators, everybodyMay)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		c.createTopic("paid", 1)
		p := c.firstEpoch("x")
		limit := &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id"}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1}}}}}
		if code := ask[*kmsg.AlterClientQuotasResponse](c, limit).Entries[0].ErrorCode; code != 0 {
			t.Fatal(kafka.ErrorCode(code))
		}
		written := ask[*kmsg.ProduceResponse](c, dialogue{id: "x"}.write(12, p, 0))
		if written.Topics[0].Partitions[0].ErrorCode != 0 || written.ThrottleMillis == 0 {
			t.Errorf("a transactional batch: %+v", written)
		}
		other := l.dial()
		defer other.c.Close()
		if ended := ask[*kmsg.EndTxnResponse](other, endTxn(5, "x", p, true)); ended.ErrorCode != 0 {
			t.Errorf("the commit of a client that has used up its bytes: %+v", ended)
		}
	})
}

// A WriteTxnMarkers request from an administrator must be audited, even if it is rejected.
func TestAudit_HearsOfAnOperatorsMarker(t *testing.T) {
	bubble(t, func(t *testing.T) {
		cluster := startCluster(t)
		c := cluster.client()
		c.createTopic("t", 1)
		cluster.heard.take()
		ask[kmsg.Response](c, &kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: 7,
			Committed: true, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "t", Partitions: []int32{0}}}}}})
		if got, want := cluster.heard.take(), `commit transaction "" (producer=7 epoch=0 partition=t-0): INVALID_TXN_STATE`; got != want {
			t.Errorf("heard\n%s\nwant\n%s", got, want)
		}
	})
}

// bob may write to the topic and has his own transactional id. Although he knows ann's producer id, he must not be
// able to write to, end or list her transaction.
func TestTransactions_AreTheirOwners(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startRuled(t, fewCoordinators)
		defer l.stop()
		boss, ann, bob := l.as("boss"), l.as("ann"), l.as("bob")
		defer boss.c.Close()
		defer ann.c.Close()
		defer bob.c.Close()
		boss.createTopic("paid", 1)
		grant(boss, "User:ann", "*", []aclGrant{onTopic(mayWrite, "paid"), onTransaction(mayWrite, "anns")})
		grant(boss, "User:bob", "*", []aclGrant{onTopic(mayWrite, "paid"), onTransaction(mayWrite, "bobs")})
		boss.setSecurity("enforce")
		p := ann.firstEpoch("anns")
		bob.firstEpoch("bobs")
		var out strings.Builder
		hers, his, asHer := dialogue{ann, "anns", &out}, dialogue{bob, "bobs", &out}, dialogue{bob, "anns", &out}
		hers.step("ann writes", hers.write(12, p, 0))
		asHer.step("bob writes", asHer.write(12, p, 1))
		his.step("bob writes with her producer id", his.write(12, p, 1))
		asHer.step("bob aborts", endTxn(5, "anns", p, false))
		his.step("bob aborts with her producer id", endTxn(5, "bobs", p, false))
		asHer.step("bob takes the id", initTxn(5, "anns", producer{-1, -1}, 1000))
		hers.step("ann commits", endTxn(5, "anns", p, true))
		want := `anns, ann writes: NONE, offset 0
anns, bob writes: TRANSACTIONAL_ID_AUTHORIZATION_FAILED, offset -1
bobs, bob writes with her producer id: INVALID_PRODUCER_ID_MAPPING, offset -1
anns, bob aborts: TRANSACTIONAL_ID_AUTHORIZATION_FAILED, epoch -1
bobs, bob aborts with her producer id: INVALID_PRODUCER_ID_MAPPING, epoch -1
anns, bob takes the id: TRANSACTIONAL_ID_AUTHORIZATION_FAILED, epoch -1
anns, ann commits: NONE, epoch 1
`
		if out.String() != want {
			t.Errorf("got\n%swant\n%s", &out, want)
		}
		listed := ask[*kmsg.ListTransactionsResponse](bob, kmsg.NewPtrListTransactionsRequest()).TransactionStates
		if len(listed) != 1 || listed[0].TransactionalID != "bobs" {
			t.Errorf("bob is shown %+v", listed)
		}
	})
}
