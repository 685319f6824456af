package login

import (
	"container/list"
	"net/netip"
	"time"
)

// These constants limit failed password attempts. Each pair of client address and user may fail attemptBurst times
// in a burst, and then once per attemptInterval.
const (
	attemptBurst    = 10
	attemptInterval = 5 * time.Second
	// undelayedAttempts is how many wrong passwords are answered without an extra delay. failureDelayMax caps the
	// delay for later failures below the 30 s request timeout of Java clients.
	undelayedAttempts = 3
	failureDelayMax   = 25 * time.Second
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

// attemptBucket is a leaky bucket of failed attempts. `used` is how much of attemptBurst was consumed at the time
// `at`.
type attemptBucket struct {
	used float64
	at   time.Time
}

func (a *attemptBucket) usedAt(now time.Time) float64 {
	return max(0, a.used-float64(now.Sub(a.at))/float64(attemptInterval))
}

// Begin reports whether a password attempt from the address for the user is allowed, and counts an allowed attempt
// as failed until Succeeded is called. If the attempt is not allowed, `in` is the time until the next allowed
// attempt.
func (t *AttemptLimiter) Begin(address, user string, now time.Time) (in time.Duration, ok bool) {
	a := t.forAddress(address).forUser(user, now)
	used := a.usedAt(now)
	if used+1 > attemptBurst {
		return time.Duration((used + 1 - attemptBurst) * float64(attemptInterval)), false
	}
	a.used, a.at = used+1, now
	return 0, true
}

// Succeeded refunds the attempt that Begin counted, because the password was correct.
func (t *AttemptLimiter) Succeeded(address, user string, now time.Time) {
	a := t.forAddress(address).forUser(user, now)
	a.used, a.at = max(0, a.usedAt(now)-1), now
}

// FailureDelay returns how long to delay the reply to a wrong password: until the bucket has drained to
// undelayedAttempts, and at most failureDelayMax.
//
// With SCRAM, a client that retries an outdated password is indistinguishable from an attacker. Because such a
// client waits for each reply, it uses only one attempt per attemptInterval and leaves the rest for clients at the
// same address that have the new password. A client that does not wait reaches the limit in Begin.
func (t *AttemptLimiter) FailureDelay(address, user string, now time.Time) time.Duration {
	over := t.forAddress(address).forUser(user, now).usedAt(now) - undelayedAttempts
	return min(time.Duration(max(over, 0)*float64(attemptInterval)), failureDelayMax)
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
		return a
	}
	if len(o.users) >= usersPerAddressMax {
		for name, a := range o.users {
			if a.usedAt(now) == 0 {
				delete(o.users, name)
			}
		}
	}
	if len(o.users) >= usersPerAddressMax {
		return &o.others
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
