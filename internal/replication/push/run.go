package push

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// Flusher begins flush rounds; *datadir.Dir is the real one.
type Flusher interface {
	// Flush has a round begun.
	Flush()
	// FlushHere runs one on the caller's goroutine, unless one is under way: then it is as Flush.
	FlushHere()
}

// Options are what a broker's streams are made of. All are set.
type Options struct {
	Follower
	// Dial returns a proven connection on which a follower has agreed to take pushes.
	Dial    func(context.Context, kafka.BrokerID) (net.Conn, error)
	Flusher Flusher
	Clock   clock.Clock
	Log     *slog.Logger
}

// Streams are those of one broker: to its followers, and from its leaders. It is safe for concurrent use.
type Streams struct {
	o      Options
	ctx    context.Context
	cancel context.CancelFunc
	group  sync.WaitGroup
	taken  atomic.Int64

	mu struct {
		sync.Mutex
		to   map[kafka.BrokerID]*Sender
		from map[kafka.BrokerID]net.Conn
	}
}

// New makes them without a connection. Close ends them.
func New(o Options) *Streams {
	s := &Streams{o: o}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.mu.to, s.mu.from = map[kafka.BrokerID]*Sender{}, map[kafka.BrokerID]net.Conn{}
	return s
}

// Close ends the streams to followers, and waits for their goroutines. Those from leaders end with their connections.
func (s *Streams) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.group.Wait()
}

// Taken is how many bytes of records this broker has got by pushes.
func (s *Streams) Taken() int64 { return s.taken.Load() }

// To is the way to a follower that takes pushes.
func (s *Streams) To(follower kafka.BrokerID) partition.Pusher {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.to[follower] == nil {
		l := &outgoing{s: s, wanted: make(chan struct{}, 1), ready: make(chan struct{}, 1)}
		l.sender, l.alarm = NewSender(follower, l), s.o.Clock.AfterFunc(SweepEvery, l.Send)
		l.alarm.Stop()
		s.mu.to[follower] = l.sender
		if s.ctx.Err() == nil {
			s.group.Go(l.run)
		}
	}
	return s.mu.to[follower]
}

// outgoing drives a Sender: one goroutine writes, and another one reads and sweeps.
type outgoing struct {
	s             *Streams
	sender        *Sender
	wanted, ready chan struct{} // capacity 1: a stream; something to send
	alarm         clock.Timer
}

// Open implements Driver.
func (l *outgoing) Open() { clock.Signal(l.wanted) }

// Send implements Driver.
func (l *outgoing) Send() { clock.Signal(l.ready) }

// SendSoon implements Driver.
func (l *outgoing) SendSoon() { l.alarm.Reset(NewsWait) }

func (l *outgoing) run() {
	s, follower := l.s, l.sender.follower
	defer l.alarm.Stop()
	for {
		select {
		case <-l.wanted:
		case <-s.ctx.Done():
			return
		}
		nc, err := s.o.Dial(s.ctx, follower)
		if err == nil {
			err = l.serve(nc)
		}
		l.sender.Lost()
		s.o.Log.Debug("not pushing to a follower for a moment; it fetches", "broker", follower, "error", err)
		if !clock.Wait(s.ctx, s.o.Clock, RetryAfter, nil) {
			return
		}
		l.sender.Retry()
	}
}

// serve pushes until the stream ends, and says why it has.
func (l *outgoing) serve(nc net.Conn) error {
	defer context.AfterFunc(l.s.ctx, func() { _ = nc.Close() })()
	l.sender.Opened()
	ended := make(chan struct{})
	var unheard, unsent error
	go func() {
		defer close(ended)
		unheard = l.listen(nc)
		_ = nc.Close() // a write may wait
	}()
	var out []byte
	for unsent == nil {
		select {
		case <-l.ready:
		case <-ended:
			return unheard
		}
		l.alarm.Stop() // the news go with this
		if out = l.sender.Next(out); len(out) > 0 {
			_, unsent = nc.Write(out)
		}
	}
	_ = nc.Close()
	<-ended
	return errors.Join(unsent, unheard)
}

// listen hears reports. The deadline of its reads is the timer of the sweeps.
func (l *outgoing) listen(nc net.Conn) error {
	in, have := make([]byte, 128*reportSize), 0
	for {
		err := nc.SetReadDeadline(l.s.o.Clock.Now().Add(SweepEvery))
		for err == nil {
			var n int
			n, err = nc.Read(in[have:])
			have = copy(in, in[l.sender.Hear(in[:have+n]):have+n])
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		if err := l.sender.Sweep(); err != nil {
			return err
		}
	}
}

// Serve takes what a leader pushes, until the connection ends. That leader's earlier stream ends now: its machine may have
// vanished without a word.
func (s *Streams) Serve(leader kafka.BrokerID, nc net.Conn) {
	s.mu.Lock()
	earlier := s.mu.from[leader]
	s.mu.from[leader] = nc
	s.mu.Unlock()
	if earlier != nil {
		_ = earlier.Close()
	}
	l := &incoming{s: s, nc: nc, turn: make(chan struct{}, 1)}
	ready, over := make(chan struct{}, 1), make(chan struct{})
	l.receiver = NewReceiver(s.o.Follower, leader, func() { clock.Signal(ready) })
	var reporter sync.WaitGroup
	reporter.Go(func() {
		for {
			select {
			case <-ready:
				l.report()
			case <-over:
				return
			}
		}
	})
	err := l.listen()
	s.o.Log.Debug("a leader has stopped pushing", "broker", leader, "error", err)
	_ = nc.Close() // a write may wait
	close(over)
	reporter.Wait()
}

// incoming drives a Receiver: one goroutine reads, and another one reports what that has not flushed itself.
type incoming struct {
	s        *Streams
	nc       net.Conn
	receiver *Receiver
	turn     chan struct{} // capacity 1: to report
	out      []byte        // the turn's
}

// A stream's buffer grows when a read fills it: most of many leaders push little.
const (
	inFirst = 16 << 10
	inMost  = pieceHead + recordsMax
)

func (l *incoming) listen() error {
	in, have := make([]byte, inFirst), 0
	for {
		n, unread := l.nc.Read(in[have:])
		used, taken, err := l.receiver.Take(in[:have+n])
		rest := in[used : have+n]
		if have+n == len(in) && len(in) < inMost {
			in = make([]byte, min(4*len(in), inMost))
		}
		have = copy(in, rest)
		l.s.taken.Add(int64(taken))
		switch {
		case taken > 0 && have == 0:
			l.receiver.Hush()
			l.s.o.Flusher.FlushHere()
			l.report()
		case used > 0: // more is coming, or a refused piece was written in part
			l.s.o.Flusher.Flush()
		}
		if err = errors.Join(err, unread); err != nil {
			return err
		}
	}
}

func (l *incoming) report() {
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	if l.out = l.receiver.Next(l.out[:0]); len(l.out) == 0 {
		return
	}
	if _, err := l.nc.Write(l.out); err != nil {
		_ = l.nc.Close() // the next read says so
	}
}
