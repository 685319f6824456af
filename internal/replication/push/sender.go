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
	// SweepEvery is how often the driver of an open stream calls Sweep.
	SweepEvery = 500 * time.Millisecond
	// NewsWait is how long a high watermark waits for records to go with.
	NewsWait = 5 * time.Millisecond
	// RetryAfter is the pause before a stream is opened again.
	RetryAfter = time.Second
	// queuedMax bounds what waits to be sent, in bytes. As much again may be in the driver's hands.
	queuedMax = 1 << 20
)

// ErrSilent says that a follower does not report what was pushed: the stream is broken, or its disk is slow.
var ErrSilent = errors.New("the follower has not reported what was pushed to it")

// Driver moves the bytes of a Sender. Its methods never wait.
type Driver interface {
	// Open has a stream opened, and then Opened or Lost called.
	Open()
	// Send has Next called now, and SendSoon within NewsWait.
	Send()
	SendSoon()
}

// state is that of a stream, as its leader sees it.
type state uint8

const (
	closed state = iota
	opening
	open
)

// Sender is the leader's end of the stream to one follower, and outlives it. It implements partition.Pusher.
type Sender struct {
	follower kafka.BrokerID
	driver   Driver

	mu struct {
		sync.Mutex
		state  state
		queued []byte
		last   *slot // whose piece is the last one in queued, at lastAt
		lastAt int
		slots  map[kafka.TopicIDPartition]*slot
		order  []*slot // the same, the oldest first
		news   []*slot // those whose high watermark may be untold
	}
}

// slot is a partition that is being pushed, or was a moment ago.
type slot struct {
	p          *partition.Partition
	epoch      kafka.LeaderEpoch
	end        kafka.Offset // of what was pushed
	swept      kafka.Offset // that end at the last sweep; NoOffset before the first
	high, told kafka.Offset // high watermarks
	listed     bool         // in news
}

// NewSender makes one without a stream. It asks for one when a partition wants to push.
func NewSender(follower kafka.BrokerID, d Driver) *Sender {
	return &Sender{follower: follower, driver: d}
}

// Begin implements partition.Pusher.
func (s *Sender) Begin(p *partition.Partition, at partition.Piece) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.state == closed {
		s.mu.state = opening
		s.driver.Open()
	}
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
	x.p, x.epoch, x.end, x.told = p, at.Epoch, at.From, kafka.NoOffset
	s.mu.last = nil // what was fetched since lies between
	s.tellLocked(x, at.HighWatermark)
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
	x.end, x.high, x.told = end, batch.HighWatermark, batch.HighWatermark
	if before == 0 {
		s.driver.Send()
	}
	return true
}

// Tell implements partition.Pusher.
func (s *Sender) Tell(p *partition.Partition, highWatermark kafka.Offset) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if x := s.mu.slots[p.ID()]; x != nil {
		s.tellLocked(x, highWatermark)
	}
}

func (s *Sender) tellLocked(x *slot, highWatermark kafka.Offset) {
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

// Opened says that the follower has agreed to a stream.
func (s *Sender) Opened() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.state, s.mu.slots = open, map[kafka.TopicIDPartition]*slot{}
}

// Next returns what is to be sent, which may be nothing. It keeps spare, which is what it has returned before.
func (s *Sender) Next(spare []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := s.mu.queued
	for _, x := range s.mu.news {
		if x.high > x.told {
			out = piece{x.p.ID(), partition.Piece{Epoch: x.epoch, From: x.end, HighWatermark: x.high}}.append(out)
		}
		x.told, x.listed = x.high, false
	}
	clear(s.mu.news)
	s.mu.queued, s.mu.last, s.mu.news = spare[:0], nil, s.mu.news[:0]
	return out
}

// Hear takes the whole reports that b begins with, and returns how many bytes they have.
func (s *Sender) Hear(b []byte) (used int) {
	for ; len(b)-used >= reportSize; used += reportSize {
		r := readReport(b[used:])
		p := s.partition(r.id)
		if p == nil {
			continue // its pushing has ended, and the follower repeats this with its fetch
		}
		x, progress := p.Pushes(), isr.Report{Replica: s.follower, Epoch: r.broker, Durable: r.durable}
		if r.durable == kafka.NoOffset || x.Reported(progress, r.epoch) != kafka.ErrNone {
			x.End(s.follower)
		}
	}
	return used
}

func (s *Sender) partition(id kafka.TopicIDPartition) *partition.Partition {
	s.mu.Lock()
	defer s.mu.Unlock()
	if x := s.mu.slots[id]; x != nil {
		return x.p
	}
	return nil
}

// Sweep ends the pushing of partitions to which nothing was written since the last call. After ErrSilent the driver
// closes the stream.
func (s *Sender) Sweep() error {
	var before []slot
	var idle []*partition.Partition
	s.mu.Lock()
	s.mu.order = slices.DeleteFunc(s.mu.order, func(x *slot) bool {
		before = append(before, *x)
		if x.swept != x.end {
			x.swept = x.end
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

// Lost says that the stream has ended, or did not open: everything is fetched. Nobody asks for another one before Retry.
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

// Retry lets the next partition that wants to push ask for a stream.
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
