package brokers_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
)

// A deposed coordinator learns of its successor only once its disk has stored that metadata. Until then, clients
// and its own partitions ask it about transactions that began on the successor. It must not answer with a fatal
// error.
func TestTransactions_ADeposedCoordinatorEndsNoProducer(t *testing.T) {
	inVersion(t, 2, func(t *testing.T, version int) {
		f := newTxnFlock(t, version, 3)
		f.doors = true
		f.begin()
		f.createOn(f.admin, "a", 1, "2", 1, 2, 3)
		f.producer("first").commit("1", "a")
		active := int32(activeOfThreeVoters(t, f.flock))
		sick := f.boxes[active%3]
		order := []int32{int32(sick.id), active, int32(sick.id)%3 + 1}
		f.moveCoordinator(order...)
		if f.coordinator() != sick {
			f.leadBy(sick, kafka.TransactionsTopic)
		}
		f.createOn(f.admin, "c", 1, "2", order...)
		<-time.After(time.Second)
		ending, writing := f.stranger(sick), f.stranger(sick)
		defer ending.close()
		defer writing.close()

		sick.hang(4 * time.Second)
		defer func() { <-time.After(5 * time.Second) }()
		toActive := f.client(kgo.SeedBrokers(f.boxes[active-1].address()))
		defer toActive.Close()
		scalingRig{f.flock, toActive}.mustIntend(wire.IntentDemote, sick.id)
		<-time.After(1500 * time.Millisecond)
		successor := f.stranger(f.boxes[active-1])
		defer successor.close()
		id := "shop"
		p := ask[*kmsg.InitProducerIDResponse](successor, &kmsg.InitProducerIDRequest{Version: 4, TransactionalID: &id,
			TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1})
		if p.ErrorCode != 0 {
			t.Fatalf("the successor answers %v", kafka.ErrorCode(p.ErrorCode))
		}

		b := record.NewBuilder(record.Options{Transactional: true, Producer: &record.Producer{ID: kafka.ProducerID(p.ProducerID)}})
		b.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, nil)
		batch, _ := b.Build(nil) // Build cannot fail without compression
		written := make(chan int16)
		go func() {
			q := &kmsg.ProduceRequest{Version: 12, TransactionID: &id, Acks: -1, TimeoutMillis: 5000,
				Topics: []kmsg.ProduceRequestTopic{{Topic: "c", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
			written <- ask[*kmsg.ProduceResponse](writing, q).Topics[0].Partitions[0].ErrorCode
		}()
		end := &kmsg.EndTxnRequest{Version: 5, TransactionalID: id, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch}
		if code := kafka.ErrorCode(ask[*kmsg.EndTxnResponse](ending, end).ErrorCode); code != kafka.ErrNotCoordinator {
			t.Errorf("EndTxn gets %v", code)
		}
		if code := kafka.ErrorCode(<-written); !code.Retriable() {
			t.Errorf("Produce gets %v", code)
		}
	})
}
