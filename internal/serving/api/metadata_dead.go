package api

import (
	"strings"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// deadBrokerListing is how long Metadata still lists a dead broker to librdkafka. A consumer that was reading from it
// as a follower can pause for as long as it is listed, so the time is shorter than Kafka's nine seconds.
const deadBrokerListing = 2 * time.Second

// DeadBrokers remembers when brokers were fenced without a controlled shutdown.
//
// A transactional producer of librdkafka looks for a new group coordinator only while it tries to reconnect to the old
// one. It stops trying when Metadata omits that broker, and send_offsets_to_transaction then hangs. Other clients, our
// commands among them, take a listed broker for a running one, so they are never shown a fenced broker.
//
// The zero value is ready to use. It is safe for concurrent use.
type DeadBrokers struct {
	mu       sync.Mutex
	image    *meta.Image // The image after the last call of Changed.
	fencedAt map[kafka.BrokerID]time.Time
}

// Changed records a change of the metadata that has happened at `now`.
func (d *DeadBrokers) Changed(delta meta.Delta, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fencedAt == nil {
		d.fencedAt = map[kafka.BrokerID]time.Time{}
	}
	d.image = delta.To()
	for _, id := range delta.Brokers() {
		switch b := d.image.Broker(id); {
		case b == nil || !b.Fenced || b.ShuttingDown:
			delete(d.fencedAt, id)
		case delta.From().Broker(id).IsLive():
			d.fencedAt[id] = now
		}
	}
}

// diedRecently reports whether a fenced broker is still to be listed. A nil receiver knows of no such broker.
func (d *DeadBrokers) diedRecently(id kafka.BrokerID, now time.Time) bool {
	if d == nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if at, ok := d.fencedAt[id]; ok {
		return now.Sub(at) < deadBrokerListing
	}
	// Requests see a new image before Changed does, and a single response without the broker can cause the hang.
	return d.image != nil && d.image.Broker(id).IsLive()
}

// listsBroker reports whether a Metadata response on this connection has `b` among its brokers.
func (a *API) listsBroker(c *Conn, b *meta.Broker) bool {
	return !b.Fenced || c.Software.Load().isLibrdkafka() && a.o.DeadBrokers.diedRecently(b.ID, a.o.Clock.Now())
}

// isLibrdkafka reports whether the client names itself as librdkafka or as one of its bindings. `s` may be nil.
func (s *Software) isLibrdkafka() bool {
	return s != nil && (strings.Contains(s.Name+s.Version, "rdkafka") || strings.HasPrefix(s.Name, "confluent-kafka-"))
}
