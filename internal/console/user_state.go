package console

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
	"holdfast/internal/serving/admin"
)

const (
	userStatesMax = 64
	// userIdleTimeout is how long a userState is kept after its last request.
	userIdleTimeout = 2 * time.Minute
	// requestsPerUser limits the page requests and streams in progress for one user and IP address.
	requestsPerUser = 64
	// streamsMax limits the open event streams of a console, because each stream can hold megabytes of records.
	// streamsPerUser keeps one user from taking all of them.
	streamsMax     = 32
	streamsPerUser = 12
	// clientID is the Kafka client id of the console, as seen in quotas and logs.
	clientID = "holdfast-console"
)

// userKey identifies a userState by principal, groups and IP address, the only properties of a client that ACLs
// depend on. A user whose groups change thus gets new connections and an empty cache.
type userKey struct {
	user admin.User
	from netip.Addr
}

// userState holds the Kafka clients and the cache that all browser tabs of one user at one IP address share.
type userState struct {
	dial   ops.Dialer
	cache  *cache
	cancel context.CancelFunc
	// The following fields are guarded by userPool.mu.
	clients  *userClients // clients is nil until the first call of useClients.
	requests int
	streams  int
	lastUsed time.Time
	idle     clock.Timer
}

func (s *userState) close() {
	s.idle.Stop()
	s.cancel()
	s.cache.clear()
	if s.clients != nil {
		s.clients.close()
	}
}

type userPool struct {
	ctx    context.Context
	clock  clock.Clock
	host   admin.Host
	log    *slog.Logger
	budget budget

	mu      sync.Mutex
	all     map[userKey]*userState
	streams int
}

var errBusy = &httpError{http.StatusTooManyRequests, "the console of this broker is busy: close some tabs, or use that of another broker"}

// acquire returns the userState for a user and IP address, creating it if needed. The caller must call release
// afterwards.
func (s *userPool) acquire(user admin.User, from netip.AddrPort) (*userState, error) {
	key := userKey{user, from.Addr()}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.ctx.Err(); err != nil {
		return nil, err
	}
	x := s.all[key]
	if x == nil {
		if !s.makeRoomLocked() {
			return nil, errBusy
		}
		dial := func(ctx context.Context, address string) (net.Conn, error) {
			return s.host.Dial(ctx, address, user, from)
		}
		ctx, cancel := context.WithCancel(s.ctx)
		x = &userState{dial: dial, cache: &cache{ctx: ctx, clock: s.clock, log: s.log, budget: &s.budget}, cancel: cancel}
		x.idle = s.clock.AfterFunc(userIdleTimeout, func() { s.expire(key) })
		s.all[key] = x
	}
	if x.requests >= requestsPerUser {
		return nil, errBusy
	}
	x.requests++
	return x, nil
}

// makeRoomLocked reports whether there is room for another userState. If the pool is full, it closes the state that
// has been idle longest, and returns false if none is idle.
func (s *userPool) makeRoomLocked() bool {
	if s.all == nil {
		s.all = map[userKey]*userState{}
	}
	if len(s.all) < userStatesMax {
		return true
	}
	var oldest *userState
	var at userKey
	for key, x := range s.all {
		if x.requests == 0 && (oldest == nil || x.lastUsed.Before(oldest.lastUsed)) {
			oldest, at = x, key
		}
	}
	if oldest == nil {
		return false
	}
	delete(s.all, at)
	go oldest.close()
	return true
}

func (s *userPool) release(x *userState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x.requests--
	x.lastUsed = s.clock.Now()
	if s.ctx.Err() == nil {
		x.idle.Reset(userIdleTimeout)
	}
}

// beginStream reserves room for one more event stream, and returns false if the console's or the user's limit is
// reached.
func (s *userPool) beginStream(x *userState) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.streams >= streamsMax || x.streams >= streamsPerUser {
		return false
	}
	s.streams++
	x.streams++
	return true
}

func (s *userPool) endStream(x *userState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.streams--
	x.streams--
}

func (s *userPool) expire(key userKey) {
	s.mu.Lock()
	x := s.all[key]
	unused := x != nil && x.requests == 0
	if unused {
		delete(s.all, key)
	}
	s.mu.Unlock()
	if unused {
		x.close()
	}
}

// close closes every userState. It must be called after s.ctx has been cancelled.
func (s *userPool) close() {
	s.mu.Lock()
	all := s.all
	s.all = nil
	s.mu.Unlock()
	for _, x := range all {
		x.close()
	}
}
