package api

import (
	"slices"
	"sync"
	"sync/atomic"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/producer"
)

// How many refused batches clients may have to bring again, of one connection and of all. A
// connection for which there is no room is closed: its client sends everything again, in
// order.
const (
	refusalsMax    = 10_000
	allRefusalsMax = 100_000
)

// inOrder is what a connection remembers so that the batches of an idempotent producer get
// into a partition in order, or not at all, while that partition does not know the producer
// yet. Afterwards the partition's own memory sees to it.
type inOrder struct {
	requests   atomic.Int64 // to produce
	some       atomic.Bool  // refused is not empty
	mu         sync.Mutex
	refused    producer.Refusals
	counted    int           // of refused, in all
	all        *atomic.Int64 // refusals of every connection
	unanswered []*producing
	closed     bool
	line       verifyQueue
}

// originOf reads which batch of which producer came, nothing where the bytes cannot be
// believed.
func originOf(records []byte) producer.Origin {
	h, err := record.ParseHeader(records)
	if err != nil {
		return producer.Origin{ID: kafka.NoProducerID}
	}
	return producer.OriginOf(h)
}

// placeOf names a partition as the request does.
func (p *producing) placeOf(t *wire.ProduceRequestTopic, partition int32) producer.Place {
	at := producer.Place{Topic: t.Topic, Partition: kafka.PartitionIndex(partition)}
	if p.request.Header.Version >= 13 {
		at.Topic = string(t.TopicID[:])
	}
	return at
}

// placeAt is placeOf for a batch that waits.
func (p *producing) placeAt(w parkedAppend) producer.Place {
	t := &p.response.Topics[w.topic]
	return p.placeOf(&wire.ProduceRequestTopic{Topic: t.Topic, TopicID: t.TopicID}, t.Partitions[w.index].Partition)
}

// check returns producer.Earlier.Refused for a batch.
func (o *inOrder) check(at producer.Place, from producer.Origin) kafka.ErrorCode {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.refused.Check(at, from, o.requests.Load())
}

// took notes that a batch is in the log.
func (o *inOrder) took(at producer.Place, from producer.Origin) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.refused.Took(at, from)
	o.count()
}

// note remembers a refusal. It reports false when there is no room for it.
func (o *inOrder) note(all *atomic.Int64, at producer.Place, from producer.Origin, code kafka.ErrorCode) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return true
	}
	o.all = all
	now := o.requests.Load()
	o.refused.Note(at, from, code, now)
	if o.count() > refusalsMax || all.Load() > allRefusalsMax {
		o.refused.Forget(now)
	}
	return o.count() <= refusalsMax && all.Load() <= allRefusalsMax
}

func (o *inOrder) count() int {
	n := o.refused.Len()
	if o.all != nil {
		o.all.Add(int64(n - o.counted))
	}
	o.counted = n
	o.some.Store(n > 0)
	return n
}

// close forgets everything: the connection is gone.
func (o *inOrder) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.refused, o.closed = producer.Refusals{}, true
	o.count()
}

// begin and end enclose the time in which a request has batches without an answer.
func (o *inOrder) begin(p *producing) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.unanswered = append(o.unanswered, p)
}

func (o *inOrder) end(p *producing) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if i := slices.Index(o.unanswered, p); i >= 0 {
		o.unanswered = slices.Delete(o.unanswered, i, i+1)
	}
}

// isUnderWay reports whether an earlier batch of the producer for the partition has no
// answer yet. It may be in a log that is no more.
func (o *inOrder) isUnderWay(id kafka.ProducerID, at *partition.Partition) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range o.unanswered {
		for i := range p.parked {
			x := &p.parked[i]
			if x.origin.ID == id && x.partition.ID().Partition == at.ID().Partition &&
				x.partition.Name().Plain == at.Name().Plain {
				return true
			}
		}
	}
	return false
}
