package clients_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/brokertest"
)

// After a broker restart, another user is the first to write with an idempotent producer's id. The real producer is
// then refused, and must get a new id or epoch and write each of its records exactly once.
func TestTakenProducer_GoesOn(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		const second, eves = "broker:9093", "eve's"
		r := brokertest.NewStandalone(t, 1, "listeners", "PLAINTEXT://"+brokertest.StandaloneAddress+",SASL_PLAINTEXT://"+second,
			"sasl.enabled.mechanisms", "PLAIN",
			"sasl.plain.without.encryption", "true", "listener.name.sasl_plaintext.plain.sasl.jaas.config",
			`org.apache.kafka.common.security.plain.PlainLoginModule required user_eve="x";`,
			"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users", "User:ANONYMOUS;User:eve")
		r.MustStart()
		c := r.Client()
		r.CreateTopic(c, "orders", 1)
		r.ProduceN(c, "orders", 0, 5)
		r.Kill(1)
		r.MustStart()

		eve := r.Client(kgo.SeedBrokers(second), kgo.SASL(plain.Auth{User: "eve", Pass: "x"}.AsMechanism()))
		topics, err := kadm.NewClient(eve).ListTopics(t.Context(), "orders")
		if err != nil {
			t.Fatal(err)
		}
		producers, err := kadm.NewClient(eve).DescribeProducers(t.Context(), topics.TopicsSet())
		if err != nil || len(producers.SortedProducers()) != 1 {
			t.Fatal(producers, err)
		}
		who := producers.SortedProducers()[0]
		b := record.NewBuilder(record.Options{Producer: &record.Producer{ID: kafka.ProducerID(who.ProducerID),
			Epoch: kafka.ProducerEpoch(who.ProducerEpoch), BaseSequence: kafka.Sequence(who.LastSequence + 1)}})
		b.Append(0, nil, []byte(eves))
		batch, err := b.Build(nil)
		if err != nil {
			t.Fatal(err)
		}
		q := kmsg.NewPtrProduceRequest()
		q.Acks, q.TimeoutMillis = -1, 5000
		q.Topics = []kmsg.ProduceRequestTopic{{Topic: "orders", TopicID: topics["orders"].ID,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
		if p := brokertest.Request[*kmsg.ProduceResponse](t, eve, q).Topics[0].Partitions[0]; p.ErrorCode != 0 {
			t.Fatalf("the first who writes in the epoch: %v", kerr.ErrorForCode(p.ErrorCode))
		}

		r.ProduceN(c, "orders", 5, 5)
		got, err := r.ReadAll("orders", 0)
		if err != nil {
			t.Fatal(err)
		}
		all := len(got)
		got = slices.DeleteFunc(got, func(x *kgo.Record) bool { return string(x.Value) == eves })
		brokertest.WantValues(t, got, brokertest.Numbers(0, 10))
		if all != 11 || got[9].ProducerID == got[0].ProducerID && got[9].ProducerEpoch == got[0].ProducerEpoch {
			t.Errorf("%d records, and the producer is the same as before", all)
		}
	})
}
