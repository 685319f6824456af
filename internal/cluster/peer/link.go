package peer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/auth/seal"
)

const (
	// queueMax is how many requests wait to be sent on one link.
	queueMax = 256
	// waitingMax is how many requests of one connection are unanswered.
	waitingMax = 1024
	// frameMax bounds a frame in both directions, in bytes.
	frameMax = 100 << 20
	// answerMax bounds an answer: a batch may fill a frame, and what stands around it
	// grows with the partitions of a fetch session.
	answerMax = frameMax + 32<<20
	// firstLookupWait is how long an attempt to connect waits for a name that the DNS has never answered. A later
	// attempt gets a later answer.
	firstLookupWait = time.Second
	// dialMax bounds an attempt to connect to one IP address, proofMax the proof after it.
	dialMax  = time.Second
	proofMax = 3 * time.Second
	// writeMax bounds a write that makes no progress.
	writeMax = 10 * time.Second
	// After a failed attempt the next one waits, doubling from backoffMin to
	// backoffMax.
	backoffMin = 20 * time.Millisecond
	backoffMax = 250 * time.Millisecond
	// searchEvery is at which of its failures a link looks elsewhere, after as many in a row
	// at first: somebody else may be there, and is disturbed by it.
	searchEvery = 8
	// batchMax is how many requests are written with one system call.
	batchMax = 32
)

// keepAlive ends a connection on which only the other side owes something, when its machine
// has vanished, or has started again.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 5}

// promptMax is how long an answer may take on a connection while the broker is in reach on
// another one, 0 where answers may be parked for long.
func promptMax(p Purpose) time.Duration {
	switch p {
	case Raft, Control, Heartbeat:
		return time.Second
	case Data, Marker, Verification, Overdue, Queue, QueueOverdue:
		return 2 * time.Second
	}
	return 0
}

// silenceMax is how long after a request, and after its deadline, a connection may
// say nothing at all: longer than the other side ever takes to answer.
func silenceMax(p Purpose) time.Duration {
	switch p {
	case Command, LargeCommand:
		return 35 * time.Second
	case Pull:
		return 15 * time.Second
	}
	return 3 * time.Second
}

// link is the way to a broker for one purpose: at most one connection at a time,
// and what waits to be sent. Its goroutine owns everything without a guard.
type link struct {
	p       *Peers
	key     linkKey
	queue   chan *exchange
	started atomic.Bool
	current atomic.Pointer[connection] // for Close
	// ready is the connection that requests go out on, nil while there is none. Who has
	// the turn writes to it.
	ready atomic.Pointer[connection]
	turn  chan struct{}
	// heard, of capacity 1, ends a pause: the broker has connected to us.
	heard chan struct{}
	// reached is when the broker was last known to be in reach, on any new connection.
	reached atomic.Pointer[time.Time]

	failures int // attempts in a row that failed
}

func newLink(p *Peers, k linkKey) *link {
	return &link{p: p, key: k, queue: make(chan *exchange, queueMax), heard: make(chan struct{}, 1), turn: make(chan struct{}, 1)}
}

// run connects when there is something to send, and again after a loss.
func (l *link) run(ctx context.Context) {
	defer l.failQueue(ErrClosed)
	var c *connection
	for ctx.Err() == nil {
		var first *exchange
		if c == nil {
			select {
			case <-ctx.Done():
				return
			case first = <-l.queue:
			}
			if first.dead.Load() {
				continue
			}
			var err error
			if c, err = l.connect(l.failures < searchEvery || l.failures%searchEvery == 0); err != nil {
				l.p.troubled(l.key.broker)
				first.answer(nil, err)
				l.failQueue(err)
				l.pauseAfterFailure(ctx)
				continue
			}
		}
		l.failures = 0
		l.serve(ctx, c, first)
		c = l.afterLoss(ctx, c)
	}
	if c != nil {
		c.fail(ErrClosed)
	}
}

// end ends the connection that is open, or being proven.
func (l *link) end() {
	if c := l.current.Load(); c != nil {
		c.fail(ErrClosed)
	}
}

// failQueue answers what waits to be sent.
func (l *link) failQueue(err error) {
	for {
		select {
		case e := <-l.queue:
			e.answer(nil, err)
		default:
			return
		}
	}
}

// pauseAfterFailure waits before the next attempt, longer after each that failed,
// and no longer once the broker is heard of.
func (l *link) pauseAfterFailure(ctx context.Context) {
	d := min(backoffMax, backoffMin<<min(l.failures, 10))
	l.failures++
	// Half of it by chance: brokers that lost the same one do not come back together.
	l.pause(ctx, d/2+time.Duration(l.p.o.Env.Rand.Uint64()%uint64(d/2)))
}

func (l *link) pause(ctx context.Context, d time.Duration) {
	t := l.p.o.Env.Clock.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C():
	case <-l.heard:
		l.failures = 0
	case <-ctx.Done():
	}
}

// connect makes a connection to where the broker is known to be. When it is not there, and
// search is set, it is looked for at every other address that anybody has named.
func (l *link) connect(search bool) (*connection, error) {
	broker := l.key.broker
	if broker == l.p.o.Self().Broker {
		return nil, &UnreachableError{Broker: broker, Cause: ErrSelf}
	}
	at := l.key.address
	if broker != kafka.NoBroker {
		at = l.p.Address(broker)
	}
	out := &UnreachableError{Broker: broker, Address: at, Cause: ErrUnknown}
	var failed []error
	if at != "" {
		c, err := l.open(at, false)
		if err == nil {
			l.p.read(c)
			return c, nil
		}
		// Nobody at a guessed address says nothing about the broker.
		out.Refused, failed = vnet.IsRefused(err), []error{err}
	}
	if search && broker != kafka.NoBroker {
		for _, guess := range l.p.guesses(broker, l.failures%searchEvery+l.failures/searchEvery) {
			if len(l.heard) > 0 {
				break // it has connected: it is where it was, or has told more
			}
			c, err := l.open(guess, true)
			if err == nil {
				l.p.read(c)
				return c, nil
			}
			failed = append(failed, fmt.Errorf("%s: %w", guess, err))
		}
	}
	if len(failed) > 0 {
		out.Cause = errors.Join(failed...)
	}
	return nil, out
}

// open makes a connection and proves both ends of it.
func (l *link) open(address string, guessed bool) (*connection, error) {
	p := l.p
	c, err := l.dialProven(p.ctx, address)
	if _, isOpened := errors.AsType[proofError](err); isOpened {
		p.unlearn(l.key.broker, address, err)
		refused, ok := errors.AsType[*auth.RefusedError](err)
		if ok && refused.Founding.Number() > p.o.Self().Founding.Number() && p.o.LeftBehind != nil {
			p.o.LeftBehind(address, refused)
		}
	}
	if err != nil {
		return nil, err
	}
	p.Heard(c.other.Broker)
	if p.o.Met != nil {
		p.o.Met(c.other.Broker)
	}
	if p.learn(c.other.Broker, address, guessed) {
		p.o.Log.Info("connected to a broker", "broker", c.other.Broker, "address", address, "sealed", c.stream != c.nc,
			"encryption", seal.Encryption(c.stream))
	}
	return c, nil
}

// serve sends what comes until the connection ends.
func (l *link) serve(ctx context.Context, c *connection, first *exchange) {
	l.ready.Store(c)
	defer l.ready.Store(nil)
	var batch [batchMax]*exchange
	for {
		next := first
		first = nil
		if next == nil {
			select {
			case <-ctx.Done():
				c.fail(ErrClosed)
				return
			case <-c.gone:
				return
			case <-c.silent:
				if c.isSilent() {
					c.fail(errSilent)
				}
				continue
			case next = <-l.queue:
			}
		}
		list := append(batch[:0], next)
		for more := true; more && len(list) < batchMax; {
			select {
			case e := <-l.queue:
				list = append(list, e)
			default:
				more = false
			}
		}
		if c.isOutdated() {
			c.fail(errOutdated)
			l.requeue(list)
			return
		}
		l.turn <- struct{}{}
		c.send(list)
		<-l.turn
	}
}

// sendHere writes a request on the caller's goroutine, where nobody else writes or waits
// to. It is false where the link's own goroutine has to.
func (l *link) sendHere(e *exchange) bool {
	c := l.ready.Load()
	if c == nil || len(l.queue) > 0 {
		return false
	}
	select {
	case l.turn <- struct{}{}:
	default:
		return false
	}
	defer func() { <-l.turn }()
	if c.failure() != nil || c.isOutdated() {
		return false
	}
	one := [1]*exchange{e}
	c.send(one[:])
	return true
}

// requeue puts exchanges back that were not sent; what finds no room fails.
func (l *link) requeue(list []*exchange) {
	for _, e := range list {
		select {
		case l.queue <- e:
		default:
			e.answer(nil, ErrBusy)
		}
	}
}

// A lost broker is looked for a few times at once: a process that dies may close
// its connections a moment before its listener, and on a busy machine that moment is
// long. The pause doubles after each look: a quarter of a second in all.
const (
	looks     = 8
	lookPause = 2 * time.Millisecond
)

// afterLoss looks whether the broker can be reached again, reports what it saw and
// returns the new connection, nil when there is none.
func (l *link) afterLoss(ctx context.Context, old *connection) (next *connection) {
	l.current.Store(nil)
	err := old.failure()
	if ctx.Err() != nil || errors.Is(err, errOutdated) {
		return nil
	}
	l.p.noteEnd(old)
	l.p.troubled(old.other.Broker)
	refused := false
	for n := range looks {
		c, err := l.connect(false)
		if err == nil {
			next = c
			break
		}
		if refusedBy(err) || ctx.Err() != nil {
			refused = refusedBy(err) && l.p.showsDeath(old.other.Broker, err)
			break
		}
		if n == looks-1 || !isEnd(err) {
			break
		}
		l.pause(ctx, lookPause<<n)
	}
	level := slog.LevelDebug
	if next == nil && l.p.noteGone(old.other.Broker) {
		level = slog.LevelInfo // the first of its links says it
	}
	if errors.Is(err, auth.ErrAltered) {
		level = slog.LevelWarn
	}
	l.p.o.Log.Log(ctx, level, "connection to a broker ended", "broker", old.other.Broker, "purpose", l.key.purpose.String(), "error", err,
		"reconnected", next != nil, "refused", refused)
	if l.p.o.Lost != nil {
		l.p.o.Lost(Loss{Broker: old.other.Broker, Epoch: kafka.BrokerEpoch(old.epoch.Load()), Refused: refused, Err: err})
	}
	return next
}
