package share

import (
	"bytes"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/queue"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// state is a share-partition as its group keeps it.
type state struct {
	fence  kafka.LeaderEpoch // of the last load
	token  int64             // of that load; 0: nobody may write
	number int64             // of the last write
	stored []byte            // a queue.Stored, or a queue.Arrival until it begins; it is replaced, never changed

	nonce int64      // of the last load, until a write follows
	seq   effect.Seq // of its record
}

func (x *state) weight() int64 { return stateWeight + int64(len(x.stored)) }

// hasBegun takes nil.
func (x *state) hasBegun() bool { return x != nil && !queue.IsArrival(x.stored) }

// decoded is for a state that has begun. It cannot fail: whatever comes in is decoded first.
func (x *state) decoded() queue.Stored {
	s, _ := queue.Decode(x.stored)
	return s
}

// Stored is the answer to a load or a write, and the records that it rests on.
type Stored = effect.Read[wire.StoreQueuesResponseQueue]

// Store handles a load or a write. fresh is a token that was never used. A leader must load again after FENCED_STATE_EPOCH, and
// repeats its call after any other error.
func (t *Table) Store(s *Step, q *wire.StoreQueuesRequestQueue, fresh int64) Stored {
	key := stateKey{q.Group, kafka.TopicIDPartition{TopicID: q.TopicID, Partition: kafka.PartitionIndex(q.Partition)}}
	if q.Number != 0 || len(q.State) > 0 {
		if queue.Check(q.State) != nil || q.Number != 0 && queue.IsArrival(q.State) {
			return refusedStore(kafka.ErrInvalidRequest, 0)
		}
	}
	old := t.state(key)
	switch {
	case q.Number != 0:
		return t.update(s, key, old, q)
	case old == nil:
		return t.create(s, key, q, fresh)
	case kafka.LeaderEpoch(q.LeaderEpoch) < old.fence:
		return refusedStore(kafka.ErrFencedLeaderEpoch, old.seq)
	case !old.hasBegun() && (len(q.State) == 0 || queue.IsArrival(q.State)): // the first arrival counts
	case !old.hasBegun():
		return t.create(s, key, q, fresh)
	case old.nonce != q.Token || old.token == 0:
		old = &state{fence: kafka.LeaderEpoch(q.LeaderEpoch), token: fresh, stored: old.stored, nonce: q.Token}
		t.write(s, stateEntry{key, old})
	}
	return old.loaded()
}

func refusedStore(code kafka.ErrorCode, after effect.Seq) Stored {
	return Stored{After: after, Value: wire.StoreQueuesResponseQueue{ErrorCode: int16(code)}}
}

func (x *state) loaded() Stored {
	return Stored{After: x.seq, Value: wire.StoreQueuesResponseQueue{Token: x.token, State: x.stored}}
}

func (t *Table) state(key stateKey) *state {
	if g := t.groups[key.group]; g != nil {
		return g.states[key.id]
	}
	return nil
}

func (t *Table) update(s *Step, key stateKey, old *state, q *wire.StoreQueuesRequestQueue) Stored {
	switch {
	case old == nil || old.token == 0 || old.token != q.Token:
		return refusedStore(kafka.ErrFencedStateEpoch, s.Seq-1)
	case q.Number <= old.number: // it is repeated, or was overtaken and nobody waits for it
		return Stored{After: old.seq}
	}
	t.write(s, stateEntry{key, &state{fence: old.fence, token: old.token, number: q.Number, stored: bytes.Clone(q.State)}})
	return Stored{After: s.Seq}
}

func (t *Table) create(s *Step, key stateKey, q *wire.StoreQueuesRequestQueue, fresh int64) Stored {
	g, topic := t.groups[key.group], s.Metadata.Name(key.id.TopicID)
	switch {
	case topic == "":
		return refusedStore(kafka.ErrUnknownTopicID, 0)
	case g == nil || !g.reads(topic):
		return refusedStore(kafka.ErrGroupIDNotFound, 0)
	}
	x := &state{fence: kafka.LeaderEpoch(q.LeaderEpoch), token: fresh, stored: bytes.Clone(q.State), nonce: q.Token}
	// Producers reach a new partition before the workers do, so "latest" would skip its first records.
	if first := g.topics[topic]; first.id != key.id.TopicID || int(key.id.Partition) >= first.partitions {
		x.stored = (&queue.Stored{Epoch: x.fence, Next: kafka.Offset(max(0, q.LogStart))}).Encode()
	}
	switch {
	case len(x.stored) == 0:
		return Stored{}
	case t.state(key) == nil && s.crowds(Weight{States: x.weight()}):
		return refusedStore(kafka.ErrGroupMaxSizeReached, 0)
	case !x.hasBegun():
		x.token = 0
	}
	t.write(s, stateEntry{key, x})
	return x.loaded()
}
