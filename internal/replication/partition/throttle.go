package partition

import (
	"cmp"
	"sync"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// Throttle bounds the bytes a second that replicas copy while they are not in sync,
// over all partitions that share it (KIP-73). It is safe for concurrent use and never
// waits.
type Throttle struct {
	clock clock.Clock
	rate  func() int64 // bytes a second, as the settings of the moment say
	mu    sync.Mutex
	bucket
}

// NewThrottle returns one whose rate may change at any time.
func NewThrottle(c clock.Clock, rate func() int64) *Throttle { return &Throttle{clock: c, rate: rate} }

// room is how many bytes may be copied now; where it is 0, wait is after what time
// there is room again, or the rate is worth another look.
func (t *Throttle) room() (bytes int64, wait time.Duration) {
	now := t.clock.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.bucket.room(t.rate(), now)
}

func (t *Throttle) take(bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.level -= float64(bytes)
}

// bucket fills with rate bytes a second, up to what its window brings. Batches are
// copied whole, so that it may owe: over time, no more than the rate goes through.
type bucket struct {
	level  float64 // bytes; below 0: owed
	at     time.Time
	window time.Duration // 0: a second
}

// throttleLook is the longest time until a throttled replica is looked at again: the
// rate may be another one by then.
const throttleLook = time.Second

func (b *bucket) room(rate int64, now time.Time) (bytes int64, wait time.Duration) {
	full := float64(rate)
	if !b.at.IsZero() {
		b.level += full * now.Sub(b.at).Seconds()
	} else {
		b.level = full
	}
	b.level, b.at = min(b.level, full*cmp.Or(b.window, time.Second).Seconds()), now
	if b.level >= 1 {
		const most = 1 << 40 // more than anybody asks for at once
		return int64(min(b.level, most)), 0
	}
	if rate == 0 {
		return 0, throttleLook
	}
	seconds := min((1-b.level)/full, throttleLook.Seconds())
	return 0, max(time.Duration(seconds*float64(time.Second)), time.Millisecond)
}

// throttles are those of a partition; nil ones do not bound.
type throttles struct {
	leader, follower, pace *Throttle
	// leads and follows: this replica is listed for the one and the other.
	leads, follows bool
}

func (t *throttles) list(c *config.Topic, partition kafka.PartitionIndex, self kafka.BrokerID) {
	t.leads, t.follows = c.LeaderThrottled.Has(partition, self), c.FollowerThrottled.Has(partition, self)
}

// sendThrottleLocked is the throttle on what this leader sends to a replica, nil where
// there is none: acknowledgements wait for a replica in sync, and it is never held up.
func (p *Partition) sendThrottleLocked(replica kafka.BrokerID) *Throttle {
	if !p.mu.throttles.leads || p.mu.role != leads || p.mu.lead.InSync(replica) || p.mu.lead.IsDemoted(replica) {
		return nil
	}
	return p.mu.throttles.leader
}

// copyThrottleLocked is the same for what this follower copies.
func (p *Partition) copyThrottleLocked() *Throttle {
	if !p.mu.throttles.follows || p.mu.role != follows || p.mu.following.unthrottled {
		return nil
	}
	return p.mu.throttles.follower
}
