package api

import (
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/drop"
)

// These are the maximum bytes stored of a client's software name or version, and of a topic name that it sends. See
// also clientIDMax.
const (
	softwareMax  = 64
	topicNameMax = 249
)

// sender identifies the producer on a connection. It is immutable.
type sender struct {
	clientID string // The client id as sent, truncated to clientIDMax.
	software *Software
	writer   drop.Writer // The Topic field is not set.
	client   drop.Client // The Delivery field is not set.
}

// sender returns the producer's identity. The value is cached on the connection, and rebuilt only if the client id,
// software or principal changes.
func (r *Request) sender() *sender {
	id, software := r.clientID(), r.Conn.Software.Load()
	id = id[:min(len(id), clientIDMax)]
	if s := r.Conn.sender.Load(); s != nil && s.clientID == id && s.software == software && s.writer.User == r.Conn.Principal {
		return s
	}
	s := &sender{clientID: strings.Clone(id), software: software, client: drop.Client{Host: r.Conn.Host()},
		writer: drop.Writer{User: r.Conn.Principal, ClientID: sanitizeText(id, clientIDMax)}}
	if software != nil {
		s.client.Software, s.client.Version = sanitizeText(software.Name, softwareMax), sanitizeText(software.Version, softwareMax)
	}
	r.Conn.sender.Store(s)
	return s
}

// sanitizeText returns a copy of a client-supplied string that is cut to `most` bytes and is valid UTF-8, as JSON
// and metric labels require.
func sanitizeText(s string, most int) string {
	return strings.Clone(strings.ToValidUTF8(s[:min(len(s), most)], "?"))
}

// dropTracker reports the outcome of each batch in a produce request to the service that detects records dropped by
// producers.
type dropTracker struct {
	a        *API
	conn     *Conn
	sender   *sender
	delivery drop.Delivery // Derived from the request. Idempotence is detected per batch.
}

func (a *API) newDropTracker(r *Request, q *wire.ProduceRequest) dropTracker {
	s := dropTracker{a: a, conn: r.Conn, sender: r.sender(), delivery: drop.AcksAll}
	switch {
	case q.Acks == 0:
		s.delivery = drop.AcksZero
	case q.TransactionID != nil:
		s.delivery = drop.Transactional
	case q.Acks == 1:
		s.delivery = drop.AcksOne
	}
	return s
}

// noteAll reports the initial result of every batch in the request. The function codeAt returns the error code for
// the given topic and partition indexes in the request.
func (s dropTracker) noteAll(q *wire.ProduceRequest, codeAt func(topic, index int) kafka.ErrorCode) {
	topics, now := s.a.o.Quorum.Image().Served(), s.a.o.Clock.Now()
	for i := range q.Topics {
		in := &q.Topics[i]
		name, t := in.Topic, topics.TopicByName(in.Topic)
		if id := kafka.TopicID(in.TopicID); !id.IsZero() {
			t = topics.TopicByID(id)
		}
		if t == nil {
			name = sanitizeText(topicNamed(s.a.o.Quorum.Image(), in), topicNameMax)
		}
		for j := range in.Partitions {
			if p := &in.Partitions[j]; len(p.Records) > 0 {
				x := batchOf(p.Records)
				x.Topic, x.Partition, x.Code, x.At = name, kafka.PartitionIndex(p.Partition), codeAt(i, j), now
				s.note(&x, t)
			}
		}
	}
}

// batchOf extracts the producer id, sequence and record count from a batch header. If the header is invalid, the
// batch counts as one record without a producer id.
func batchOf(records []byte) drop.Batch {
	h, err := record.ParseHeader(records)
	if err != nil || h.Count != h.LastOffsetDelta+1 {
		return drop.Batch{Records: 1, Stream: drop.Stream{Producer: kafka.NoProducerID}}
	}
	return drop.Batch{Records: h.Count, Sequence: h.BaseSequence, Stamp: h.BaseTimestamp,
		Stream: drop.Stream{Producer: h.ProducerID, Epoch: h.ProducerEpoch}}
}

// noteUncommitted reports a batch that was appended to the log but is answered with an error, for example because
// replication timed out.
func (s dropTracker) noteUncommitted(w parkedAppend, code kafka.ErrorCode) {
	id := w.partition.ID()
	x := drop.Batch{Writer: drop.Writer{Topic: w.partition.Name().Plain}, Code: code, WasAppended: true, At: s.a.o.Clock.Now(),
		Stream:  drop.Stream{Partition: id.Partition, Producer: w.origin.ID, Epoch: w.origin.Epoch},
		Records: int32(w.receipt.End - w.receipt.Base), Sequence: w.origin.Sequence, Stamp: kafka.NoTimestamp}
	s.note(&x, s.a.o.Quorum.Image().Served().TopicByID(id.TopicID))
}

// note adds the sender and the topic to a batch's outcome and reports it. The topic t is nil if it does not exist.
func (s dropTracker) note(x *drop.Batch, t *meta.Topic) {
	x.User, x.ClientID, x.Client = s.sender.writer.User, s.sender.writer.ClientID, s.sender.client
	x.Delivery, x.LeaderEpoch = s.delivery, kafka.NoLeaderEpoch
	if x.Delivery == drop.AcksAll && x.Producer > kafka.NoProducerID {
		x.Delivery = drop.Idempotent
	}
	if t != nil {
		x.Topic, x.TopicID = t.Name, t.ID
	}
	if x.Code != kafka.ErrNone {
		x.Authorized = s.a.sees(s.conn, wire.KeyProduce, "Topics", x.Topic)
	}
	// Skip appended batches, because they may still be committed without a retry.
	if x.Code != kafka.ErrNone && t != nil && !x.WasAppended {
		if state, exists := t.Partition(x.Partition); exists && state.Leader == s.a.o.Self {
			x.LeaderEpoch = state.LeaderEpoch
		}
	}
	s.a.o.Signs.Note(x)
}
