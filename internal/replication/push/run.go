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
	"holdfast/internal/security/auth/seal"
)

// Flusher makes appended records durable. *datadir.Dir implements it.
type Flusher interface {
	// Flush starts a flush in the background.
	Flush()
	// FlushHere flushes on the caller's goroutine. If a flush is already running, it behaves like Flush.
	FlushHere()
}

// Options holds the dependencies of Streams. All fields are required.
type Options struct {
	Follower
	// Dial returns an authenticated connection on which the follower has agreed to receive pushed batches.
	Dial    func(context.Context, kafka.BrokerID) (net.Conn, error)
	Flusher Flusher
	Clock   clock.Clock
	Log     *slog.Logger
}

// Streams manages one broker's push streams, both to its followers and from its leaders. It is safe for concurrent
// use.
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

// New returns a Streams without any connection. The caller must call Close.
func New(o Options) *Streams {
	s := &Streams{o: o}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.mu.to, s.mu.from = map[kafka.BrokerID]*Sender{}, map[kafka.BrokerID]net.Conn{}
	return s
}

// Close closes the streams to followers and waits for their goroutines. Streams from leaders end when their
// connections close.
func (s *Streams) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.group.Wait()
}

// Taken returns the total bytes of records that this broker has accepted through pushes.
func (s *Streams) Taken() int64 { return s.taken.Load() }

// To returns the Pusher for a follower that supports pushes, and creates it on first use.
func (s *Streams) To(follower kafka.BrokerID) partition.Pusher {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.to[follower] == nil {
		l := &outgoing{s: s, wanted: make(chan struct{}, 1), ready: make(chan struct{}, 1), turn: make(chan struct{}, 1)}
		l.sender, l.alarm = NewSender(follower, l), s.o.Clock.AfterFunc(SweepEvery, l.Send)
		l.alarm.Stop()
		s.mu.to[follower] = l.sender
		if s.ctx.Err() == nil {
			s.group.Go(l.run)
		}
	}
	return s.mu.to[follower]
}

// outgoing connects a Sender to the network. One goroutine writes frames, and another reads reports and calls
// Sweep. SendHere writes frames on its caller's goroutine.
type outgoing struct {
	s      *Streams
	sender *Sender
	// wanted signals that a stream should be opened, and ready that there is data to send. Both have capacity 1.
	wanted, ready chan struct{}
	alarm         clock.Timer

	turn   chan struct{} // turn is a semaphore of capacity 1 that serializes writing, and guards the fields below.
	nc     net.Conn      // nc is nil while no stream is open.
	out    []byte        // out is the last result of Sender.Next.
	unsent seal.Unsent   // unsent is what SendHere has left of `out`.
}

// Open implements Driver.
func (l *outgoing) Open() { clock.Signal(l.wanted) }

// Send implements Driver.
func (l *outgoing) Send() { clock.Signal(l.ready) }

// SendSoon implements Driver.
func (l *outgoing) SendSoon() { l.alarm.Reset(HighWatermarkDelay) }

// SendHere implements Driver. It leaves to the writing goroutine what it cannot write without waiting.
func (l *outgoing) SendHere() {
	if !l.tryWrite() {
		l.Send()
	}
}

// tryWrite reports whether it has written all queued frames.
func (l *outgoing) tryWrite() bool {
	select {
	case l.turn <- struct{}{}:
	default:
		return false
	}
	defer func() { <-l.turn }()
	if l.nc == nil || !l.unsent.IsEmpty() {
		return false
	}
	if l.takeFrames() {
		l.unsent = seal.TryWrite(l.nc, l.out)
	}
	return l.unsent.IsEmpty()
}

// write sends what tryWrite has left, and then the queued frames.
func (l *outgoing) write() error {
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	if err := l.unsent.Write(); err != nil {
		return err
	}
	l.unsent = seal.Unsent{}
	if !l.takeFrames() {
		return nil
	}
	_, err := l.nc.Write(l.out)
	if err != nil {
		l.nc = nil // A frame may be cut off, so tryWrite must not add another.
	}
	return err
}

// takeFrames moves the queued frames to l.out, and reports whether there are any.
func (l *outgoing) takeFrames() bool {
	l.alarm.Stop() // The frames include the pending high watermarks.
	l.out = l.sender.Next(l.out)
	return len(l.out) > 0
}

// use sets the connection, and drops what was left for the previous one.
func (l *outgoing) use(nc net.Conn) {
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	l.nc, l.out, l.unsent = nc, nil, seal.Unsent{}
}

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

// serve pushes batches over the connection until the stream ends, and returns the cause.
func (l *outgoing) serve(nc net.Conn) error {
	defer context.AfterFunc(l.s.ctx, func() { _ = nc.Close() })()
	l.use(nc)
	defer l.use(nil)
	l.sender.Opened()
	ended := make(chan struct{})
	var readErr, writeErr error
	go func() {
		defer close(ended)
		readErr = l.readReports(nc)
		_ = nc.Close() // Closing unblocks a pending write.
	}()
	for writeErr == nil {
		select {
		case <-l.ready:
		case <-ended:
			return readErr
		}
		writeErr = l.write()
	}
	_ = nc.Close()
	<-ended
	return errors.Join(writeErr, readErr)
}

// readReports reads the follower's progress reports until the stream fails. The read deadline also serves as the
// timer for Sweep.
func (l *outgoing) readReports(nc net.Conn) error {
	in, have := make([]byte, 128*reportSize), 0
	for {
		err := nc.SetReadDeadline(l.s.o.Clock.Now().Add(SweepEvery))
		for err == nil {
			var n int
			n, err = nc.Read(in[have:])
			have = copy(in, in[l.sender.HandleReports(in[:have+n]):have+n])
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		if err := l.sender.Sweep(); err != nil {
			return err
		}
	}
}

// Serve receives the batches that a leader pushes until the connection ends. It first closes any earlier stream
// from that leader, whose machine may have died without closing the connection.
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
	err := l.readPieces()
	s.o.Log.Debug("a leader has stopped pushing", "broker", leader, "error", err)
	_ = nc.Close() // Closing unblocks a pending write.
	close(over)
	reporter.Wait()
}

// incoming connects a Receiver to the network. One goroutine reads frames, and another reports the progress of
// flushes that the reader did not run itself.
type incoming struct {
	s        *Streams
	nc       net.Conn
	receiver *Receiver
	turn     chan struct{} // turn is a semaphore of capacity 1 that serializes sending reports.
	out      []byte        // out is guarded by `turn`.
}

// A stream's read buffer starts small and grows when a read fills it, because a broker may have many leaders that
// each push little.
const (
	readBufferMin = 16 << 10
	readBufferMax = pieceHead + recordsMax
)

func (l *incoming) readPieces() error {
	in, have := make([]byte, readBufferMin), 0
	for {
		n, unread := l.nc.Read(in[have:])
		used, taken, err := l.receiver.Take(in[:have+n])
		rest := in[used : have+n]
		if have+n == len(in) && len(in) < readBufferMax {
			in = make([]byte, min(4*len(in), readBufferMax))
		}
		have = copy(in, rest)
		l.s.taken.Add(int64(taken))
		switch {
		case taken > 0 && have == 0:
			l.receiver.SuppressWakeups()
			l.s.o.Flusher.FlushHere()
			l.report()
		case used > 0: // Flush in the background, because more data is coming or a rejected piece was partly written.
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
		_ = l.nc.Close() // The next read reports the failure.
	}
}
