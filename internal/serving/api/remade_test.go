package api_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// idempotent is a producer with an id of its own, on one connection.
type idempotent struct {
	*conn
	id int64
}

func (l *live) idempotent() *idempotent {
	c := l.dial()
	q := kmsg.NewPtrInitProducerIDRequest()
	q.Version = 4
	return &idempotent{c, ask[*kmsg.InitProducerIDResponse](c, q).ProducerID}
}

func (p *idempotent) request(topic string, epoch kafka.ProducerEpoch, sequence kafka.Sequence) *kmsg.ProduceRequest {
	b := record.NewBuilder(record.Options{Producer: &record.Producer{ID: kafka.ProducerID(p.id), Epoch: epoch, BaseSequence: sequence}})
	b.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, []byte("v"))
	batch, _ := b.Build(nil)
	return produceTo(9, -1, topic, map[int32][]byte{0: batch})
}

// send writes one record, and says what became of it.
func (p *idempotent) send(topic string, epoch kafka.ProducerEpoch, sequence kafka.Sequence) kafka.ErrorCode {
	p.t.Helper()
	return kafka.ErrorCode(ask[*kmsg.ProduceResponse](p.conn, p.request(topic, epoch, sequence)).Topics[0].Partitions[0].ErrorCode)
}

func (c *conn) deleteTopic(name string) {
	c.t.Helper()
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.Version, q.TimeoutMillis, q.TopicNames = 4, 5000, []string{name}
	if code := ask[*kmsg.DeleteTopicsResponse](c, q).Topics[0].ErrorCode; code != 0 {
		c.t.Fatalf("delete %s: %d", name, code)
	}
}

// leaderEpoch is that of the topic's first partition.
func (c *conn) leaderEpoch(topic string) int32 {
	c.t.Helper()
	q := kmsg.NewPtrMetadataRequest()
	q.Version = 9
	x := kmsg.NewMetadataRequestTopic()
	x.Topic = &topic
	q.Topics = append(q.Topics, x)
	return ask[*kmsg.MetadataResponse](c, q).Topics[0].Partitions[0].LeaderEpoch
}

// TestRemadeTopic_ProducersGoOn: a producer that was there before continues where it was,
// also after a restart of the broker. One that came later has to begin with 0.
func TestRemadeTopic_ProducersGoOn(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer func() { l.stop() }()
		admin := l.dial()
		admin.createTopic("t", 1)
		p := l.idempotent()
		for s := range kafka.Sequence(3) {
			if code := p.send("t", 0, s); code != kafka.ErrNone {
				t.Fatalf("sequence %d: %v", s, code)
			}
		}
		epoch := admin.leaderEpoch("t")
		admin.deleteTopic("t")
		// What is under way meanwhile is refused, and so is what follows it, until it comes again.
		if code := p.send("t", 0, 3); code != kafka.ErrUnknownTopicOrPartition {
			t.Errorf("without the topic: %v", code)
		}
		admin.createTopic("t", 1)
		if now := admin.leaderEpoch("t"); now <= epoch {
			t.Errorf("the new topic begins with leader epoch %d, the old one had %d", now, epoch)
		}
		for _, tt := range []struct {
			sequence kafka.Sequence
			want     kafka.ErrorCode
		}{{4, kafka.ErrUnknownTopicOrPartition}, {5, kafka.ErrUnknownTopicOrPartition}, {3, kafka.ErrNone}, {4, kafka.ErrNone}, {5, kafka.ErrNone},
			{7, kafka.ErrOutOfOrderSequenceNumber}, {4, kafka.ErrNone}} {
			if code := p.send("t", 0, tt.sequence); code != tt.want {
				t.Errorf("sequence %d: %v, want %v", tt.sequence, code, tt.want)
			}
		}
		if end := admin.end("t"); end != 3 {
			t.Errorf("%d records, want 3", end)
		}
		l.powerCut()
		again := &idempotent{l.dial(), p.id}
		if code := again.send("t", 0, 6); code != kafka.ErrNone {
			t.Errorf("after a restart: %v", code)
		}
		admin = l.dial()
		admin.deleteTopic("t")
		admin.createTopic("t", 1)
		l.stop()
		l.start()
		again = &idempotent{l.dial(), p.id}
		if code := again.send("t", 0, 7); code != kafka.ErrNone {
			t.Errorf("made again before a restart: %v", code)
		}
		young := l.idempotent()
		if code := young.send("t", 0, 1); code != kafka.ErrOutOfOrderSequenceNumber {
			t.Errorf("a producer that came after the topic begins with 1: %v", code)
		}
	})
}

// TestRefusedBatch_HoldsBackTheNext: the topic comes between two batches that were under way
// together. A new epoch begins anew.
func TestRefusedBatch_HoldsBackTheNext(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		admin, p := l.dial(), l.idempotent()
		if code := p.send("t", 0, 0); code != kafka.ErrUnknownTopicOrPartition {
			t.Fatalf("without a topic: %v", code)
		}
		admin.createTopic("t", 1)
		if code := p.send("t", 0, 1); code != kafka.ErrUnknownTopicOrPartition {
			t.Errorf("the one behind it: %v", code)
		}
		if code := p.send("t", 1, 0); code != kafka.ErrNone {
			t.Errorf("a new epoch: %v", code)
		}
		if code := p.send("t", 1, 1); code != kafka.ErrNone {
			t.Errorf("its next one: %v", code)
		}
	})
}
