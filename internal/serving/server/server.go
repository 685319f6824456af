package server

import (
	"container/list"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/api"
)

// Handler begins requests; *api.API is the real one.
type Handler interface {
	// Begin runs in request order on a connection and must not wait. Exactly one
	// of the results is set.
	Begin(*api.Request) (*api.Reply, api.Pending)
	// Limits tells the largest frame of the API with this key that may come on this
	// connection, and the memory that decoding may take per byte of it.
	Limits(c *api.Conn, key kafka.APIKey) (frameMax, decodeFactor int)
	// Order tells which earlier requests of the connection one with this key waits for.
	Order(c *api.Conn, key kafka.APIKey) api.Order
}

// Limits bound what strangers can cost. All but BrokerReserve are positive.
type Limits struct {
	Connections      int           // open at once, all listeners
	ConnectionsPerIP int           // open at once from one address
	BrokerReserve    int           // more, of each, that have yet to prove to be brokers' or operators'; 0: none
	Parked           int           // requests of one connection without a reply yet
	Waiting          int           // bytes of one client's requests that wait for long: it is not read meanwhile
	FrameBytes       int           // the largest frame of any API
	ClientMemory     int64         // bytes of client frames and their decoding, all connections
	BrokerMemory     int64         // the same for the connections of other brokers, never taken by clients
	ReplyMemory      int64         // bytes of clients' replies that are ready and have not left, all connections
	ResponseMemory   int64         // bytes of the requests that reserve their responses, and of those responses
	Proof            time.Duration // from accept to the proof of a broker, where clients have no connections left
	Handshake        time.Duration // that a client may take for its part of a TLS handshake
	Handshakes       int           // that wait for their clients for more than a second
	Frame            time.Duration // for a frame that comes more slowly than FrameRate
	FrameRate        int           // bytes a second at which a frame may take any time
	Idle             time.Duration // without any frame
	Write            time.Duration // a reply that makes no progress
}

// DefaultLimits are the limits of a broker that was told nothing else.
func DefaultLimits() Limits {
	return Limits{
		Connections:      10_000,
		ConnectionsPerIP: 10_000,
		Parked:           256,
		Waiting:          8 << 20,
		FrameBytes:       100 << 20,
		ClientMemory:     256 << 20,
		BrokerMemory:     64 << 20,
		ReplyMemory:      128 << 20,
		ResponseMemory:   1 << 30,
		Proof:            10 * time.Second,
		Handshake:        10 * time.Second,
		Handshakes:       2_000,
		Frame:            30 * time.Second,
		FrameRate:        1 << 10,
		Idle:             10 * time.Minute,
		Write:            30 * time.Second,
	}
}

// Listener is one named door.
type Listener struct {
	Name     string // listener name, as in "PLAINTEXT"
	Listener net.Listener
	// TLS is what clients are encrypted with, asked for each connection. Nil: they speak
	// in the clear.
	TLS func() *tls.Config
	// User is who a client is by the certificate that it has shown. It is set where TLS asks
	// for one.
	User  func(*x509.Certificate) (kafka.Principal, error)
	Login bool // clients have to log in before they may ask for anything
	// guest is who speaks on the one connection of a listener that ServeConsoleUser has made up.
	guest api.ConsoleUser
}

// Options are what a server is made of. All fields but Connections are set.
type Options struct {
	Handler Handler
	Clock   clock.Clock
	Limits  Limits
	Log     *slog.Logger
	// Connections tells how many connections may be open now, in all and from the given
	// address, where a running broker can be told otherwise; nil: as in Limits. It
	// never waits.
	Connections func(ip string) (open, perIP int)
	// ResponseBytes is api.Door.ResponseBytes; nil: no response is reserved. It never waits.
	ResponseBytes func(c *api.Conn, head []byte, size int) int64
	// Members is how many brokers the cluster has, with which the reserve grows; nil: it does not. It never waits.
	Members func() int
	// Admits reports whether another connection may come from an address now, and counts it;
	// nil: always. It never waits.
	Admits func(ip string) bool
	// Appended is a count that grows while records are written; nil: readers of history never give way.
	Appended func() int64
	// Accepted counts connections, and so gives each its number; nil: they have none.
	Accepted *atomic.Uint64
	// Latencies counts how long requests take. It may be nil.
	Latencies *Latencies
}

func (o *Options) connections(ip string) (open, perIP int) {
	if o.Connections == nil {
		return o.Limits.Connections, o.Limits.ConnectionsPerIP
	}
	return o.Connections(ip)
}

// Stats counts what the server saw since it started.
type Stats struct {
	Accepted, Refused, Open atomic.Int64
	ClosedIdle, ClosedSlow  atomic.Int64
	BadFrames               atomic.Int64
	// Handshakes are those of TLS that clients have finished.
	Handshakes, HandshakesFailed atomic.Int64
	BytesIn, BytesOut            atomic.Int64
}

// pool is memory for requests.
type pool struct {
	*semaphore.Weighted
	size int64
}

func newPool(size int64) pool { return pool{semaphore.NewWeighted(size), size} }

// Server accepts connections on any number of listeners.
type Server struct {
	o      Options
	ticks  clock.Ticks
	memory pool // of clients
	// brokers is the memory for what other brokers say: acknowledgements wait for
	// it, so nothing that waits for acknowledgements may hold it.
	brokers   pool
	strangers pool // of clients that have not logged in
	responses *responseMemory
	unread    unread
	stats     Stats
	closings  closeLog
	ctx       context.Context
	cancel    context.CancelFunc
	group     sync.WaitGroup
	frames    framePool
	// handshakes are those of TLS under way.
	handshakes     *handshakes
	decryptBuffers decryptBuffers
	waiting        atomic.Int64 // bytes of clients' memory that requests wait for
	pressed        int          // the watch's own: how often in a row it saw some

	mu struct {
		sync.Mutex
		stopping  bool
		listeners []net.Listener
		conns     map[*conn]struct{}
		// unproven are those of them that may have to make room, and some that have proven
		// themselves since, the oldest first.
		unproven list.List
		perIP    map[string]int
		reserve  reserve
	}
}

// New makes a server that listens nowhere yet.
func New(o Options) *Server {
	s := &Server{o: o, ticks: clock.NewTicks(o.Clock), memory: newPool(o.Limits.ClientMemory), brokers: newPool(o.Limits.BrokerMemory),
		strangers: newPool(preAuthMemory), handshakes: newHandshakes(), decryptBuffers: newDecryptBuffers()}
	s.closings.since = s.ticks.Now()
	s.responses = newResponseMemory(o.Limits.ResponseMemory)
	s.unread.max = o.Limits.ReplyMemory
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.mu.conns = make(map[*conn]struct{})
	s.mu.perIP = make(map[string]int)
	s.mu.reserve = newReserve()
	s.group.Go(s.watch)
	return s
}

// Stats returns the server's counters.
func (s *Server) Stats() *Stats { return &s.stats }

// Serve accepts connections from l until Stop. It returns at once.
func (s *Server) Serve(l Listener) {
	s.mu.Lock()
	s.mu.listeners = append(s.mu.listeners, l.Listener)
	s.mu.Unlock()
	s.group.Go(func() { s.accept(l) })
}

// acceptPause is how long accepting rests after an error such as a lack of
// descriptors.
const acceptPause = 50 * time.Millisecond

func (s *Server) accept(l Listener) {
	for {
		nc, err := l.Listener.Accept()
		if err != nil {
			if s.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			s.o.Log.Warn("accept failed; pausing", "listener", l.Name, "error", err)
			s.o.Clock.Sleep(acceptPause)
			continue
		}
		if c := s.admit(nc, &l); c != nil {
			s.group.Go(c.serve)
		}
	}
}

// admit registers a connection, or closes it when there are too many.
func (s *Server) admit(nc net.Conn, listener *Listener) *conn {
	ip := nc.RemoteAddr().String()
	if host, _, err := net.SplitHostPort(ip); err == nil {
		ip = host
	}
	c := newConn(s, nc, listener)
	c.ip = ip
	open, perIP := s.o.connections(ip)
	many := s.o.Admits != nil && !s.o.Admits(ip)
	s.mu.Lock()
	refused := ""
	var dismissed *conn
	switch {
	case s.mu.stopping:
	case s.mu.perIP[ip] >= perIP:
		dismissed = s.dismissLocked(ip)
	case len(s.mu.conns) >= open:
		dismissed = s.dismissLocked("")
	}
	full, fullForIP := len(s.mu.conns) >= open, s.mu.perIP[ip] >= perIP
	if dismissed != nil { // its place is for a client, whoever sits in the reserve
		full, fullForIP = len(s.mu.conns)-s.mu.reserve.accepted.all >= open, s.mu.perIP[ip]-s.mu.reserve.accepted.perIP[ip] >= perIP
	}
	switch {
	case s.mu.stopping:
		refused = "stopping"
	case full && min(len(s.mu.conns)-open, s.mu.reserve.unproven.all) >= s.reserveSize():
		refused = fmt.Sprintf("max.connections is %d", open)
	case fullForIP && min(s.mu.perIP[ip]-perIP, s.mu.reserve.unproven.perIP[ip]) >= s.reserveSize():
		refused = fmt.Sprintf("max.connections.per.ip is %d for this address", perIP)
	default:
		c.reserved = full || fullForIP || many
		if c.reserved {
			s.mu.reserve.add(c)
		}
		s.mu.conns[c] = struct{}{}
		if !c.reserved {
			c.place = s.mu.unproven.PushBack(c)
		}
		s.mu.perIP[ip]++
	}
	s.mu.Unlock()
	if dismissed != nil {
		s.stats.ClosedIdle.Add(1)
		dismissed.closeFor(slog.LevelInfo, "it never sent anything or has not logged in, and others need its place")
	}
	if refused != "" {
		s.stats.Refused.Add(1)
		c.refuse(refused)
		vnet.ResetOnClose(nc)
		_ = nc.Close()
		return nil
	}
	s.stats.Accepted.Add(1)
	s.stats.Open.Add(1)
	return c
}

func (s *Server) forget(c *conn) {
	s.mu.Lock()
	s.forgetLocked(c)
	s.mu.Unlock()
	s.stats.Open.Add(-1)
}

func (s *Server) forgetLocked(c *conn) {
	if _, there := s.mu.conns[c]; !there {
		return // it had to make room
	}
	delete(s.mu.conns, c)
	if c.reserved {
		s.mu.reserve.remove(c)
	}
	if c.place != nil {
		s.mu.unproven.Remove(c.place)
	}
	if s.mu.perIP[c.ip]--; s.mu.perIP[c.ip] == 0 {
		delete(s.mu.perIP, c.ip)
	}
}

// watchEvery is the resolution of all connection time-outs.
const watchEvery = time.Second

// watch closes connections that are idle or slow. Looking at an atomic word per
// connection and second is cheaper than a timer per request.
func (s *Server) watch() {
	t := s.o.Clock.NewTimer(watchEvery)
	defer t.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-t.C():
		}
		t.Reset(clock.ToNext(s.o.Clock, watchEvery))
		now, all := s.ticks.Now(), s.connections()
		for _, c := range all {
			c.expire(now)
		}
		s.handshakes.trim(now, s.o.Limits.Handshakes)
		s.makeRoom(now, all)
		s.shed()
		s.responses.small.closeSlowHolders(now)
		s.responses.large.closeSlowHolders(now)
		s.closings.logSummary(s.o.Log, now, closeLogWindow)
	}
}

func (s *Server) connections() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]*conn, 0, len(s.mu.conns))
	for c := range s.mu.conns {
		all = append(all, c)
	}
	return all
}

// CloseClients ends every connection but those of brokers. The caller tells the log why.
func (s *Server) CloseClients() {
	for _, c := range s.connections() {
		if !c.isBroker() {
			c.said.Store(true)
			c.close()
		}
	}
}

// Stop closes the listeners, lets begun requests finish until ctx ends, then
// closes every connection and waits for their goroutines.
func (s *Server) Stop(ctx context.Context) {
	s.mu.Lock()
	s.mu.stopping = true
	listeners := s.mu.listeners
	s.mu.Unlock()
	for _, l := range listeners {
		_ = l.Close()
	}
	open := s.connections()
	if len(open) > 0 {
		s.o.Log.Info("closing all connections: the broker stops", "connections", len(open))
	}
	for _, c := range open {
		c.stopReading()
	}
	s.awaitDrained(ctx)
	s.cancel()
	for _, c := range s.connections() {
		c.close()
		c.stopLinger()
	}
	s.group.Wait()
	s.closings.logSummary(s.o.Log, s.ticks.Now(), 0)
}

func (s *Server) awaitDrained(ctx context.Context) {
	for {
		busy := false
		for _, c := range s.connections() {
			busy = busy || c.busy()
		}
		if !busy {
			return
		}
		if !clock.Wait(ctx, s.o.Clock, 5*time.Millisecond, nil) {
			return
		}
	}
}

// noDelay asks TCP not to hold small replies back.
func noDelay(nc net.Conn) {
	if t, ok := nc.(*net.TCPConn); ok {
		_ = t.SetNoDelay(true)
	}
}
