package login

import (
	"container/list"
	"net/netip"
	"time"
)

// How many wrong passwords an address may send for one user, and how fast it may go on then.
const (
	triesAtOnce = 10
	triesEvery  = 5 * time.Second
	// triesFree is how many wrong passwords are answered at once, and holdMax how long a later one
	// may have to wait: Java's clients give a request 30 s.
	triesFree = 3
	holdMax   = 25 * time.Second
	// triesUsers is how many users of one address are told apart. Whoever tries more of them
	// is guessing names, and the rest share one limit.
	triesUsers = 50
	// triesAddresses is how many addresses are remembered. The one that has been quiet for
	// longest is forgotten first.
	triesAddresses = 10_000
)

// Tries limits the failed logins of each address and user together: a limit for the user alone
// would let anybody lock others out. The caller serialises. The zero value is ready.
type Tries struct {
	addresses map[string]*list.Element // of *origin
	recent    list.List                // the newest first
}

// origin is what failed from one address.
type origin struct {
	address string
	users   map[string]*allowance
	others  allowance // of users that are not told apart
}

// allowance is how much of triesAtOnce is used, and when that was so.
type allowance struct {
	used float64
	at   time.Time
}

func (a *allowance) now(now time.Time) float64 {
	return max(0, a.used-float64(now.Sub(a.at))/float64(triesEvery))
}

// Begin asks whether a password may be looked at, and counts it as wrong until Succeeded. In is
// when the next one may be, if this one may not.
func (t *Tries) Begin(address, user string, now time.Time) (in time.Duration, ok bool) {
	a := t.of(address).of(user, now)
	used := a.now(now)
	if used+1 > triesAtOnce {
		return time.Duration((used + 1 - triesAtOnce) * float64(triesEvery)), false
	}
	a.used, a.at = used+1, now
	return 0, true
}

// Succeeded says that the password was right.
func (t *Tries) Succeeded(address, user string, now time.Time) {
	a := t.of(address).of(user, now)
	a.used, a.at = max(0, a.now(now)-1), now
}

// Hold is how long the answer to a wrong password waits: until all but triesFree tries are
// forgiven. A client that repeats an old password waits for each answer, so it takes one try in
// triesEvery and leaves the rest to those at its address who have the new one. With SCRAM nobody
// can tell its tries from guesses. Who does not wait meets the limit of Begin.
func (t *Tries) Hold(address, user string, now time.Time) time.Duration {
	over := t.of(address).of(user, now).now(now) - triesFree
	return min(time.Duration(max(over, 0)*float64(triesEvery)), holdMax)
}

// of finds what is remembered of an address, or begins to remember.
func (t *Tries) of(address string) *origin {
	address = network(address)
	if e, ok := t.addresses[address]; ok {
		t.recent.MoveToFront(e)
		return e.Value.(*origin)
	}
	if t.addresses == nil {
		t.addresses = make(map[string]*list.Element)
	}
	if len(t.addresses) >= triesAddresses {
		oldest := t.recent.Remove(t.recent.Back()).(*origin)
		delete(t.addresses, oldest.address)
	}
	o := &origin{address: address, users: make(map[string]*allowance)}
	t.addresses[address] = t.recent.PushFront(o)
	return o
}

func (o *origin) of(user string, now time.Time) *allowance {
	if a, ok := o.users[user]; ok {
		return a
	}
	if len(o.users) >= triesUsers {
		for name, a := range o.users {
			if a.now(now) == 0 {
				delete(o.users, name)
			}
		}
	}
	if len(o.users) >= triesUsers {
		return &o.others
	}
	a := &allowance{at: now}
	o.users[user] = a
	return a
}

// userMax is the longest name of a user, in bytes.
const userMax = 256

// network is whom an address belongs to: a customer has 2^64 addresses of version 6.
func network(address string) string {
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
