package login

import (
	"container/list"
	"net/netip"
	"time"
)

// These constants limit failed password attempts. Each pair of client address and user may fail attemptBurst times
// in a burst, and then once per attemptInterval.
const (
	attemptBurst    = 50
	attemptInterval = 200 * time.Millisecond
	// undelayedAttempts is how many wrong passwords are answered without an extra delay. Each further one adds
	// failureDelayStep, up to failureDelayMax, which is below the 30 s request timeout of Java clients.
	undelayedAttempts = 3
	failureDelayStep  = 5 * time.Second
	failureDelayMax   = 25 * time.Second
	// penaltyMax is how long after the last wrong password a pair is forgotten, at the latest.
	penaltyMax = 10 * failureDelayStep
	// usersPerAddressMax is how many users are tracked separately for one address. A client that tries more users
	// is guessing names, so the remaining users share one limit.
	usersPerAddressMax = 50
	// addressesMax is how many client addresses are tracked. The least recently used address is evicted first.
	addressesMax = 10_000
)

// AttemptLimiter rate-limits failed authentications per pair of client address and user. A limit per user alone
// would let any client lock out other users. The zero value is ready to use. It is not safe for concurrent use.
type AttemptLimiter struct {
	addresses map[string]*list.Element // elements of `recent`, which hold *addressAttempts
	recent    list.List                // the LRU list of addresses, most recently used first
}

// addressAttempts tracks the failed authentications from one client address, by user.
type addressAttempts struct {
	address string
	users   map[string]*attemptBucket
	others  attemptBucket // shared by the users beyond usersPerAddressMax
}

// attemptBucket holds two leaky buckets of failed attempts. Each level is the time that the bucket needs to drain, as of `at`.
type attemptBucket struct {
	used    time.Duration // grows by attemptInterval, and decides whether an attempt is allowed
	penalty time.Duration // grows by failureDelayStep, and decides how late a wrong password is answered
	at      time.Time
}

// drain lowers both levels by the time that has passed, and returns a.
func (a *attemptBucket) drain(now time.Time) *attemptBucket {
	passed := max(0, now.Sub(a.at))
	a.used, a.penalty, a.at = max(0, a.used-passed), max(0, a.penalty-passed), now
	return a
}

// Begin reports whether a password attempt from the address for the user is allowed, and counts an allowed attempt
// as failed until Succeeded is called. If the attempt is not allowed, `in` is the time until the next allowed
// attempt.
func (t *AttemptLimiter) Begin(address, user string, now time.Time) (in time.Duration, ok bool) {
	a := t.forAddress(address).forUser(user, now)
	if over := a.used - (attemptBurst-1)*attemptInterval; over > 0 {
		return over, false
	}
	a.used, a.penalty = a.used+attemptInterval, min(a.penalty+failureDelayStep, penaltyMax)
	return 0, true
}

// Succeeded refunds the attempt that Begin counted, because the password was correct.
func (t *AttemptLimiter) Succeeded(address, user string, now time.Time) {
	a := t.forAddress(address).forUser(user, now)
	a.used, a.penalty = max(0, a.used-attemptInterval), max(0, a.penalty-failureDelayStep)
}

// FailureDelay returns how long to delay the reply to a wrong password: until the penalty has drained to that of
// undelayedAttempts, and at most failureDelayMax.
//
// With SCRAM, a client that retries an outdated password is indistinguishable from an attacker. Because such a
// client waits for each reply, it uses few attempts and leaves the rest for clients at the same address that have
// the new password. A client that does not wait reaches the limit in Begin.
func (t *AttemptLimiter) FailureDelay(address, user string, now time.Time) time.Duration {
	over := t.forAddress(address).forUser(user, now).penalty - undelayedAttempts*failureDelayStep
	return min(max(over, 0), failureDelayMax)
}

// forAddress returns the entry for a client address and marks it as recently used. If there is none, it creates an
// entry, evicting the oldest entry if necessary.
func (t *AttemptLimiter) forAddress(address string) *addressAttempts {
	address = addressKey(address)
	if e, ok := t.addresses[address]; ok {
		t.recent.MoveToFront(e)
		return e.Value.(*addressAttempts)
	}
	if t.addresses == nil {
		t.addresses = make(map[string]*list.Element)
	}
	if len(t.addresses) >= addressesMax {
		oldest := t.recent.Remove(t.recent.Back()).(*addressAttempts)
		delete(t.addresses, oldest.address)
	}
	o := &addressAttempts{address: address, users: make(map[string]*attemptBucket)}
	t.addresses[address] = t.recent.PushFront(o)
	return o
}

func (o *addressAttempts) forUser(user string, now time.Time) *attemptBucket {
	if a, ok := o.users[user]; ok {
		return a.drain(now)
	}
	if len(o.users) >= usersPerAddressMax {
		for name, a := range o.users {
			if a.drain(now); a.used == 0 && a.penalty == 0 {
				delete(o.users, name)
			}
		}
	}
	if len(o.users) >= usersPerAddressMax {
		return o.others.drain(now)
	}
	a := &attemptBucket{at: now}
	o.users[user] = a
	return a
}

// userMax is the maximum length of a user name in bytes.
const userMax = 256

// addressKey returns the key under which an address is rate-limited. IPv6 addresses are grouped by /64 prefix,
// because a single customer usually controls a whole /64.
func addressKey(address string) string {
	ip, err := netip.ParseAddr(address)
	if err != nil || ip.Unmap().Is4() {
		return address
	}
	prefix, err := ip.WithZone("").Prefix(64)
	if err != nil {
		return address
	}
	return prefix.String()
}
