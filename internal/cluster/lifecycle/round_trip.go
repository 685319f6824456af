package lifecycle

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"holdfast/internal/protocol/kafka"
)

// linkEvery is how often round trips are measured, and how long one may take.
const linkEvery = time.Second

// nearest measures the round trip to the nearest other broker. Against the controller alone, its slow link would accuse everybody
// else. Each time it asks the nearest one so far, and one of the others in turn: so it finds a broker of its own site.
type nearest struct {
	roundTrip atomic.Int64
}

func (k *nearest) run(ctx context.Context, l *Lifecycle) {
	closest := kafka.NoBroker
	for turn := 0; l.pause(ctx, linkEvery, nil); turn++ {
		var others []kafka.BrokerID
		for _, b := range l.o.Quorum.Image().Brokers() {
			if b.ID != l.self && (!b.Fenced || l.hangs()) { // then the metadata here is stale
				others = append(others, b.ID)
			}
		}
		if l.hangs() {
			first(others, l.o.Env.Clock, func(id kafka.BrokerID) bool { return hang{l}.tell(ctx, id) })
			continue
		}
		var shortest time.Duration
		closest, shortest = first(pair(others, closest, turn), l.o.Env.Clock, func(id kafka.BrokerID) bool {
			return l.hears(ctx, id, linkEvery)
		})
		k.roundTrip.Store(int64(shortest))
	}
}

// pair chooses the two that are asked.
func pair(others []kafka.BrokerID, closest kafka.BrokerID, turn int) []kafka.BrokerID {
	if len(others) <= 2 {
		return others
	}
	at := max(0, slices.Index(others, closest))
	return []kafka.BrokerID{others[at], others[(at+1+turn%(len(others)-1))%len(others)]}
}
