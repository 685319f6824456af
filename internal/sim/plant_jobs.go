package sim

import (
	"bytes"
	"time"

	queued "holdfast/internal/coordinator/queue"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// jobFaults break rules of share groups. All are planted between the leader and whom it asks, so the product has no branch for them.
type jobFaults struct {
	anyToken, keepToken, joinUnchecked, epochOfLoad, letterLater bool
}

// jobPlant is what they remember.
type jobPlant struct {
	jobFaults
	writes int64
	stored map[int64][]byte // by token
}

// carry takes a leader's request on its way.
func (p *jobPlant) carry(from *node, request wire.Request, send func(done func(wire.Message)), answered func(wire.Message)) {
	switch q, isStore := request.(*wire.StoreQueuesRequest); {
	case request.Key() == wire.KeyWriteLetters && p.letterLater:
		answered(&wire.WriteLettersResponse{})
		from.after(20*time.Millisecond, func() { send(func(wire.Message) {}) })
	case isStore && p.joinUnchecked && p.changesNothing(q):
		answered(&wire.StoreQueuesResponse{Queues: make([]wire.StoreQueuesResponseQueue, len(q.Queues))})
	case isStore && (p.joinUnchecked || p.epochOfLoad):
		send(func(response wire.Message) {
			if answers, ok := response.(*wire.StoreQueuesResponse); ok {
				p.hear(q, answers)
			}
			answered(response)
		})
	default:
		send(answered)
	}
}

func (p *jobPlant) changesNothing(request *wire.StoreQueuesRequest) bool {
	for _, q := range request.Queues {
		if q.Number == 0 || !bytes.Equal(q.State, p.stored[q.Token]) {
			return false
		}
	}
	return true
}

func (p *jobPlant) hear(request *wire.StoreQueuesRequest, response *wire.StoreQueuesResponse) {
	if p.stored == nil {
		p.stored = map[int64][]byte{}
	}
	for i, q := range request.Queues {
		answer := &response.Queues[i]
		if answer.ErrorCode == 0 {
			p.stored[q.Token] = q.State
		}
		if s, err := queued.Decode(answer.State); err == nil && p.epochOfLoad {
			s.Epoch = kafka.LeaderEpoch(q.LeaderEpoch)
			answer.State = s.Encode()
		}
	}
}

// arrive gives a write the token that its coordinator wants, where it has lost that to a load or to a reset.
func (p *jobPlant) arrive(h *groupHost, request wire.Request) {
	writes, ok := request.(*wire.StoreQueuesRequest)
	if !ok || !p.anyToken && !p.keepToken {
		return
	}
	for i := range writes.Queues {
		q := &writes.Queues[i]
		state, ok := h.stateOf(idOfQueue(q))
		if !ok || q.Number == 0 {
			continue
		}
		if p.keepToken && state.Token == 0 {
			load := wire.StoreQueuesRequestQueue{Group: q.Group, TopicID: q.TopicID, Partition: q.Partition, LeaderEpoch: q.LeaderEpoch}
			h.StoreQueue(purgatory.New(1, func() {}), &load).Abandon()
			state, _ = h.stateOf(idOfQueue(q)) // it is still there
			q.Token = state.Token
		}
		if p.writes++; p.anyToken && state.Token != 0 {
			q.Token, q.Number = state.Token, p.writes
		}
	}
}

// slowToFollow has leaders go on for a while after they are replaced.
func slowToFollow(p *plan) { p.reconcileMax, p.batchRecords = 400*time.Millisecond, 5 }
