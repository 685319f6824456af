package lifecycle

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"holdfast/internal/protocol/kafka"
)

// roundTripInterval is how often round trips to other brokers are measured. It is also the timeout of each
// measurement.
const roundTripInterval = time.Second

// roundTripMeter measures the round-trip time to the nearest other broker. If brokers measured only against the
// controller, a slow link at the controller would make all of them look slow. Each round pings the nearest broker
// so far and one other in rotation, which in time finds a broker at the same site.
type roundTripMeter struct {
	roundTrip atomic.Int64
}

func (k *roundTripMeter) run(ctx context.Context, l *Lifecycle) {
	closest := kafka.NoBroker
	for turn := 0; l.pause(ctx, roundTripInterval, nil); turn++ {
		var others []kafka.BrokerID
		for _, b := range l.o.Quorum.Image().Brokers() {
			// While the disk hangs, the local metadata is stale, so fenced brokers are included.
			if b.ID != l.self && (!b.Fenced || l.diskHangs()) {
				others = append(others, b.ID)
			}
		}
		if l.diskHangs() {
			first(others, l.o.Env.Clock, func(id kafka.BrokerID) bool { return hungDisk{l}.notifyPeer(ctx, id) })
			continue
		}
		var shortest time.Duration
		closest, shortest = first(pingTargets(others, closest, turn), l.o.Env.Clock, func(id kafka.BrokerID) bool {
			return l.hears(ctx, id, roundTripInterval)
		})
		k.roundTrip.Store(int64(shortest))
	}
}

// pingTargets returns up to two brokers to ping in this round: the nearest broker so far, and one of the others in
// rotation.
func pingTargets(others []kafka.BrokerID, closest kafka.BrokerID, turn int) []kafka.BrokerID {
	if len(others) <= 2 {
		return others
	}
	at := max(0, slices.Index(others, closest))
	return []kafka.BrokerID{others[at], others[(at+1+turn%(len(others)-1))%len(others)]}
}
