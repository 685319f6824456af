package console

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

const (
	seatsMax = 64
	// seatIdle is how long a seat stays after its last request.
	seatIdle = 2 * time.Minute
	// requestsPerSeat bounds the pages and streams that are under way for one seat.
	requestsPerSeat = 64
	// A stream has a client of its own, with megabytes of records. Nobody takes all of them.
	streamsMax     = 32
	streamsPerSeat = 12
	// clientID is what the console is called in quotas and logs.
	clientID = "holdfast-console"
)

// seatKey is all that access rules go by.
type seatKey struct {
	user kafka.Principal
	from netip.Addr
}

// seat is what all tabs of one user at one address share.
type seat struct {
	app, surveyor *ops.Conn
	cache         *cache
	notices       notices
	cancel        context.CancelFunc
	// Guarded by seats.mu.
	busy    int
	streams int
	left    time.Time
	idle    clock.Timer
}

func (s *seat) close() {
	s.idle.Stop()
	s.cancel()
	s.cache.forget()
	s.app.Client.Close()
	s.surveyor.Client.Close()
}

type seats struct {
	ctx    context.Context
	clock  clock.Clock
	host   admin.Host
	log    *slog.Logger
	budget budget

	mu      sync.Mutex
	all     map[seatKey]*seat
	streams int
}

var errBusy = &refusal{http.StatusTooManyRequests, "the console of this broker is busy: close some tabs, or use that of another broker"}

// take returns the seat of a user, who has to leave it. seed is the address of this broker.
func (s *seats) take(user kafka.Principal, from netip.AddrPort, seed string) (*seat, error) {
	key := seatKey{user, from.Addr()}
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
		app, err := ops.Through(dial, seed, clientID, s.clock,
			kgo.BrokerMaxReadBytes(answerBytesMax), kgo.FetchMaxBytes(answerBytesMax/2))
		if err != nil {
			return nil, err
		}
		surveyor, err := ops.Through(dial, seed, clientID, s.clock)
		if err != nil {
			app.Client.Close()
			return nil, err
		}
		ctx, cancel := context.WithCancel(s.ctx)
		x = &seat{app: app, surveyor: surveyor, cache: &cache{ctx: ctx, clock: s.clock, log: s.log, budget: &s.budget}, cancel: cancel}
		x.idle = s.clock.AfterFunc(seatIdle, func() { s.expire(key) })
		s.all[key] = x
	}
	if x.busy >= requestsPerSeat {
		return nil, errBusy
	}
	x.busy++
	return x, nil
}

// makeRoomLocked closes the seat that has been left longest if all are taken.
func (s *seats) makeRoomLocked() bool {
	if s.all == nil {
		s.all = map[seatKey]*seat{}
	}
	if len(s.all) < seatsMax {
		return true
	}
	var oldest *seat
	var at seatKey
	for key, x := range s.all {
		if x.busy == 0 && (oldest == nil || x.left.Before(oldest.left)) {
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

func (s *seats) leave(x *seat) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x.busy--
	x.left = s.clock.Now()
	if s.ctx.Err() == nil {
		x.idle.Reset(seatIdle)
	}
}

// beginStream reports whether there is room for one more.
func (s *seats) beginStream(x *seat) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.streams >= streamsMax || x.streams >= streamsPerSeat {
		return false
	}
	s.streams++
	x.streams++
	return true
}

func (s *seats) endStream(x *seat) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.streams--
	x.streams--
}

func (s *seats) expire(key seatKey) {
	s.mu.Lock()
	x := s.all[key]
	unused := x != nil && x.busy == 0
	if unused {
		delete(s.all, key)
	}
	s.mu.Unlock()
	if unused {
		x.close()
	}
}

// close is called when ctx has ended.
func (s *seats) close() {
	s.mu.Lock()
	all := s.all
	s.all = nil
	s.mu.Unlock()
	for _, x := range all {
		x.close()
	}
}
