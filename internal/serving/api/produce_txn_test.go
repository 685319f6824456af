package api_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// transactor is a hand-driven transactional producer for topic "t".
type transactor struct {
	*conn
	id       string
	producer kafka.ProducerID
	epoch    kafka.ProducerEpoch
}

// startTransactor starts a broker with a four-partition topic "t", and initialises a transactional producer. The
// broker stops when the test ends.
func startTransactor(t *testing.T) (*live, *transactor) {
	l := startLive(t, config.Setting{Key: "transaction.state.log.num.partitions", Value: "1"})
	t.Cleanup(l.stop)
	x := &transactor{conn: l.dialUntilEnd(), id: "shop"}
	x.createTopic("t", 4)
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.Version, find.CoordinatorType, find.CoordinatorKey = 3, 1, x.id
	ask[*kmsg.FindCoordinatorResponse](x.conn, find)
	x.init()
	return l, x
}

func (l *live) dialUntilEnd() *conn {
	c := l.dial()
	l.t.Cleanup(func() { _ = c.c.Close() }) // the connection may be closed already
	return c
}

func (x *transactor) init() {
	x.t.Helper()
	q := kmsg.NewPtrInitProducerIDRequest()
	q.Version, q.TransactionalID, q.TransactionTimeoutMillis = 5, &x.id, 600_000
	for range 100 {
		if p := ask[*kmsg.InitProducerIDResponse](x.conn, q); p.ErrorCode == 0 {
			x.producer, x.epoch = kafka.ProducerID(p.ProducerID), kafka.ProducerEpoch(p.ProducerEpoch)
			return
		}
		<-time.After(10 * time.Millisecond)
	}
	x.t.Fatal("no producer id")
}

// request returns a transactional Produce request with one record.
func (x *transactor) request(version int16, partition int32, sequence kafka.Sequence) *kmsg.ProduceRequest {
	b := record.NewBuilder(record.Options{Transactional: true,
		Producer: &record.Producer{ID: x.producer, Epoch: x.epoch, BaseSequence: sequence}})
	b.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, []byte("value"))
	records, _ := b.Build(nil) // cannot fail without compression
	q := produceTo(version, -1, "t", map[int32][]byte{partition: records})
	q.TransactionID = &x.id
	return q
}

func (x *transactor) want(what string, q *kmsg.ProduceRequest, want kafka.ErrorCode) {
	x.t.Helper()
	if got := codes(ask[*kmsg.ProduceResponse](x.conn, q))[0]; got != want {
		x.t.Errorf("%s, version %d: %v, want %v", what, q.Version, got, want)
	}
}

// finish commits or aborts the transaction, using transaction version 2.
func (x *transactor) finish(commit bool) {
	x.t.Helper()
	q := &kmsg.EndTxnRequest{Version: 5, TransactionalID: x.id, ProducerID: int64(x.producer), ProducerEpoch: int16(x.epoch),
		Commit: commit}
	p := ask[*kmsg.EndTxnResponse](x.conn, q)
	if p.ErrorCode != 0 {
		x.t.Fatalf("end: %v", kafka.ErrorCode(p.ErrorCode))
	}
	x.epoch = kafka.ProducerEpoch(p.ProducerEpoch)
}

func TestProduce_TransactionalRefusals(t *testing.T) {
	bubble(t, func(t *testing.T) {
		_, x := startTransactor(t)
		x.want("a partition that was not added", x.request(10, 0, 0), kafka.ErrInvalidTxnState)
		x.want("a partition that was not added", x.request(11, 0, 0), kafka.ErrTransactionAbortable)
		x.want("a transaction that does not begin at 0", x.request(12, 0, 1), kafka.ErrOutOfOrderSequenceNumber)
		x.want("the first batch", x.request(12, 0, 0), kafka.ErrNone)
		x.want("its retry", x.request(12, 0, 0), kafka.ErrNone)
		x.want("an unknown partition", x.request(12, 9, 0), kafka.ErrUnknownTopicOrPartition)
		next := x.request(12, 0, 1)
		next.TransactionID = text("another")
		x.want("another transactional id", next, kafka.ErrInvalidProducerIDMapping)
		next.TransactionID = nil
		x.want("no transactional id", next, kafka.ErrTransactionalIDAuthorizationFailed)
		marker := x.request(12, 0, 1)
		marker.Topics[0].Partitions[0].Records = record.AppendEndTxn(nil, x.producer, x.epoch, 0, record.EndTxn{Commit: true})
		x.want("a marker", marker, kafka.ErrInvalidRecord)

		late := x.request(12, 0, 1)
		x.finish(true)
		<-time.After(time.Second) // wait for the marker to be written
		x.want("a batch of the last transaction", late, kafka.ErrInvalidProducerEpoch)
		b := record.NewBuilder(record.Options{Producer: &record.Producer{ID: x.producer, Epoch: 32767}})
		b.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, nil)
		plain, _ := b.Build(nil) // cannot fail without compression
		x.want("a plain batch where the producer is unknown", produceTo(12, -1, "t", map[int32][]byte{1: plain}), kafka.ErrNone)
		x.want("the transaction behind it", x.request(12, 1, 0), kafka.ErrNone)
		x.want("a plain batch between transactions", produceTo(12, -1, "t", map[int32][]byte{0: plain}), kafka.ErrInvalidTxnState)
		if end := x.end("t"); end != 2 {
			t.Errorf("the log ends at %d, want one batch and its marker", end)
		}
	})
}

// The first batches of a transaction are pipelined as separate requests on one connection. They must keep their
// order while they wait for verification.
func TestProduce_BatchesKeepTheirOrderBehindAVerification(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, x := startTransactor(t)
		l.slowSyncs(10 * time.Millisecond)
		pipeline := func(requests ...*kmsg.ProduceRequest) (offsets []int64) {
			for _, q := range requests {
				x.send(q)
			}
			for _, q := range requests {
				p, err := x.answer(q)
				if err != nil {
					t.Fatal(err)
				}
				offsets = append(offsets, p.(*kmsg.ProduceResponse).Topics[0].Partitions[0].BaseOffset)
			}
			return offsets
		}
		offsets := pipeline(x.request(12, 1, 0), x.request(12, 2, 0), x.request(12, 1, 1), x.request(12, 3, 0))
		if !slices.Equal(offsets, []int64{0, 0, 1, 0}) {
			t.Errorf("three partitions got the offsets %v", offsets)
		}
		var long []*kmsg.ProduceRequest
		for sequence := range kafka.Sequence(7) {
			long = append(long, x.request(12, 0, sequence))
		}
		long = slices.Insert(long, 2, produceTo(12, -1, "t", one("plain")))
		if offsets = pipeline(long...); !slices.Equal(offsets, []int64{0, 1, 2, 3, 4, 5, 6, 7}) {
			t.Errorf("more requests than may wait, and a plain one among them, got the offsets %v", offsets)
		}
	})
}

func TestProduce_AVerificationWithoutAnAnswerHoldsUpNobodyElse(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t) // No transaction coordinator exists, because no client has called FindCoordinator.
		t.Cleanup(l.stop)
		x, other := &transactor{conn: l.dialUntilEnd(), id: "shop"}, l.dialUntilEnd()
		x.createTopic("t", 1)
		began, q := time.Now(), x.request(11, 0, 0)
		for range 3 { // the verifications wait concurrently
			x.send(q)
		}
		if got := codes(ask[*kmsg.ProduceResponse](other, produceTo(12, -1, "t", one("v")))); got[0] != 0 || time.Since(began) > 0 {
			t.Errorf("another connection is answered %v after %v", got, time.Since(began))
		}
		for range 3 {
			p, err := x.answer(q)
			if err != nil || codes(p.(*kmsg.ProduceResponse))[0] != kafka.ErrNotEnoughReplicas || time.Since(began) >= 2*time.Second {
				t.Errorf("after %v: %+v, %v", time.Since(began), p, err)
			}
		}
		x.want("without a coordinator", x.request(12, 0, 0), kafka.ErrConcurrentTransactions)
		x.send(q) // the broker stops while this request waits
	})
}

// A batch verified for a deleted topic must not be written to a new topic of the same name. The marker would go to
// the old topic, so the transaction would never end in the new one.
func TestProduce_AVerifiedBatchStaysOutOfANewTopicOfTheSameName(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, x := startTransactor(t)
		l.slowSyncs(300 * time.Millisecond)
		q, other := x.request(12, 0, 0), l.dialUntilEnd()
		x.send(q)
		<-time.After(time.Millisecond)
		ask[*kmsg.DeleteTopicsResponse](other, &kmsg.DeleteTopicsRequest{Version: 4, TimeoutMillis: 5000, TopicNames: []string{"t"}})
		other.createTopic("t", 1)
		p, err := x.answer(q)
		if err != nil || !codes(p.(*kmsg.ProduceResponse))[0].Retriable() || x.end("t") != 0 {
			t.Errorf("%+v, %v; the new topic ends at %d", p, err, x.end("t"))
		}
	})
}

// offsetOf sends ListOffsets for partition 0 of "t" and returns the offset.
func (c *conn) offsetOf(timestamp kafka.Timestamp, isolation int8) int64 {
	in := kmsg.NewListOffsetsRequestTopicPartition()
	in.Timestamp = int64(timestamp)
	q := &kmsg.ListOffsetsRequest{Version: 7, ReplicaID: -1, IsolationLevel: isolation,
		Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{in}}}}
	return ask[*kmsg.ListOffsetsResponse](c, q).Topics[0].Partitions[0].Offset
}

// holdBack writes a plain record, a transactional record and another plain record, one second apart. The
// transaction stays open.
func (x *transactor) holdBack() {
	x.want("before", produceTo(12, -1, "t", one("before")), kafka.ErrNone)
	<-time.After(time.Second)
	x.want("in the transaction", x.request(12, 0, 0), kafka.ErrNone)
	<-time.After(time.Second)
	x.want("after", produceTo(12, -1, "t", one("after")), kafka.ErrNone)
}

func TestFetch_ReadCommittedWaitsForTheMarker(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, x := startTransactor(t)
		x.holdBack()
		changes := []func(*kmsg.FetchRequest){
			func(*kmsg.FetchRequest) {},
			func(q *kmsg.FetchRequest) { q.Version = 4 },
			func(q *kmsg.FetchRequest) { q.SessionEpoch = 0 },
			func(q *kmsg.FetchRequest) { q.MinBytes = 100 },
			func(q *kmsg.FetchRequest) { q.MinBytes, q.Topics[0].Partitions[0].FetchOffset = 200, 0 },
		}
		var readers []*conn
		var requests []*kmsg.FetchRequest
		began := time.Now()
		for i, change := range changes {
			readers, requests = append(readers, l.dialUntilEnd()), append(requests, fetchFrom(1, change))
			requests[i].IsolationLevel = 1
			readers[i].send(requests[i])
		}
		<-time.After(time.Second) // fake time would not advance if a fetch busy-looped
		x.want("more", x.request(12, 0, 1), kafka.ErrNone)
		<-time.After(time.Second)
		x.finish(false)
		for i, q := range requests {
			p, err := readers[i].answer(q)
			if err != nil {
				t.Fatal(err)
			}
			got, read := p.(*kmsg.FetchResponse).Topics[0].Partitions[0], bases(t, p.(*kmsg.FetchResponse))
			aborted := got.AbortedTransactions
			if time.Since(began) != 2*time.Second || got.LastStableOffset != 5 || !slices.Contains(read, 4) ||
				len(aborted) != 1 || aborted[0].ProducerID != int64(x.producer) || aborted[0].FirstOffset != 1 {
				t.Errorf("fetch %d after %v: batches %v, stable to %d, aborted %+v",
					i, time.Since(began), read, got.LastStableOffset, aborted)
			}
		}
	})
}

func TestOpenTransaction_HoldsBackOnlyWhoReadsCommitted(t *testing.T) {
	bubble(t, func(t *testing.T) {
		_, x := startTransactor(t)
		x.holdBack()
		lately := kafka.Timestamp(time.Now().UnixMilli() - 500)
		byIsolation := map[kafka.Timestamp][2]int64{kafka.TimestampLatest: {3, 1}, kafka.TimestampMax: {2, 0}, lately: {2, -1}}
		for timestamp, want := range byIsolation {
			if got := [2]int64{x.offsetOf(timestamp, 0), x.offsetOf(timestamp, 1)}; got != want {
				t.Errorf("timestamp %d has the offsets %v, want %v", timestamp, got, want)
			}
		}
		p := ask[*kmsg.FetchResponse](x.conn, fetchFrom(0, nil))
		if got := p.Topics[0].Partitions[0]; len(bases(t, p)) != 3 || got.LastStableOffset != 1 || got.AbortedTransactions != nil {
			t.Errorf("read_uncommitted: batches %v, stable to %d, aborted %v", bases(t, p), got.LastStableOffset, got.AbortedTransactions)
		}
		describe := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "t", Partitions: []int32{0}}}}
		active := ask[*kmsg.DescribeProducersResponse](x.conn, describe).Topics[0].Partitions[0].ActiveProducers
		if len(active) != 1 || active[0].CurrentTxnStartOffset != 1 {
			t.Errorf("the producers: %+v", active)
		}
	})
}

func TestDeleteRecords_WaitsForAnOpenTransaction(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, x := startTransactor(t)
		x.holdBack()
		c := l.dialUntilEnd()
		trim := func(before int64, meanwhile func(), code kafka.ErrorCode, start int64) {
			t.Helper()
			partitions := []kmsg.DeleteRecordsRequestTopicPartition{{Offset: before}}
			q := &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: 3000,
				Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "t", Partitions: partitions}}}
			c.send(q)
			<-time.After(time.Second)
			meanwhile()
			p, err := c.answer(q)
			if err != nil {
				t.Fatal(err)
			}
			got := p.(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0]
			is := c.offsetOf(kafka.TimestampEarliest, 0)
			if got.ErrorCode != int16(code) || is != start || code == 0 && got.LowWatermark != is {
				t.Errorf("before %d: %+v, and the log starts at %d; want %v and %d", before, got, is, code, start)
			}
		}
		trim(2, func() {}, kafka.ErrRequestTimedOut, 0)
		trim(-1, func() {}, kafka.ErrNone, 1)
		trim(3, func() { x.finish(true) }, kafka.ErrNone, 3)
	})
}
