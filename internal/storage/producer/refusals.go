package producer

import (
	"maps"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Origin says which batch of which producer a batch is.
type Origin struct {
	ID       kafka.ProducerID
	Epoch    kafka.ProducerEpoch
	Sequence kafka.Sequence
}

// OriginOf is the origin of the batch with header h.
func OriginOf(h record.Header) Origin { return Origin{h.ProducerID, h.ProducerEpoch, h.BaseSequence} }

// IsSet reports whether the batch has a producer.
func (o Origin) IsSet() bool { return o.ID > kafka.NoProducerID }

// Place is a partition as a client names it: a topic that is not there yet has no id.
type Place struct {
	Topic     string
	Partition kafka.PartitionIndex
}

// Refusals are the batches that a connection has brought and that were refused for now: the
// topic or its leader was not there yet, or there were too few replicas. A producer has the
// batches behind such a one under way already. Were one of these taken, the refused one
// would be out of order when it comes again, and its records would be lost or stored behind
// their successors.
//
// A refusal counts for the requests that the client can have sent before it heard of it.
// Later it is no use: the batch may have found another leader, on another connection.
//
// The zero value remembers nothing. It is not safe for concurrent use.
type Refusals struct {
	at map[refusalKey]refusal
}

// refusalLasts is for how many requests of the connection a refusal counts: idempotent
// producers have at most Remembered under way.
const refusalLasts = 2 * Remembered

type refusalKey struct {
	place Place
	id    kafka.ProducerID
}

// refusal are the batches of one epoch that have to come again, the earliest ones if there
// are more than clients have under way.
type refusal struct {
	epoch   kafka.ProducerEpoch
	count   uint8
	code    kafka.ErrorCode // of the last one
	batches [Remembered]refusedBatch
}

// refusedBatch is one of them. Each counts for its own time: one that the client has given up
// must not hold back for ever what is refused because of it.
type refusedBatch struct {
	sequence kafka.Sequence
	request  int64 // the connection's, when it was refused last
}

func (b refusedBatch) counts(request int64) bool { return request-b.request <= refusalLasts }

// drop takes batches out.
func (x *refusal) drop(done func(refusedBatch) bool) {
	x.count = uint8(len(slices.DeleteFunc(x.batches[:x.count], done)))
}

// Len is how many partitions of producers wait for batches to come again.
func (r *Refusals) Len() int { return len(r.at) }

// Check returns Earlier.Refused for the batch o: the code with which an earlier batch of the producer was refused, if that
// batch has not come again. `request` counts the requests of the connection.
func (r *Refusals) Check(at Place, o Origin, request int64) kafka.ErrorCode {
	x, ok := r.at[refusalKey{at, o.ID}]
	if !ok || x.epoch != o.Epoch {
		return kafka.ErrNone
	}
	if slices.ContainsFunc(x.batches[:x.count], func(b refusedBatch) bool { return b.counts(request) && isLater(o.Sequence, b.sequence) }) {
		return x.code
	}
	return kafka.ErrNone
}

// Took notes that a partition has taken a batch: neither it nor one before it has to come
// any more, nor one of an older epoch.
func (r *Refusals) Took(at Place, o Origin) {
	key := refusalKey{at, o.ID}
	x, ok := r.at[key]
	if !ok || o.Epoch < x.epoch {
		return
	}
	x.drop(func(b refusedBatch) bool { return o.Epoch > x.epoch || !isLater(b.sequence, o.Sequence) })
	if x.count == 0 {
		delete(r.at, key)
		return
	}
	r.at[key] = x
}

// IsSentAgain reports whether clients send a batch again after this error. After UNKNOWN_PRODUCER_ID, they do so with a
// new producer id or epoch.
func IsSentAgain(code kafka.ErrorCode) bool {
	return code.Retriable() || code == kafka.ErrUnknownProducerID
}

// Note remembers that a batch was refused with code. Only what the client will send again
// counts.
func (r *Refusals) Note(at Place, o Origin, code kafka.ErrorCode, request int64) {
	if !o.IsSet() || !IsSentAgain(code) || code == kafka.ErrCorruptMessage {
		return
	}
	key := refusalKey{at, o.ID}
	x, ok := r.at[key]
	switch {
	case ok && o.Epoch < x.epoch:
		return
	case !ok || o.Epoch > x.epoch:
		x = refusal{epoch: o.Epoch}
	}
	x.drop(func(b refusedBatch) bool { return b.sequence == o.Sequence || !b.counts(request) })
	x.code = code
	place := slices.IndexFunc(x.batches[:x.count], func(b refusedBatch) bool { return !isLater(o.Sequence, b.sequence) })
	if place < 0 {
		place = int(x.count)
	}
	if place < Remembered {
		copy(x.batches[place+1:], x.batches[place:])
		x.batches[place] = refusedBatch{o.Sequence, request}
		x.count = min(x.count+1, Remembered)
	}
	if r.at == nil {
		r.at = map[refusalKey]refusal{}
	}
	r.at[key] = x
}

// Forget drops what does not count any more.
func (r *Refusals) Forget(request int64) {
	maps.DeleteFunc(r.at, func(_ refusalKey, x refusal) bool {
		return !slices.ContainsFunc(x.batches[:x.count], func(b refusedBatch) bool { return b.counts(request) })
	})
}

// isLater reports whether a sequence comes after another: they wrap, and a client has a
// few under way.
func isLater(s, than kafka.Sequence) bool {
	ahead := (int64(s) - int64(than)) & 0x7fffffff
	return ahead > 0 && ahead < 1<<30
}
