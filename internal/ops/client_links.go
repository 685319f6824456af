package ops

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
	"holdfast/internal/security/client"
)

// Links are the connections of a client, by the broker's address. They know which broker
// owes an answer and for how long, and can cut off one that nothing is to be expected of:
// the client itself would wait for as long as a slow request may take. It is the dialer
// and a hook of the client.
type Links struct {
	clock clock.Clock
	to    Secured

	mu       sync.Mutex
	open     map[*watchedConn]struct{}
	ids      map[string]int32     // of brokers that were connected to, by address
	aside    map[string]time.Time // addresses that no connection is made to until then
	timedOut map[string]bool      // addresses whose last probe ran into its time limit
}

func NewLinks(c clock.Clock, to Secured) *Links {
	return &Links{clock: c, to: to, open: map[*watchedConn]struct{}{}, ids: map[string]int32{}, aside: map[string]time.Time{},
		timedOut: map[string]bool{}}
}

// watchedConn is one connection. The client reads only while an answer is owed to it.
type watchedConn struct {
	net.Conn
	all     *Links
	address string
	since   time.Time // a read began and nothing has come; zero: nobody waits. Guarded by links.mu
	// hasAnswered is true once the broker has sent a byte.
	hasAnswered atomic.Bool
}

// Read implements net.Conn.
func (l *watchedConn) Read(b []byte) (int, error) {
	l.waits(l.all.clock.Now())
	defer l.waits(time.Time{})
	n, err := l.Conn.Read(b)
	if n > 0 {
		l.hasAnswered.Store(true)
	}
	if errors.Is(err, io.EOF) && !l.hasAnswered.Load() {
		// A broker at its connection limit closes new connections. A plain EOF would fail the request. After an OpError,
		// the client tries another broker if any broker can serve the request, and the error names the address.
		return n, &net.OpError{Op: "read", Net: "tcp", Addr: l.RemoteAddr(), Err: err}
	}
	return n, err
}

func (l *watchedConn) waits(since time.Time) {
	l.all.mu.Lock()
	defer l.all.mu.Unlock()
	l.since = since
}

// Close implements net.Conn.
func (l *watchedConn) Close() error {
	l.all.mu.Lock()
	delete(l.all.open, l)
	l.all.mu.Unlock()
	return l.Conn.Close()
}

// errAside: no connection is made to an address for a while.
var errAside = errors.New("does not answer; not using it for a moment")

func (ls *Links) isAside(address string) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return ls.clock.Now().Before(ls.aside[address])
}

// probe returns what an address answers, and notes whether the probe timed out.
func (ls *Links) probe(address string) Spoken {
	began := clock.Real{}.Now()
	said := Probe(address, ls.to)
	timedOut := said == SpokenNothing && clock.Real{}.Since(began) >= ProbeMax
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.timedOut[address] = timedOut
	return said
}

func (ls *Links) hasTimedOut(address string) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return ls.timedOut[address]
}

// wasTurnedAway reports whether the address is blocked, and its last probe has failed before its time limit.
func (ls *Links) wasTurnedAway(address string) bool {
	return ls.isAside(address) && !ls.hasTimedOut(address)
}

// Dial is the client's way to a broker.
func (ls *Links) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if ls.isAside(address) {
		// The client tries another broker after an error like this one.
		return nil, &net.OpError{Op: "dial", Net: network, Err: fmt.Errorf("%s %w", address, errAside)}
	}
	conn, err := ls.to.plain().Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	l := &watchedConn{Conn: conn, all: ls, address: address}
	ls.mu.Lock()
	ls.open[l] = struct{}{}
	ls.mu.Unlock()
	return client.Encrypt(ctx, l, ls.to.TLS, address)
}

// OnBrokerConnect is called by the client after every attempt to connect.
func (ls *Links) OnBrokerConnect(meta kgo.BrokerMetadata, _ time.Duration, _ net.Conn, _ error) {
	if meta.NodeID < 0 {
		return // one that was named on the command line
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.ids[Address(meta.Host, meta.Port)] = meta.NodeID
}

// Addresses are those of the brokers that were connected to.
func (ls *Links) Addresses() []string {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return slices.Sorted(maps.Keys(ls.ids))
}

// Silent are the addresses that have owed an answer for so long, and for how long.
func (ls *Links) Silent(least time.Duration) map[string]time.Duration {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	now, all := ls.clock.Now(), map[string]time.Duration{}
	for l := range ls.open {
		if !l.since.IsZero() && now.Sub(l.since) >= least {
			all[l.address] = max(all[l.address], now.Sub(l.since))
		}
	}
	return all
}

// SilentLongest is the address that has owed an answer for longest; empty: none does.
func (ls *Links) SilentLongest(least time.Duration) string {
	all := ls.Silent(least)
	if len(all) == 0 {
		return ""
	}
	return slices.MaxFunc(slices.Sorted(maps.Keys(all)), func(a, b string) int { return int(all[a] - all[b]) })
}

// Cut ends the connections to an address, and lets no new one be made for a while.
func (ls *Links) Cut(address string, rest time.Duration) {
	ls.mu.Lock()
	ls.aside[address] = ls.clock.Now().Add(rest)
	var ended []*watchedConn
	for l := range ls.open {
		if l.address == address {
			ended = append(ended, l)
		}
	}
	ls.mu.Unlock()
	for _, l := range ended {
		_ = l.Close() // the client learns of it by its read
	}
}

// use ends what cut has begun: the address answers again.
func (ls *Links) use(address string) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	delete(ls.aside, address)
}

// Name is an address with the broker's id, where it is known.
func (ls *Links) Name(address string) string {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if id, ok := ls.ids[address]; ok {
		return fmt.Sprintf("broker %d (%s)", id, address)
	}
	return address
}
