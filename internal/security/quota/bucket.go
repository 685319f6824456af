package quota

import "time"

// Window is how long who uses less than its quota may save for, and the longest that anybody has
// to wait at once: a request that waits for longer is given up by its client, and sent again.
const Window = 10 * time.Second

// PauseMax is the longest that a client is silenced at once for a kind of quota. Every request takes time, heartbeats
// too: a consumer that waited for Window after each could be thrown out of its group. Kafka's bound is a second as well.
func (k Kind) PauseMax() time.Duration {
	if k == RequestTime {
		return time.Second
	}
	return Window
}

// mutationDebt bounds how far ahead of its quota a change to metadata may bring a client.
const mutationDebt = time.Hour

// Bucket is what is left of a quota. It has a unit for each byte, percent of a second or other
// thing that was not used. The zero value is full. The caller serialises.
type Bucket struct {
	// Sharers is how many buckets there are for one quota, which together save for Window; 0: one.
	Sharers int

	left float64 // below 0: used in advance
	at   time.Time
}

// Spend takes an amount, and returns how long whoever used it has to wait. It never says no.
func (b *Bucket) Spend(amount, rate float64, now time.Time) time.Duration {
	b.fill(rate, now)
	b.left = min(b.left, max(b.left-amount, -rate*Window.Seconds())) // a change to metadata may owe more
	return min(b.wait(rate), Window)
}

// TrySpend takes an amount only if nothing was used in advance. in is when it would have, if not.
func (b *Bucket) TrySpend(amount, rate float64, now time.Time) (in time.Duration, ok bool) {
	b.fill(rate, now)
	if b.left < 0 {
		return max(time.Millisecond, b.wait(rate)), false
	}
	b.left = max(b.left-amount, -rate*mutationDebt.Seconds())
	return 0, true
}

func (b *Bucket) fill(rate float64, now time.Time) {
	full := b.full(rate)
	if b.at.IsZero() {
		b.left = full
	} else if passed := now.Sub(b.at); passed > 0 {
		b.left = min(full, b.left+rate*passed.Seconds())
	}
	b.at = now
}

func (b *Bucket) wait(rate float64) time.Duration {
	if b.left >= 0 {
		return 0
	}
	return time.Duration(-b.left / rate * float64(time.Second))
}

// IsFull reports whether nothing is lost when the bucket is forgotten.
func (b *Bucket) IsFull(rate float64, now time.Time) bool {
	b.fill(rate, now)
	return b.left >= b.full(rate)
}

func (b *Bucket) full(rate float64) float64 {
	return rate * Window.Seconds() / float64(max(1, b.Sharers))
}
