package labcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// AcksAll is the protocol value for acks=all.
const AcksAll = -1

var errNoLeader = errors.New("no leader")

// writer is the lab's producer. It creates the topic and sends the records requested with Cluster.Write.
type writer struct {
	*client
	tally    *tally
	acks     int16
	settings map[string]string
	large    *atomic.Bool // large is set while records must be larger than one packet.
	// producer holds the producer ID, epoch and sequence of an idempotent producer. It is nil while there is no
	// producer ID.
	producer *record.Producer
}

func (w *writer) run(ctx context.Context) {
	defer w.close()
	for w.prepare() != nil {
		if !w.pause(ctx) {
			return
		}
	}
	w.tally.prepared()
	for number, ok := w.tally.take(ctx); ok; number, ok = w.tally.take(ctx) {
		w.write(ctx, number)
	}
}

// prepare creates the topic, finds its leader, and obtains a producer ID if one is needed.
func (w *writer) prepare() error {
	if live := w.findLeader(); live < Brokers { // Wait for all brokers, or the preferred leader might not be elected.
		return errNoLeader
	}
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = Topic, -1, -1
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{Preferred, 2, 3}}}
	for name, value := range w.settings {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	q := kmsg.NewPtrCreateTopicsRequest()
	q.Version, q.Topics = 4, []kmsg.CreateTopicsRequestTopic{topic}
	resp, err := request[*kmsg.CreateTopicsResponse](w.client, w.lastBroker, q, slowLimit)
	if err != nil {
		return err
	}
	if err := errorOf(resp.Topics[0].ErrorCode); err != nil && !errors.Is(err, kafka.ErrTopicAlreadyExists) {
		return err
	}
	if w.findLeader(); w.leader == kafka.NoBroker {
		return errNoLeader
	}
	return w.initProducerID()
}

// initProducerID sends InitProducerId if the producer uses acks=all and has no producer ID yet.
func (w *writer) initProducerID() error {
	if w.acks != AcksAll || w.producer != nil {
		return nil
	}
	q := kmsg.NewPtrInitProducerIDRequest()
	q.Version = 1
	resp, err := request[*kmsg.InitProducerIDResponse](w.client, w.leader, q, slowLimit)
	if err != nil {
		return err
	}
	if err := errorOf(resp.ErrorCode); err != nil {
		return err
	}
	w.producer = &record.Producer{ID: kafka.ProducerID(resp.ProducerID), Epoch: kafka.ProducerEpoch(resp.ProducerEpoch)}
	return nil
}

// write retries a record until it is acknowledged, it is dropped on request, or ctx ends.
func (w *writer) write(ctx context.Context, number int) {
	for {
		w.tally.sending(w.leader)
		offset, err := w.send(number)
		if err == nil {
			w.tally.acknowledged(offset)
			return
		}
		w.tally.failed(explain(w.leader, err))
		if w.tally.dropIfRequested() || !w.pause(ctx) {
			return
		}
		w.findLeader()
	}
}

func (w *writer) send(number int) (kafka.Offset, error) {
	if w.leader == kafka.NoBroker {
		return 0, errNoLeader
	}
	if err := w.initProducerID(); err != nil {
		return 0, err
	}
	batch, err := batchOf(number, w.large.Load(), w.producer, w.time.Now())
	if err != nil {
		return 0, err
	}
	q := kmsg.NewPtrProduceRequest()
	q.Version, q.Acks, q.TimeoutMillis = 8, w.acks, int32((slowLimit - quickLimit).Milliseconds())
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: Topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
	resp, err := request[*kmsg.ProduceResponse](w.client, w.leader, q, slowLimit)
	if err != nil {
		return 0, err
	}
	p := resp.Topics[0].Partitions[0]
	err = errorOf(p.ErrorCode)
	switch {
	case errors.Is(err, kafka.ErrOutOfOrderSequenceNumber), errors.Is(err, kafka.ErrUnknownProducerID):
		w.producer = nil // The log has lost this producer's earlier records, so get a new producer ID.
	case err == nil && w.producer != nil:
		w.producer.BaseSequence++
	}
	return kafka.Offset(p.BaseOffset), err
}

// explain describes in plain words why a produce attempt to the broker `to` failed.
func explain(to kafka.BrokerID, err error) string {
	code, refused := errors.AsType[kafka.ErrorCode](err)
	switch {
	case errors.Is(err, errNoLeader):
		return "there is no leader"
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Sprintf("broker %d does not answer", to)
	case !refused:
		return fmt.Sprintf("the connection to broker %d has ended", to)
	}
	because := map[kafka.ErrorCode]string{
		kafka.ErrNotLeaderOrFollower:          "is not sure that it leads",
		kafka.ErrNotEnoughReplicas:            "cannot make enough copies",
		kafka.ErrNotEnoughReplicasAfterAppend: "could not make enough copies",
		kafka.ErrRequestTimedOut:              "has waited for its followers in vain",
	}[code]
	if because == "" {
		because = "refuses it"
	}
	return fmt.Sprintf("broker %d %s (%s)", to, because, code)
}
