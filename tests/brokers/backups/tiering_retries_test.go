package backups_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// manualProducer is an idempotent producer to the topic "orders" whose sequence numbers the test chooses.
type manualProducer struct {
	v  fixture.ArchiveCluster
	id kafka.ProducerID
}

// startWithEvictedBatches returns a producer whose batches "a" and "b" are evicted.
func startWithEvictedBatches(t *testing.T) manualProducer {
	v := startReadingRig(t, 1)
	tieredTopic(v, "orders", 1)
	answer, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(t.Context(), v.Admin)
	v.Must(err)
	p := manualProducer{v: v, id: kafka.ProducerID(answer.ProducerID)}
	p.send(0, "a", kafka.ErrNone)
	p.send(1, "b", kafka.ErrNone)
	evictAll(v, "orders")
	return p
}

// send produces one record, and checks the response. An accepted record must have its sequence number as its offset.
func (p manualProducer) send(sequence kafka.Sequence, value string, want kafka.ErrorCode) {
	p.v.T.Helper()
	b := record.NewBuilder(record.Options{Producer: &record.Producer{ID: p.id, BaseSequence: sequence}})
	b.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, []byte(value))
	batch, err := b.Build(nil)
	p.v.Must(err)
	topic, q := p.v.Metadata().TopicByName("orders"), kmsg.NewPtrProduceRequest()
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: topic.Name, TopicID: topic.ID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
	answer, err := q.RequestWith(p.v.T.Context(), p.v.Admin.Broker(int(topic.Partitions[0].Leader)))
	p.v.Must(err)
	got := answer.Topics[0].Partitions[0]
	if code := kafka.ErrorCode(got.ErrorCode); code != want || code == kafka.ErrNone && got.BaseOffset != int64(sequence) {
		p.v.T.Errorf("%q with sequence %d gets %v and offset %d; want %v", value, sequence, code, got.BaseOffset, want)
	}
}

func TestTiering_RetryIsComparedWithTheEvictedBatch(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		p := startWithEvictedBatches(t)
		slowReads(p.v, 100*time.Millisecond)
		p.send(0, "a", kafka.ErrNone)
		p.send(1, "b", kafka.ErrNone)
		p.send(1, "another record", kafka.ErrUnknownProducerID)
	})
}

// The client sends a refused batch again in a new epoch. If its next batch were accepted, the two would swap places.
func TestTiering_BatchesBehindAnUnconfirmedRetryAreRefused(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		p := startWithEvictedBatches(t)
		p.send(0, "another record", kafka.ErrUnknownProducerID)
		p.send(1, "b", kafka.ErrUnknownProducerID)
		p.send(2, "c", kafka.ErrUnknownProducerID)
		p.send(0, "a", kafka.ErrNone)
		p.send(1, "b", kafka.ErrNone)
		p.send(2, "c", kafka.ErrNone)
	})
}

func TestTiering_RetryKeepsItsPlaceWhileTheStoreFails(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		p := startWithEvictedBatches(t)
		heal := p.v.Store.Inject(vfs.Fault{})
		p.send(1, "b", kafka.ErrKafkaStorageError)
		p.send(2, "c", kafka.ErrKafkaStorageError)
		heal()
		<-time.After(10 * time.Second) // A failed download is not repeated at once.
		p.send(1, "b", kafka.ErrNone)
		p.send(2, "c", kafka.ErrNone)
	})
}

func TestTiering_DownloadForARetryOutlastsItsRequest(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		p := startWithEvictedBatches(t)
		slowReads(p.v, 3*time.Second)
		began := time.Now()
		if p.send(1, "b", kafka.ErrKafkaStorageError); time.Since(began) > 3*time.Second {
			t.Errorf("the request waited for %v", time.Since(began))
		}
		<-time.After(10 * time.Second)
		p.send(1, "b", kafka.ErrNone)
	})
}
