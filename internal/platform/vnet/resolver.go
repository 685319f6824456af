package vnet

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
)

const (
	// lookupMax limits one lookup. The system's resolver loses five seconds on each dead name server, and loses them
	// again for each search domain.
	lookupMax = 30 * time.Second
	// promptAnswer is how long a lookup may take before its callers use the previous answer.
	promptAnswer = 200 * time.Millisecond
	// LookupWait is how long a Dialer waits for the first answer for a name. It outlasts two dead name servers.
	LookupWait = 12 * time.Second
)

// Resolver looks up the names of addresses that are dialed again and again. It asks the DNS each time, and uses the
// previous answer only while the DNS is slow or fails. A lookup continues after its callers have stopped waiting, so a
// late answer serves the next caller. A Resolver is safe for concurrent use.
type Resolver struct {
	// KeepsAddresses makes the last addresses outlast "no such host" too, which Go also reports when the server of a
	// search domain fails. Set it before the first lookup, and only if whoever answers has to prove who it is.
	KeepsAddresses bool

	net     Net
	clock   clock.Clock
	ctx     context.Context
	cancel  context.CancelFunc
	lookups sync.WaitGroup

	mu    sync.Mutex
	names map[string]*knownName
}

// knownName is what a Resolver knows of one name. Resolver.mu guards it.
type knownName struct {
	firstAsked time.Time
	running    *lookup // running is nil between lookups.
	answered   *lookup // answered is the last lookup whose answer is in use, or nil.
	denial     error   // denial is the newest answer if that is "no such host", and KeepsAddresses has overruled it.
	preferred  string  // preferred is the IP address that was last passed to Prefer.
}

// lookup is one question to the DNS. Its result is set before `done` is closed.
type lookup struct {
	began time.Time
	done  chan struct{}
	ips   []string
	err   error
}

// isAnswer reports whether the DNS has answered, with addresses or with "no such host".
func (l *lookup) isAnswer() bool {
	failure, isDNS := errors.AsType[*net.DNSError](l.err)
	return l.err == nil || isDNS && failure.IsNotFound
}

// Resolved is where to dial for a HOST:PORT.
type Resolved struct {
	Addresses []string // Addresses holds at least one IP:PORT, in the order in which to dial them.
	// IsRemembered is true if the addresses are from an earlier answer of the DNS, and so may be outdated.
	IsRemembered   bool
	FirstHasWorked bool  // FirstHasWorked is true if the first address is the one that was last passed to Prefer.
	Denial         error // Denial is the DNS's "no such host", if the addresses are remembered in spite of it.
}

// Resolve returns the addresses for a HOST:PORT. If the DNS has never answered for the name, Resolve waits until
// `firstWait` after the name's first lookup, so that repeated calls do not each wait that long for a dead DNS.
func (r *Resolver) Resolve(ctx context.Context, address string, firstWait time.Duration) (Resolved, error) {
	host, port, err := net.SplitHostPort(address)
	if _, notIP := netip.ParseAddr(host); err != nil || notIP == nil || host == "" {
		return Resolved{Addresses: []string{address}}, nil // The dial reports a malformed address.
	}
	l, wait := r.join(host, firstWait)
	clock.Wait(ctx, r.clock, wait, l.done)
	found, err := r.bestAnswer(host, port, l)
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	if err != nil {
		return Resolved{}, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	return found, nil
}

// join returns the running lookup of a name, which it starts if there is none, and how long to wait for it.
func (r *Resolver) join(host string, firstWait time.Duration) (*lookup, time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, name := r.clock.Now(), r.names[host]
	if name == nil {
		name = &knownName{firstAsked: now}
		r.names[host] = name
	}
	l := name.running
	if l == nil {
		l = r.startLocked(host, name)
	}
	wait := promptAnswer - now.Sub(l.began)
	if name.answered == nil {
		wait = max(wait, firstWait-now.Sub(name.firstAsked))
	}
	return l, max(0, wait)
}

// bestAnswer returns the newest answer for a name, with the preferred address first. `l` is the lookup for which the
// caller has waited.
func (r *Resolver) bestAnswer(host, port string, l *lookup) (Resolved, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	name := r.names[host]
	isRunning := name.running == l
	switch {
	case name.answered == nil && isRunning:
		return Resolved{}, &net.DNSError{UnwrapErr: os.ErrDeadlineExceeded, Err: "i/o timeout", Name: host, IsTimeout: true}
	case name.answered == nil:
		return Resolved{}, l.err
	}
	ips := name.answered.ips
	at := slices.Index(ips, name.preferred)
	if at > 0 {
		ips = slices.Concat(ips[at:at+1], ips[:at], ips[at+1:])
	}
	found := Resolved{IsRemembered: isRunning || l.err != nil, FirstHasWorked: at >= 0, Denial: name.denial}
	for _, ip := range ips {
		found.Addresses = append(found.Addresses, net.JoinHostPort(ip, port))
	}
	return found, name.answered.err
}

// noteLocked records the result of a lookup that has ended.
func (r *Resolver) noteLocked(name *knownName, l *lookup) {
	switch {
	case !l.isAnswer():
	case l.err != nil && r.KeepsAddresses && name.answered != nil && name.answered.err == nil:
		name.denial = l.err
	default:
		name.answered, name.denial = l, nil
	}
}

// IsDenied reports whether the addresses of a HOST:PORT are kept although the DNS has last answered "no such host".
func (r *Resolver) IsDenied(address string) bool {
	host, _, _ := net.SplitHostPort(address) // A malformed address has no entry.
	r.mu.Lock()
	defer r.mu.Unlock()
	name := r.names[host]
	return name != nil && name.denial != nil
}

// Prefer notes that `dialed`, one of the addresses that Resolve returned for `address`, has worked. It comes first
// from now on, as long as the DNS lists it.
func (r *Resolver) Prefer(address, dialed string) {
	host, _, _ := net.SplitHostPort(address) // A malformed address has no entry.
	ip, _, _ := net.SplitHostPort(dialed)
	r.mu.Lock()
	defer r.mu.Unlock()
	if name := r.names[host]; name != nil {
		name.preferred = ip
	}
}
