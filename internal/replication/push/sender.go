package push

import (
	"errors"
	"slices"
	"sync"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
)

const (
	// SweepEvery is how often the driver of an open push stream calls Sender.Sweep to detect idle partitions and a
	// silent follower.
	SweepEvery = 500 * time.Millisecond
	// idleSweepsMax is the number of sweeps without a write after which a partition is no longer pushed.
	idleSweepsMax = int(partition.PushWithin / SweepEvery)
	// HighWatermarkDelay is how long a new high watermark waits to be sent together with records before it is sent
	// alone.
	HighWatermarkDelay = 5 * time.Millisecond
	// RetryAfter is the delay before a failed push stream is opened again.
	RetryAfter = time.Second
	// queuedMax is the maximum number of bytes queued for one follower. The driver may be writing up to the same
	// amount in addition.
	queuedMax = 1 << 20
)

// ErrSilent means that a follower has not acknowledged pushed batches in time, because the stream is broken or its
// disk is slow.
var ErrSilent = errors.New("the follower has not reported what was pushed to it")

// Driver does the network I/O for a Sender. Its methods must not block.
type Driver interface {
	// Open asks the driver to open a stream, and then to call Sender.Opened or Sender.Lost.
	Open()
	// Send asks the driver to call Sender.Next now. SendSoon asks for the call within HighWatermarkDelay.
	Send()
	SendSoon()
	// SendHere is like Send, but the driver may call Next on the caller's goroutine. The caller holds no lock.
	SendHere()
}

// state is the connection state of a push stream on the leader's side.
type state uint8

const (
	closed state = iota
	opening
	open
)

// Sender is the leader's end of the push stream to one follower. It is reused across reconnections, and implements
// partition.Pusher.
type Sender struct {
	follower kafka.BrokerID
	driver   Driver

	mu struct {
		sync.Mutex
		state  state
		queued []byte
		last   *slot // last is the partition of the last frame in `queued`. That frame starts at byte lastAt.
		lastAt int
		slots  map[kafka.TopicIDPartition]*slot
		order  []*slot // order holds the same slots as the map, oldest first.
		news   []*slot // news lists the slots whose high watermark may not have been sent yet.
		// isAwaited is true from a push until the follower's next report, and isHeld from Hold until Release.
		isAwaited, isHeld bool
	}
}

// slot is the Sender's state for a partition that is being pushed or was pushed recently.
type slot struct {
	p              *partition.Partition
	epoch          kafka.LeaderEpoch
	end            kafka.Offset // end is the offset after the last pushed batch.
	swept          kafka.Offset // swept is the value of `end` at the last Sweep, or NoOffset before the first.
	idleSweeps     int          // idleSweeps counts the sweeps since `swept` last changed.
	high, sentHigh kafka.Offset // high is the current high watermark, and sentHigh the last value sent to the follower.
	listed         bool         // listed is true if the slot is in Sender.mu.news.
}

// NewSender returns a Sender without a connection. The Sender asks the driver to connect when a partition first
// wants to push.
func NewSender(follower kafka.BrokerID, d Driver) *Sender {
	return &Sender{follower: follower, driver: d}
}

// Ready implements partition.Pusher. Half of the queue is left to the partitions that are already being pushed.
func (s *Sender) Ready() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.state == closed {
		s.mu.state = opening
		s.driver.Open()
	}
	return s.mu.state == open && len(s.mu.queued) <= queuedMax/2
}

// Begin implements partition.Pusher.
func (s *Sender) Begin(p *partition.Partition, at partition.Piece) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.state != open {
		return false
	}
	x := s.mu.slots[p.ID()]
	if x == nil {
		x = &slot{swept: kafka.NoOffset}
		s.mu.slots[p.ID()] = x
		s.mu.order = append(s.mu.order, x)
	}
	if x.p != p || x.epoch != at.Epoch {
		x.swept = kafka.NoOffset
	}
	x.p, x.epoch, x.end, x.sentHigh, x.idleSweeps = p, at.Epoch, at.From, kafka.NoOffset, 0
	s.mu.last = nil // Do not extend the last queued frame, because the follower may have fetched records in between.
	s.queueHighLocked(x, at.HighWatermark)
	return true
}

// Push implements partition.Pusher.
func (s *Sender) Push(p *partition.Partition, batch partition.Piece, end kafka.Offset) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	x, before := s.mu.slots[p.ID()], len(s.mu.queued)
	if x == nil || before+pieceHead+len(batch.Records) > queuedMax {
		return false
	}
	if s.mu.last == x && before-s.mu.lastAt-pieceHead+len(batch.Records) <= recordsMax {
		s.mu.queued = extend(s.mu.queued, s.mu.lastAt, batch)
	} else {
		s.mu.queued = piece{p.ID(), batch}.append(s.mu.queued)
		s.mu.last, s.mu.lastAt = x, before
	}
	x.end, x.high, x.sentHigh = end, batch.HighWatermark, batch.HighWatermark
	s.mu.isAwaited = true
	if before == 0 && !s.mu.isHeld {
		s.driver.Send()
	}
	return true
}

// Hold implements partition.Pusher. A stream is idle if the follower has reported since the last push. So at most one batch for
// each report is written alone, and those of a busy stream still share their writes.
func (s *Sender) Hold() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.isHeld || s.mu.isAwaited || len(s.mu.queued) > 0 {
		return false
	}
	s.mu.isHeld = true
	return true
}

// Release implements partition.Pusher.
func (s *Sender) Release() {
	s.mu.Lock()
	s.mu.isHeld = false
	s.mu.Unlock()
	s.driver.SendHere()
}

// SendHighWatermark implements partition.Pusher.
func (s *Sender) SendHighWatermark(p *partition.Partition, highWatermark kafka.Offset) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if x := s.mu.slots[p.ID()]; x != nil {
		s.queueHighLocked(x, highWatermark)
	}
}

func (s *Sender) queueHighLocked(x *slot, highWatermark kafka.Offset) {
	x.high = highWatermark
	if x.listed {
		return
	}
	x.listed = true
	s.mu.news = append(s.mu.news, x)
	if len(s.mu.news) == 1 {
		s.driver.SendSoon()
	}
}

// Opened tells the Sender that the follower has accepted the stream.
func (s *Sender) Opened() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.state, s.mu.slots = open, map[kafka.TopicIDPartition]*slot{}
}

// Next returns the bytes to send to the follower, which may be empty. The Sender takes over `spare`, the result of
// the previous call, as its next buffer.
func (s *Sender) Next(spare []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := s.mu.queued
	for _, x := range s.mu.news {
		if x.high > x.sentHigh {
			out = piece{x.p.ID(), partition.Piece{Epoch: x.epoch, From: x.end, HighWatermark: x.high}}.append(out)
		}
		x.sentHigh, x.listed = x.high, false
	}
	clear(s.mu.news)
	s.mu.queued, s.mu.last, s.mu.news = spare[:0], nil, s.mu.news[:0]
	return out
}

// HandleReports processes the complete report frames at the start of b, and returns the number of bytes consumed.
func (s *Sender) HandleReports(b []byte) (used int) {
	for ; len(b)-used >= reportSize; used += reportSize {
		r := readReport(b[used:])
		p := s.noteReport(r.id)
		if p == nil {
			continue // Pushing has stopped for this partition, and the follower repeats the report when it fetches.
		}
		x, progress := p.Pushes(), isr.Report{Replica: s.follower, Epoch: r.broker, Durable: r.durable}
		if r.durable == kafka.NoOffset || x.Reported(progress, r.epoch) != kafka.ErrNone {
			x.End(s.follower)
		}
	}
	return used
}

// noteReport notes that the follower has reported, and returns the partition if it is being pushed.
func (s *Sender) noteReport(id kafka.TopicIDPartition) *partition.Partition {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.isAwaited = false
	if x := s.mu.slots[id]; x != nil {
		return x.p
	}
	return nil
}

// Sweep stops pushing the partitions that had no writes for idleSweepsMax calls. It returns ErrSilent if the follower
// has not acknowledged the batches pushed before the last call; the driver must then close the stream.
func (s *Sender) Sweep() error {
	var before []slot
	var idle []*partition.Partition
	s.mu.Lock()
	s.mu.order = slices.DeleteFunc(s.mu.order, func(x *slot) bool {
		if x.idleSweeps == 0 { // Otherwise an earlier sweep has seen the acknowledgement.
			before = append(before, *x)
		}
		if x.idleSweeps++; x.swept != x.end {
			x.swept, x.idleSweeps = x.end, 0
		}
		if x.idleSweeps < idleSweepsMax {
			return false
		}
		idle = append(idle, x.p)
		delete(s.mu.slots, x.p.ID())
		return true
	})
	s.mu.Unlock()
	s.end(idle)
	for _, x := range before {
		if x.swept != kafka.NoOffset && x.p.Pushes().Awaits(s.follower, x.epoch, x.swept) {
			return ErrSilent
		}
	}
	return nil
}

// Lost tells the Sender that the stream has ended or failed to open, so all partitions fall back to fetching. No
// new stream is requested until Retry is called.
func (s *Sender) Lost() {
	s.mu.Lock()
	all := make([]*partition.Partition, len(s.mu.order))
	for i, x := range s.mu.order {
		all[i] = x.p
	}
	s.mu.state = opening
	s.mu.queued, s.mu.last, s.mu.slots, s.mu.order, s.mu.news = nil, nil, nil, nil, nil
	s.mu.Unlock()
	s.end(all)
}

// Retry allows a new stream to be opened when a partition next wants to push.
func (s *Sender) Retry() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.state = closed
}

func (s *Sender) end(list []*partition.Partition) {
	for _, p := range list {
		p.Pushes().End(s.follower)
	}
}
