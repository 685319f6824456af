package quota

import "time"

// Window is how many seconds' worth of unused quota a client can save for a burst. It is also the longest single
// throttle time, because a client would time out and retry a request that is delayed for longer.
const Window = 10 * time.Second

// ThrottleMax returns the longest single throttle time for the quota type. For RequestTime it is one second, as in
// Kafka: every request counts against that quota, heartbeats included, and a consumer throttled for Window after
// each request could be removed from its group.
func (k Kind) ThrottleMax() time.Duration {
	if k == RequestTime {
		return time.Second
	}
	return Window
}

// mutationDebt limits how far a controller mutation can overdraw a bucket, expressed as the time needed to repay
// the debt.
const mutationDebt = time.Hour

// Bucket is the token bucket of one quota. A token is one unit of the quota, such as a byte or one percent of a
// second of request time. The zero value is a full bucket. A Bucket is not safe for concurrent use.
type Bucket struct {
	// Sharers is the number of brokers that have a bucket for the same quota. The burst capacity is divided by this
	// number. 0 means 1.
	Sharers int

	tokens float64 // the available tokens; negative if the bucket is overdrawn
	at     time.Time
}

// Spend takes `amount` tokens and returns the throttle time, which is at most Window. It never rejects the request.
func (b *Bucket) Spend(amount, rate float64, now time.Time) time.Duration {
	b.refill(rate, now)
	// Cap the debt at one Window, but keep a larger debt that a controller mutation has already caused.
	b.tokens = min(b.tokens, max(b.tokens-amount, -rate*Window.Seconds()))
	return min(b.throttleTime(rate), Window)
}

// TrySpend takes `amount` tokens only if the bucket is not overdrawn. Otherwise `ok` is false, and `in` is the time
// until the debt is repaid.
func (b *Bucket) TrySpend(amount, rate float64, now time.Time) (in time.Duration, ok bool) {
	b.refill(rate, now)
	if b.tokens < 0 {
		return max(time.Millisecond, b.throttleTime(rate)), false
	}
	b.tokens = max(b.tokens-amount, -rate*mutationDebt.Seconds())
	return 0, true
}

func (b *Bucket) refill(rate float64, now time.Time) {
	full := b.capacity(rate)
	if b.at.IsZero() {
		b.tokens = full
	} else if passed := now.Sub(b.at); passed > 0 {
		b.tokens = min(full, b.tokens+rate*passed.Seconds())
	}
	b.at = now
}

func (b *Bucket) throttleTime(rate float64) time.Duration {
	if b.tokens >= 0 {
		return 0
	}
	return time.Duration(-b.tokens / rate * float64(time.Second))
}

// IsFull reports whether the bucket is at capacity. A full bucket can be discarded, because a new bucket is
// equivalent.
func (b *Bucket) IsFull(rate float64, now time.Time) bool {
	b.refill(rate, now)
	return b.tokens >= b.capacity(rate)
}

func (b *Bucket) capacity(rate float64) float64 {
	return rate * Window.Seconds() / float64(max(1, b.Sharers))
}
