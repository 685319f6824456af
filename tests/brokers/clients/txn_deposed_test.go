package clients_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// A deposed coordinator learns of its successor only once its disk has stored that metadata. Until then, clients
// and its own partitions ask it about transactions that began on the successor. It must not answer with a fatal
// error.
func TestTransactions_ADeposedCoordinatorEndsNoProducer(t *testing.T) {
	fixture.InVersion(t, 2, func(t *testing.T, version int) {
		f := fixture.NewTxnCluster(t, version, 3)
		f.AdminListeners = true
		f.Start()
		f.CreateOn(f.Admin, "a", 1, "2", 1, 2, 3)
		f.Producer("first").Commit("1", "a")
		active := int32(brokertest.ActiveOfThreeVoters(t, f.Cluster))
		sick := f.Brokers[active%3]
		order := []int32{int32(sick.ID), active, int32(sick.ID)%3 + 1}
		moveCoordinator(f, order...)
		if txnCoordinator(f) != sick {
			leadBy(f, sick, kafka.TransactionsTopic)
		}
		f.CreateOn(f.Admin, "c", 1, "2", order...)
		<-time.After(time.Second)
		ending, writing := f.Dial(sick), f.Dial(sick)
		defer ending.Close()
		defer writing.Close()

		sick.HangDisk(4 * time.Second)
		defer func() { <-time.After(5 * time.Second) }()
		toActive := f.Client(kgo.SeedBrokers(f.Brokers[active-1].Address()))
		defer toActive.Close()
		fixture.ScalingCluster{Cluster: f.Cluster, Admin: toActive}.MustIntend(wire.IntentDemote, sick.ID)
		<-time.After(1500 * time.Millisecond)
		successor := f.Dial(f.Brokers[active-1])
		defer successor.Close()
		id := "shop"
		p := brokertest.RoundTrip[*kmsg.InitProducerIDResponse](successor, &kmsg.InitProducerIDRequest{Version: 4, TransactionalID: &id,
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
			written <- brokertest.RoundTrip[*kmsg.ProduceResponse](writing, q).Topics[0].Partitions[0].ErrorCode
		}()
		end := &kmsg.EndTxnRequest{Version: 5, TransactionalID: id, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch}
		if code := kafka.ErrorCode(brokertest.RoundTrip[*kmsg.EndTxnResponse](ending, end).ErrorCode); code != kafka.ErrNotCoordinator {
			t.Errorf("EndTxn gets %v", code)
		}
		if code := kafka.ErrorCode(<-written); !code.Retriable() {
			t.Errorf("Produce gets %v", code)
		}
	})
}
