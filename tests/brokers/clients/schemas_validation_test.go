package clients_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// validateValues turns the validation of schema ids on for the values of the topic "t".
func validateValues(f *brokertest.Cluster, c *kgo.Client, strategy string) {
	got, err := kadm.NewClient(c).AlterTopicConfigs(f.T.Context(),
		brokertest.SetConfigs("confluent.value.schema.validation", "true", "confluent.value.subject.name.strategy", strategy), "t")
	f.Must(err)
	f.Must(got[0].Err)
	<-time.After(time.Second)
}

// registeredValue registers the schema with the number n, and returns a value that has its id.
func registeredValue(b *brokertest.Broker, subject string, n int) []byte {
	id, err := strconv.Atoi(fixture.Registry(b).Register(subject, fixture.OrderSchema(n)))
	b.Cluster.Must(err)
	return binary.BigEndian.AppendUint32([]byte{0}, uint32(id))
}

// wantValueProduced sends a batch with one value to t-0, checks the code, and returns the response.
func wantValueProduced(t *testing.T, conn *brokertest.Conn, by *record.Producer, value []byte,
	want kafka.ErrorCode) kmsg.ProduceResponseTopicPartition {
	t.Helper()
	b := record.NewBuilder(record.Options{Producer: by})
	b.Append(1000, nil, value)
	batch, err := b.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	q := kmsg.NewPtrProduceRequest()
	q.Version, q.Acks = 9, -1
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
	got := brokertest.RoundTrip[*kmsg.ProduceResponse](conn, q).Topics[0].Partitions[0]
	if kafka.ErrorCode(got.ErrorCode) != want || (want == kafka.ErrInvalidRecord) != (len(got.ErrorRecords) == 1) {
		t.Fatalf("%x gets %v with %d bad records, want %v", value, kafka.ErrorCode(got.ErrorCode), len(got.ErrorRecords), want)
	}
	return got
}

// withTopicT runs `test` with one broker that has the topic "t".
func withTopicT(t *testing.T, test func(*testing.T, *brokertest.Cluster, *kgo.Client, *brokertest.Conn)) {
	withSchemas(t, 1, func(t *testing.T, f *brokertest.Cluster) {
		c, conn := f.Client(), f.Dial(f.Brokers[0])
		defer c.Close()
		defer conn.Close()
		f.CreateTopic(c, "t", 1, 1)
		test(t, f, c, conn)
	})
}

func TestSchemaValidation_Strategies(t *testing.T) {
	withTopicT(t, func(t *testing.T, f *brokertest.Cluster, c *kgo.Client, conn *brokertest.Conn) {
		for strategy, passes := range map[string]string{
			"TopicNameStrategy": "y----", "TopicRecordNameStrategy": "---y-", "RecordNameStrategy": "---yy",
		} {
			validateValues(f, c, strategy)
			wantValueProduced(t, conn, nil, nil, kafka.ErrNone)
			wantValueProduced(t, conn, nil, []byte{0, 255, 0, 0, 1}, kafka.ErrInvalidRecord)
			for i, subject := range []string{"t-value", "t-key", "t-old-value", "t-shop.Order", "shop.Order"} {
				want := kafka.ErrInvalidRecord
				if passes[i] == 'y' {
					want = kafka.ErrNone
				}
				wantValueProduced(t, conn, nil, registeredValue(f.Brokers[0], subject, i), want)
			}
		}
	})
}

func TestSchemaValidation_OnlyErasingRefusesARegisteredID(t *testing.T) {
	withTopicT(t, func(t *testing.T, f *brokertest.Cluster, c *kgo.Client, conn *brokertest.Conn) {
		validateValues(f, c, "TopicNameStrategy")
		value, registry := registeredValue(f.Brokers[0], "t-value", 1), fixture.Registry(f.Brokers[0])
		registry.Want("DELETE /subjects/t-value", "", "[1]")
		registry.Want("DELETE /subjects/t-value?permanent=true", "", "[1]")
		wantValueProduced(t, conn, nil, value, kafka.ErrNone)
		id := fmt.Sprint(binary.BigEndian.Uint32(value[1:]))
		registry.Want("DELETE /holdfast/ids/"+id, "", id)
		<-time.After(time.Minute)
		wantValueProduced(t, conn, nil, value, kafka.ErrNone) // This batch starts the refresh.
		<-time.After(time.Second)
		wantValueProduced(t, conn, nil, value, kafka.ErrInvalidRecord)
		wantValueProduced(t, conn, nil, registeredValue(f.Brokers[0], "t-value", 1), kafka.ErrNone)
	})
}

func TestSchemaValidation_AcknowledgesTheRetryOfAStoredBatch(t *testing.T) {
	withTopicT(t, func(t *testing.T, f *brokertest.Cluster, c *kgo.Client, conn *brokertest.Conn) {
		wantValueProduced(t, conn, &record.Producer{ID: 7}, []byte("plain"), kafka.ErrNone)
		validateValues(f, c, "TopicNameStrategy")
		if got := wantValueProduced(t, conn, &record.Producer{ID: 7}, []byte("plain"), kafka.ErrNone); got.BaseOffset != 0 {
			t.Errorf("the retry has the offset %d", got.BaseOffset)
		}
		wantValueProduced(t, conn, &record.Producer{ID: 7, BaseSequence: 1}, []byte("plain"), kafka.ErrInvalidRecord)
	})
}

func TestSchemaValidation_InTransactions(t *testing.T) {
	withTopicT(t, func(t *testing.T, f *brokertest.Cluster, c *kgo.Client, _ *brokertest.Conn) {
		validateValues(f, c, "TopicNameStrategy")
		good, p := string(registeredValue(f.Brokers[0], "t-value", 1)), f.Client(kgo.TransactionalID("x"))
		defer p.Close()
		for _, value := range []string{good, "plain", good} {
			f.Must(p.BeginTransaction())
			err := brokertest.ProduceOne(p, "t", value)
			if value == good && err != nil || value != good && !errors.Is(err, kerr.InvalidRecord) {
				t.Fatalf("%q: %v", value, err)
			}
			f.Must(p.EndTransaction(t.Context(), err == nil))
		}
		brokertest.WantValues(t, f.ReadAll("t", 0, 2), []string{good, good})
	})
}

func TestSchemaValidation_WhileTheRegistryIsDown(t *testing.T) {
	withSchemas(t, 3, func(t *testing.T, f *brokertest.Cluster) {
		known, unknown := registeredValue(f.Brokers[0], "t-value", 1), registeredValue(f.Brokers[0], "t-value", 2)
		leader, other := schemaLeader(f)
		c, conn := f.Client(), f.Dial(other)
		defer c.Close()
		defer conn.Close()
		f.CreateOn(c, "t", 1, "1", int32(other.ID))
		validateValues(f, c, "TopicNameStrategy")
		wantValueProduced(t, conn, nil, known, kafka.ErrNone)
		<-time.After(2 * time.Minute)
		f.World.Network.Partition([]string{other.Host}, []string{leader.Host}, true)
		wantValueProduced(t, conn, nil, known, kafka.ErrNone)
		first, second := &record.Producer{ID: 7}, &record.Producer{ID: 7, BaseSequence: 1}
		if got := wantValueProduced(t, conn, first, unknown, kafka.ErrNotEnoughReplicas); !strings.Contains(*got.ErrorMessage, "registry") {
			t.Errorf("the message is %q", *got.ErrorMessage)
		}
		wantValueProduced(t, conn, second, known, kafka.ErrNotEnoughReplicas)
		f.World.Network.Partition([]string{other.Host}, []string{leader.Host}, false)
		<-time.After(20 * time.Second)
		wantValueProduced(t, conn, first, unknown, kafka.ErrNone)
		wantValueProduced(t, conn, second, known, kafka.ErrNone)
	})
}

// Each new id is followed by a cached one, which must not overtake it. The registry's leader dies between a registration and its record.
func TestSchemaValidation_RegisterAndSendWhileTheLeaderIsKilled(t *testing.T) {
	withSchemas(t, 3, func(t *testing.T, f *brokertest.Cluster) {
		const partitions = 3
		c, at := f.Client(kgo.StopProducerOnDataLossDetected(), kgo.ProducerLinger(0)), f.Brokers[0]
		defer c.Close()
		f.CreateTopic(c, "t", partitions, 3)
		validateValues(f, c, "TopicNameStrategy")
		known := registeredValue(at, "t-value", 1000)
		var sent [partitions][]string
		for n := range 1000 {
			value := registeredValue(at, "t-value", n)
			switch n % 100 {
			case 30:
				var leader *brokertest.Broker
				if leader, at = schemaLeader(f); n%200 < 100 {
					leader.Kill(uint64(n))
				} else {
					leader.PowerCut(uint64(n))
				}
			case 60:
				f.StartAll()
				f.AwaitISR(c, kafka.SchemasTopic, 0, 3)
			}
			for _, prefix := range [][]byte{value, known} {
				r := &kgo.Record{Topic: "t", Partition: int32(n % partitions), Value: fmt.Appendf(nil, "%s%d", prefix, n)}
				sent[r.Partition] = append(sent[r.Partition], string(r.Value))
				c.Produce(t.Context(), r, func(_ *kgo.Record, err error) {
					if err != nil {
						t.Errorf("record %d: %v", n, err)
					}
				})
				brokertest.Settle()
			}
		}
		f.Must(c.Flush(t.Context()))
		for partition, want := range sent {
			brokertest.WantValues(t, f.ReadAll("t", int32(partition), len(want)), want)
		}
	})
}

// The request first waits in vain for a partition that lacks in-sync replicas. That time does not count against the registry.
func TestSchemaValidation_AfterTheRequestHasWaitedForAnotherTopic(t *testing.T) {
	withSchemas(t, 3, func(t *testing.T, f *brokertest.Cluster) {
		value := registeredValue(f.Brokers[0], "t-value", 1)
		stopped, at := schemaLeader(f)
		c, conn := f.Client(), f.Dial(at)
		defer c.Close()
		defer conn.Close()
		f.CreateOn(c, "unwritable", 1, "2", int32(at.ID), int32(stopped.ID))
		f.CreateOn(c, "t", 1, "1", int32(at.ID))
		validateValues(f, c, "TopicNameStrategy")
		stopped.Kill(1)
		<-time.After(20 * time.Second)
		q := kmsg.NewPtrProduceRequest()
		q.Version, q.Acks = 9, -1
		for _, topic := range []string{"unwritable", "t"} {
			b := record.NewBuilder(record.Options{})
			b.Append(1000, nil, value)
			batch, err := b.Build(nil)
			f.Must(err)
			partitions := []kmsg.ProduceRequestTopicPartition{{Records: batch}}
			q.Topics = append(q.Topics, kmsg.ProduceRequestTopic{Topic: topic, Partitions: partitions})
		}
		got := brokertest.RoundTrip[*kmsg.ProduceResponse](conn, q).Topics
		for i, want := range []kafka.ErrorCode{kafka.ErrNotEnoughReplicas, kafka.ErrNone} {
			if code := kafka.ErrorCode(got[i].Partitions[0].ErrorCode); code != want {
				t.Errorf("%s gets %v, want %v", got[i].Topic, code, want)
			}
		}
	})
}
