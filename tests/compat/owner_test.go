//go:build rig

package compat_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/rig"
)

// After a broker restart, another user is the first to write with an idempotent producer's id, so the broker
// rejects the real producer. That producer must continue with a new id or epoch, and its records must be stored
// once and in order.
func TestTakenProducers(t *testing.T) {
	p := rig.NewPlace(t, rig.TempDir(t))
	second := p
	second.Addr = fmt.Sprintf("127.0.0.1:%d", rig.FreePort(t))
	second = second.Secured(t)
	p.Listeners = "PLAINTEXT://" + p.Addr + "," + second.Listeners
	p.Set = append(second.Set, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:ANONYMOUS;User:"+rig.User)
	proc := rig.RunBroker(t, rig.Holdfast{}, p)

	var all []*taken
	for _, c := range clients {
		if !c.chosen() || !slices.Contains(takeAnother, c.name) {
			continue
		}
		x := &taken{base: time.Now().Add(-time.Hour).UnixMilli(),
			bench: bench{client: c, program: install(t, c), broker: broker{addr: p.Addr}}}
		x.session, x.topic = x.program.open(t), x.bench.topic(t, 1)
		info, err := x.session.ask(request{Verb: "info"}, time.Minute)
		if err != nil || len(info) == 0 {
			t.Fatal(err)
		}
		x.version = info[0].Value
		if err := x.write(0); err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		all = append(all, x)
	}
	proc.Kill()
	rig.RunBroker(t, rig.Holdfast{}, p)
	stranger := rig.NewClient(t, second.Addr)
	for _, x := range all {
		if err := x.take(t.Context(), stranger); err != nil {
			t.Fatalf("%s: %v", x.client.name, err)
		}
	}
	for _, x := range all {
		x.feature(t, "produce after somebody else in its name", func(t *testing.T) error {
			for first := takenStep; first < 3*takenStep; first += takenStep {
				if err := x.write(first); err != nil {
					return err
				}
			}
			got := consume(t, p.Addr, x.topic, kgo.NewOffset().AtStart(), 3*takenStep+1)
			got = slices.DeleteFunc(got, func(r *kgo.Record) bool { return string(r.Value) == strangers })
			for i, r := range got {
				if string(r.Value) != value(i) {
					return fmt.Errorf("record %d is %q", i, r.Value)
				}
			}
			if len(got) != 3*takenStep {
				return fmt.Errorf("%d records, want %d", len(got), 3*takenStep)
			}
			return nil
		})
	}
	rig.Record(t, rig.Result{Rounds: len(all),
		What: "somebody else writes first in a producer's name after a restart: the producer goes on, and its records are there once"})
}

// takeAnother lists the clients that switch to a new producer id or epoch without reporting an error. Sarama
// instead reports the rejected record to the application and continues with the next one.
var takeAnother = []string{"franz-go", "Apache Kafka Java client", "librdkafka 2.3.0"}

const (
	takenStep = 10 // records per request
	strangers = "somebody else's"
)

// taken is a producer whose producer id is used by another user.
type taken struct {
	bench
	session *session
	topic   string
	base    int64
}

// write makes the producer write takenStep records, numbered from `first`.
func (x *taken) write(first int) error {
	acked, err := x.session.ask(request{Verb: "produce", Addr: x.broker.addr, Topic: x.topic, First: first, Count: takenStep,
		Compression: "none", Mode: "kept", Time: x.base}, time.Minute)
	if err == nil && len(acked) != takenStep {
		err = fmt.Errorf("%d acknowledgements, want %d", len(acked), takenStep)
	}
	return err
}

// take makes the client `stranger` write a batch with the producer's id, epoch and next sequence number.
func (x *taken) take(ctx context.Context, stranger *kgo.Client) error {
	adm := kadm.NewClient(stranger)
	topics, err := adm.ListTopics(ctx, x.topic)
	if err != nil {
		return err
	}
	producers, err := adm.DescribeProducers(ctx, topics.TopicsSet())
	if err != nil {
		return err
	}
	who := producers.SortedProducers()
	if len(who) != 1 {
		return fmt.Errorf("%d producers have written", len(who))
	}
	b := record.NewBuilder(record.Options{Producer: &record.Producer{ID: kafka.ProducerID(who[0].ProducerID),
		Epoch: kafka.ProducerEpoch(who[0].ProducerEpoch), BaseSequence: kafka.Sequence(who[0].LastSequence + 1)}})
	b.Append(kafka.Timestamp(x.base), nil, []byte(strangers))
	records, err := b.Build(nil)
	if err != nil {
		return err
	}
	q := kmsg.NewPtrProduceRequest()
	q.Acks, q.TimeoutMillis = -1, 5000
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: x.topic, TopicID: topics[x.topic].ID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}}}
	answer, err := q.RequestWith(ctx, stranger)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(answer.Topics[0].Partitions[0].ErrorCode)
}
