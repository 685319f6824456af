package dropsvc

import (
	"context"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
)

// NoteRefusal records a refused request. isAllowed reports whether it would be accepted by now, and may be nil.
func (k *Store) NoteRefusal(x drop.RefusedRequest, isAllowed func() bool) {
	k.recent.Lock()
	defer k.recent.Unlock()
	k.recent.refused.Note(x, isAllowed, k.o.Env.Clock.Now())
}

// NoteLookup records that a client has been told the coordinator of a group.
func (k *Store) NoteLookup(x drop.Lookup) {
	k.recent.Lock()
	defer k.recent.Unlock()
	k.recent.refused.NoteLookup(x, k.o.Env.Clock.Now())
}

// expireRefusals is not a part of expireRecentClients, which every scrape calls, because it evaluates ACLs.
func (k *Store) expireRefusals() {
	k.recent.Lock()
	defer k.recent.Unlock()
	k.recent.refused.Expire(k.o.Env.Clock.Now())
}

// RefusalPart returns the requests that this broker has refused recently.
func (k *Store) RefusalPart() drop.RefusalPart {
	k.expireRefusals()
	k.recent.Lock()
	defer k.recent.Unlock()
	return k.recent.refused.Part(k.rowsPerBroker())
}

// Refusals gathers the refused clients from all brokers. It does not wait for fenced ones, to which no client is sent.
func (k *Store) Refusals(ctx context.Context) drop.RefusalReport {
	var brokers []kafka.BrokerID
	for _, b := range k.o.Image().Hosts() {
		if !b.Fenced || b.ID == k.o.Self {
			brokers = append(brokers, b.ID)
		}
	}
	outcomes := askAll(ctx, k.o.Env.Clock, brokers, func(ctx context.Context, id kafka.BrokerID) (drop.RefusalPart, error) {
		if id == k.o.Self {
			return k.RefusalPart(), nil
		}
		return ask[drop.RefusalPart](ctx, k, id, drop.Call{Refusals: true})
	})
	parts := map[kafka.BrokerID]drop.RefusalPart{}
	for id, o := range outcomes {
		parts[id] = o.answer
	}
	return drop.MergeRefusals(parts)
}
